// The part of RecordLog (record_log.h) that remembers the producers of a shared log.
//
// Only a join makes a producer known, and ids are random. So a producer that was forgotten, or lost
// with the end of the log, is refused, and cannot append a record twice.
#include <algorithm>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "compute-node/records/record_log.h"

namespace sextant::records {
namespace {

// Ids stay below 2^53, which every reader of JSON keeps exact.
constexpr uint64_t kIdsPerSlot = uint64_t{1} << 43;

uint64_t ProducerAddress(Extent home, uint64_t slot) {
  return AddressOf(home) + kProducersOffset + slot * sizeof(Producer);
}

}  // namespace

absl::StatusOr<uint64_t> RecordLog::AddProducer(uint64_t random) {
  SEXTANT_CHECK(head_.is_shared != 0);
  uint64_t oldest = 0, oldest_use = UINT64_MAX;
  for (uint64_t slot = 0; slot < kMaxProducers && oldest_use > 0; ++slot) {
    ASSIGN_OR_RETURN(const Producer other, space_->Load<Producer>(ProducerAddress(home_, slot)));
    if (other.last_use >= oldest_use) continue;
    oldest = slot;
    oldest_use = other.last_use;
  }
  Head head = head_;
  const Producer added{.id = (1 + random % kIdsPerSlot) * kMaxProducers + oldest,
                       .last_use = ++head.producer_uses};
  RETURN_IF_ERROR(space_->Store(ProducerAddress(home_, oldest), added));
  RETURN_IF_ERROR(SetHead(head));
  return added.id;
}

absl::StatusOr<uint64_t> RecordLog::AdmitProducer(const AppendRequest& request) {
  const uint64_t address = ProducerAddress(home_, request.term % kMaxProducers);
  ASSIGN_OR_RETURN(Producer producer, space_->Load<Producer>(address));
  if (producer.id != request.term || producer.id == 0) {
    // A log forgets nobody before its last slot is taken.
    ASSIGN_OR_RETURN(const Producer last,
                     space_->Load<Producer>(ProducerAddress(home_, kMaxProducers - 1)));
    if (last.id == 0 && request.position > 0) {
      return absl::PermissionDeniedError(
          Text(Title(), " does not know producer ", request.term,
               ": its earlier records were lost by a deletion, a restore or a forced promotion"));
    }
    return absl::PermissionDeniedError(Text(Title(), " does not know producer ", request.term,
                                            ": it remembers the ", kMaxProducers,
                                            " that were active last. Join the log again"));
  }
  if (request.position > producer.records) {
    return absl::OutOfRangeError(Text(Title(), " has ", producer.records, " records of producer ",
                                      producer.id, ", and this append follows ", request.position,
                                      ": the records before it have failed or are lost"));
  }
  const uint64_t count = request.records.size();
  const uint64_t repeated = std::min(count, producer.records - request.position);
  if (repeated == count) return repeated;
  if (repeated > 0 && request.has_edits) {
    return absl::AlreadyExistsError(
        Text("two clients use producer ", producer.id, " of ", Title(), ": let each join the log"));
  }
  producer.records = request.position + count;
  producer.last_use = ++head_.producer_uses;
  RETURN_IF_ERROR(space_->Store(address, producer));
  return repeated;
}

}  // namespace sextant::records
