// See lineage.h.
#include "storage-node/segment/lineage.h"

#include <algorithm>
#include <utility>

#include "common/base/coding.h"
#include "common/base/crc32c.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kLineageFormat = 1;
constexpr int kRandomBitsOfGeneration = 32;

}  // namespace

std::optional<Lineage> Lineage::Decode(std::string_view bytes) {
  uint32_t crc = 0;
  uint64_t format = 0, id = 0, count = 0;
  if (!GetFixed32(&bytes, &crc) || crc != Crc32c(bytes) || !GetVarint(&bytes, &format) ||
      format != kLineageFormat || !GetFixed64(&bytes, &id) || !GetVarint(&bytes, &count)) {
    return std::nullopt;
  }
  Lineage lineage(id);
  for (; count > 0; --count) {
    uint64_t of = 0, generation = 0;
    std::string_view node, address;
    if (!GetFixed64(&bytes, &of) || !GetFixed64(&bytes, &generation) || !GetSized(&bytes, &node) ||
        !GetSized(&bytes, &address)) {
      return std::nullopt;
    }
    lineage.copies_.Add({std::string(node), of, generation, std::string(address)});
  }
  for (uint64_t segment = 0; GetFixed64(&bytes, &segment);) lineage.marked_.emplace(segment);
  return lineage;
}

std::string Lineage::Encode() const {
  std::string body;
  PutVarint(&body, kLineageFormat);
  PutFixed64(&body, id_);
  PutVarint(&body, copies_.by_lineage().size());
  for (const auto& [of, copy] : copies_.by_lineage()) {
    PutFixed64(&body, of);
    PutFixed64(&body, copy.generation);
    PutSized(&body, copy.node);
    PutSized(&body, copy.address);
  }
  for (const IncarnationId segment : marked_) PutFixed64(&body, segment.value());
  std::string bytes;
  PutFixed32(&bytes, Crc32c(body));
  return bytes + body;
}

void Lineage::BecomeCopy(std::set<IncarnationId> segments, std::string node, std::string address,
                         uint32_t random) {
  marked_ = std::move(segments);
  const uint64_t count = (copies_.GenerationOf(id_) >> kRandomBitsOfGeneration) + 1;
  copies_.Add(
      {std::move(node), id_, count << kRandomBitsOfGeneration | random, std::move(address)});
}

bool Lineage::Admits(const protocol::RaiseEpochRequest& claim, IncarnationId segment) const {
  return marked_.contains(segment) && claim.admits == copies_.GenerationOf(id_);
}

bool Lineage::IsNews(const protocol::RaiseEpochRequest& claim, IncarnationId segment) const {
  return Admits(claim, segment) ||
         std::ranges::any_of(claim.copies, [this](const auto& of) { return copies_.IsNews(of); });
}

std::optional<protocol::DirectoryCopy> Lineage::Take(const protocol::RaiseEpochRequest& claim,
                                                     IncarnationId segment) {
  std::optional<protocol::DirectoryCopy> successor;
  for (const protocol::DirectoryCopy& copy : claim.copies) {
    if (copy.lineage == id_ && copies_.IsNews(copy)) successor = copy;
    copies_.Add(copy);
  }
  if (!successor && Admits(claim, segment)) marked_.erase(segment);
  return successor;
}

void Lineage::Describe(protocol::SegmentStatus* status) const {
  status->lineage = id_;
  status->is_copy = marked_.contains(status->incarnation);
  for (const auto& [of, copy] : copies_.by_lineage()) {
    if (of == id_ || status->membership.SlotOf(copy.node)) status->copies.push_back(copy);
  }
}

}  // namespace sextant::storage
