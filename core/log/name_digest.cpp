// SPDX-License-Identifier: BSD-3-Clause
#include "core/log/name_digest.hpp"

#include <bit>

#include "base/invariant.hpp"

namespace caisson::log {

namespace {

using BlakeBlock = std::array<uint32_t, 16>;
static_assert(kRequestNameBytesMax <= sizeof(BlakeBlock), "a name is a single block");

constexpr std::array<uint32_t, 8> kBlakeStart{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                              0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
// The order in which each round takes the words of the block: one digit for each, from the left.
constexpr std::array<uint64_t, 10> kBlakeOrders{
    0x0123456789abcdef, 0xea489fd61c02b753, 0xb8c052fdae367194, 0x7931dcbe265a40f8,
    0x905724afe1bc683d, 0x2c6a0b834d75fe19, 0xc51fed4a0763928b, 0xdb7ec13950f4862a,
    0x6fe9b308c2d714a5, 0xa2847615fb9e3cd0};

// Each round mixes the four columns of the state, and then its four diagonals.
void blake_round(BlakeBlock& state, const BlakeBlock& block, uint64_t order) {
  for (size_t step = 0; step < 8; ++step) {
    const auto in_row = [&](size_t row) -> uint32_t& {
      return state[4 * row + (step + step / 4 * row) % 4];
    };
    const auto mix = [&](int first_turn, int second_turn) {
      order = std::rotl(order, 4);
      in_row(0) += in_row(1) + block[order & 0xf];
      in_row(3) = std::rotr(in_row(3) ^ in_row(0), first_turn);
      in_row(2) += in_row(3);
      in_row(1) = std::rotr(in_row(1) ^ in_row(2), second_turn);
    };
    mix(16, 12);
    mix(8, 7);
  }
}

}  // namespace

NameDigest digest_of_name(std::string_view name) {
  CAISSON_INVARIANT(name.size() <= kRequestNameBytesMax, "longer names are refused earlier");
  BlakeBlock block{};
  name.copy(reinterpret_cast<char*>(block.data()), name.size());
  BlakeBlock state;
  for (size_t i = 0; i < state.size(); ++i) state[i] = kBlakeStart[i % kBlakeStart.size()];
  state[0] ^= 0x01010000 | uint32_t{sizeof(NameDigest)};  // no tree, no key, the digest's size
  NameDigest digest{state[0], state[1], state[2]};
  state[12] ^= static_cast<uint32_t>(name.size());
  state[14] = ~state[14];  // this block is the last one
  for (const uint64_t order : kBlakeOrders) blake_round(state, block, order);
  for (size_t i = 0; i < digest.size(); ++i) digest[i] ^= state[i] ^ state[i + 8];
  return digest;
}

}  // namespace caisson::log
