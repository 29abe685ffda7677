// Lineage: whether a node's data directory is a copy, and what the node knows of other nodes'
// copies. Core; docs/design/damage.md, "Copied directories".
//
// It is a value. Its owner makes a changed one durable before any status shows it.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "common/protocol/directory_copies.h"

namespace sextant::storage {

class Lineage {
 public:
  // Of an original. `id` is random and not 0.
  explicit Lineage(uint64_t id) : id_(id) {}
  // Empty: the bytes are damaged, or of an unknown format.
  static std::optional<Lineage> Decode(std::string_view bytes);
  std::string Encode() const;

  // Marks `segments` as copies, and takes a generation above all that are known. `random` tells two
  // copies of one directory apart.
  void BecomeCopy(std::set<IncarnationId> segments, std::string node, std::string address,
                  uint32_t random);
  void Mark(std::set<IncarnationId> segments) { marked_ = std::move(segments); }
  // Whether Take would change anything. `segment`: the one that the claim is for.
  bool IsNews(const protocol::RaiseEpochRequest& claim, IncarnationId segment) const;
  // Returns the later copy of this very directory, if the claim names one. The caller must then
  // call BecomeCopy.
  std::optional<protocol::DirectoryCopy> Take(const protocol::RaiseEpochRequest& claim,
                                              IncarnationId segment);

  void Describe(protocol::SegmentStatus* status) const;
  const std::set<IncarnationId>& marked() const { return marked_; }

 private:
  bool Admits(const protocol::RaiseEpochRequest& claim, IncarnationId segment) const;

  uint64_t id_;
  protocol::KnownCopies copies_;    // with this directory, unless it is an original
  std::set<IncarnationId> marked_;  // segments that no writer has admitted
};

}  // namespace sextant::storage
