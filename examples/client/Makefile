# SPDX-License-Identifier: BSD-3-Clause
# The same program by pkg-config:
#   make PKG_CONFIG_PATH=<where caisson is installed>/lib/pkgconfig
export PKG_CONFIG_PATH
client: main.cpp
	$(CXX) -std=c++23 $(CXXFLAGS) $< -o $@ $(LDFLAGS) $$(pkg-config --cflags --libs caisson-client)
