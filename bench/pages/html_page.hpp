// SPDX-License-Identifier: BSD-3-Clause
// Parts of HTML pages for people. A page is one file, drawn in SVG, and loads nothing from
// elsewhere.
#pragma once

#include <string>
#include <utility>
#include <vector>

namespace caisson::bench {

std::string html_escaped(const std::string& text);

// The page up to its content. The content must be followed by "</html>".
std::string html_head(const std::string& title);

struct Bar {
  std::string label;
  double value;
  std::string text;  // at the end of the bar
  bool bright = true;
};
// Horizontal bars. The page's full width is the longest value, or `full` if that is not 0.
std::string html_bars(const std::vector<Bar>& rows, double full = 0);

struct Curve {
  std::string label;
  std::vector<std::pair<double, double>> points;  // drawn in this order
  bool bright = true;
};
// Curves in one plot, each with its name beside its colour. Pale ones are dashed. The y axis is
// logarithmic, and in bytes with `y_bytes`. Points that are not finite are left out.
std::string html_curves(std::vector<Curve> curves, const std::string& x_title,
                        const std::string& y_title, bool y_bytes, bool x_logarithmic = true);

}  // namespace caisson::bench
