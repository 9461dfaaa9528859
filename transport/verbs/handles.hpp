// SPDX-License-Identifier: BSD-3-Clause
// Owners for the objects of libibverbs, which release them.
#pragma once

#include <infiniband/verbs.h>
#include <unistd.h>

#include <memory>

namespace caisson::transport::verbs {

struct GiveBack {
  void operator()(ibv_context* context) const { (void)::ibv_close_device(context); }
  void operator()(ibv_pd* domain) const { (void)::ibv_dealloc_pd(domain); }
  // The queues of a removed adapter cannot be destroyed, and keep their channel busy.
  void operator()(ibv_comp_channel* channel) const {
    if (::ibv_destroy_comp_channel(channel) != 0) ::close(channel->fd);
  }
  void operator()(ibv_cq* queue) const { (void)::ibv_destroy_cq(queue); }
  void operator()(ibv_mr* memory) const { (void)::ibv_dereg_mr(memory); }
  void operator()(ibv_ah* handle) const { (void)::ibv_destroy_ah(handle); }
  void operator()(ibv_qp* pair) const { (void)::ibv_destroy_qp(pair); }
};

// Declare them in the order in which they are made: an object must outlive those that were made
// from it.
template <class T>
using Owned = std::unique_ptr<T, GiveBack>;

}  // namespace caisson::transport::verbs
