// See wal_decoder.h.
#include "postgres/core/wal_decoder.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

// XLogPageHeaderData. The first page of a segment has the long header.
constexpr size_t kShortPageHeaderBytes = 24, kLongPageHeaderBytes = 40;
constexpr size_t kPageMagicAt = 0, kPageFlagsAt = 2, kPageAddressAt = 8, kPageRemainderAt = 16;
constexpr uint16_t kContinuesRecord = 1, kAbandonsRecord = 8;

// XLogRecord.
constexpr size_t kRecordHeaderBytes = 24;
constexpr size_t kLinkAt = 8, kInfoAt = 16, kManagerAt = 17, kCrcAt = 20;
constexpr size_t kRecordHeadBytes = 128;  // reaches the end of a restore point's name

constexpr uint8_t kXlogManager = 0, kTransactionManager = 1, kTablespaceManager = 5;
constexpr uint8_t kSwitchInfo = 0x40, kParametersInfo = 0x60, kRestorePointInfo = 0x70;
constexpr uint8_t kCommitInfo = 0x00, kPrepareInfo = 0x10, kCommitPreparedInfo = 0x30,
                  kAbortPreparedInfo = 0x40;
constexpr uint8_t kCreateTablespaceInfo = 0x00;
// In the main data of those records.
constexpr size_t kWalLevelAt = 20, kPreparedTimeAt = 16, kRestorePointNameAt = 8;

// Zero if the bytes end before it.
template <typename Number>
Number NumberAt(std::string_view bytes, size_t offset) {
  Number number = 0;
  if (offset + sizeof number <= bytes.size()) std::memcpy(&number, &bytes[offset], sizeof number);
  return number;
}

WalLsn Aligned(WalLsn lsn, uint64_t unit) { return (lsn + unit - 1) / unit * unit; }

// The main data of a record without block references. Small headers with an id each precede it.
std::string_view MainData(std::string_view head) {
  constexpr uint8_t kTopLevelXid = 252, kOrigin = 253, kLongData = 254;
  for (size_t at = kRecordHeaderBytes;;) {
    const auto id = NumberAt<uint8_t>(head, at);
    at += id == kTopLevelXid || id == kLongData ? 5 : id == kOrigin ? 3 : 2;
    if (id != kTopLevelXid && id != kOrigin) return head.substr(std::min(at, head.size()));
  }
}

void Classify(uint8_t manager, uint8_t info, std::string_view head, WalRecord* record) {
  const std::string_view data = MainData(head);
  if (manager == kTransactionManager) {
    const uint8_t step = info & 0x70;
    if (step == kCommitInfo || step == kPrepareInfo || step == kCommitPreparedInfo ||
        step == kAbortPreparedInfo) {
      record->kind = WalRecord::kCommit;
      const auto micros = NumberAt<int64_t>(data, step == kPrepareInfo ? kPreparedTimeAt : 0);
      record->time = kPostgresEpoch + absl::Microseconds(micros);
    }
  } else if (manager == kXlogManager && info == kParametersInfo) {
    if (NumberAt<uint32_t>(data, kWalLevelAt) == 0) record->kind = WalRecord::kMinimalLevel;
  } else if (manager == kXlogManager && info == kRestorePointInfo) {
    record->kind = WalRecord::kRestorePoint;
    const std::string_view name = data.substr(std::min(kRestorePointNameAt, data.size()));
    record->name = name.substr(0, name.find('\0'));
  } else if (manager == kTablespaceManager && info == kCreateTablespaceInfo) {
    record->kind = WalRecord::kNewTablespace;
  }
}

absl::Status InvalidWal(const char* what, WalLsn lsn) {
  return absl::DataLossError(Text("the WAL has ", what, " at ", LsnText(lsn)));
}

}  // namespace

WalDecoder::WalDecoder(uint64_t segment_bytes, WalLsn lsn)
    : segment_bytes_(segment_bytes), lsn_(lsn) {
  SeekNextPage();
}

WalDecoder WalDecoder::AfterRecord(uint64_t segment_bytes, WalLsn lsn) {
  WalDecoder decoder(segment_bytes, lsn);
  decoder.is_seeking_ = false;
  decoder.skip_to_ = lsn;
  return decoder;
}

absl::StatusOr<bool> WalDecoder::Feed(std::string_view bytes, const Visit& visit) {
  while (!bytes.empty()) {
    const uint64_t offset = lsn_ % kWalPageBytes, page_left = kWalPageBytes - offset;
    const size_t header_bytes =
        lsn_ % segment_bytes_ < kWalPageBytes ? kLongPageHeaderBytes : kShortPageHeaderBytes;
    if (lsn_ < skip_to_) {
      Take(&bytes, skip_to_ - lsn_);
    } else if (offset < header_bytes) {
      page_header_ += Take(&bytes, header_bytes - offset);
      if (page_header_.size() < header_bytes) break;
      RETURN_IF_ERROR(BeginPage(std::exchange(page_header_, {})));
    } else if (unknown_left_ > 0) {
      unknown_left_ -= Take(&bytes, std::min(page_left, unknown_left_)).size();
      if (unknown_left_ == 0) skip_to_ = Aligned(lsn_, 8);
    } else {
      RETURN_IF_ERROR(TakeOfRecord(&bytes, page_left));
      if (taken_ < kRecordHeaderBytes || taken_ < record_bytes()) continue;
      ASSIGN_OR_RETURN(const WalRecord record, EndRecord());
      if (!visit(record)) return false;
    }
  }
  return true;
}

std::string_view WalDecoder::Take(std::string_view* bytes, uint64_t most) {
  const std::string_view front = bytes->substr(0, most);
  bytes->remove_prefix(front.size());
  lsn_ += front.size();
  return front;
}

void WalDecoder::SeekNextPage() {
  is_seeking_ = true;
  skip_to_ = Aligned(lsn_, kWalPageBytes);
  taken_ = 0;
}

absl::Status WalDecoder::BeginPage(std::string_view header) {
  const WalLsn page = lsn_ - header.size();
  // The padding after a segment switch has no page headers.
  if (is_seeking_ && header.find_first_not_of('\0') == std::string_view::npos) {
    SeekNextPage();
    return absl::OkStatus();
  }
  if (NumberAt<uint64_t>(header, kPageAddressAt) != page) return InvalidWal("a wrong page", page);
  const auto flags = NumberAt<uint16_t>(header, kPageFlagsAt);
  const uint64_t remainder =
      (flags & kContinuesRecord) != 0 ? NumberAt<uint32_t>(header, kPageRemainderAt) : 0;
  if (std::exchange(is_seeking_, false)) {
    unknown_left_ = remainder;
    may_be_in_padding_ = remainder > 0 && remainder < kRecordHeaderBytes;
  }
  // A crash has torn the record in progress, and the server has gone on without it.
  if ((flags & kAbandonsRecord) != 0) taken_ = unknown_left_ = 0;
  if (remainder == (taken_ > 0 ? record_bytes() - taken_ : unknown_left_)) return absl::OkStatus();
  // The magic alone is no error, because earlier releases have stored the WAL of any version.
  if (NumberAt<uint16_t>(header, kPageMagicAt) > kNewestPageMagic) {
    return absl::UnimplementedError(Text("the WAL at ", LsnText(page),
                                         " has the format of a PostgreSQL version after ",
                                         kNewestVersion, ": use a newer release of sextant"));
  }
  return InvalidWal("a page that does not continue the last record", page);
}

absl::Status WalDecoder::TakeOfRecord(std::string_view* bytes, uint64_t page_left) {
  if (taken_ == 0) {
    start_ = lsn_;
    crc_ = 0;
    head_.clear();
  }
  const bool is_header = taken_ < kRecordHeaderBytes;
  const uint64_t wanted = (is_header ? kRecordHeaderBytes : record_bytes()) - taken_;
  const std::string_view part = Take(bytes, std::min(page_left, wanted));
  taken_ += part.size();
  head_ += part.substr(0, kRecordHeadBytes - head_.size());
  if (!is_header) crc_ = Crc32c(part, crc_);
  return taken_ == kRecordHeaderBytes ? CheckRecordHeader() : absl::OkStatus();
}

absl::Status WalDecoder::CheckRecordHeader() {
  if (std::exchange(may_be_in_padding_, false) && record_bytes() == 0) {
    SeekNextPage();
    return absl::OkStatus();
  }
  if (record_bytes() < kRecordHeaderBytes) return InvalidWal("an invalid record length", start_);
  if (previous_ != 0 && NumberAt<uint64_t>(head_, kLinkAt) != previous_) {
    return InvalidWal("a record that does not link to the last one", start_);
  }
  return absl::OkStatus();
}

absl::StatusOr<WalRecord> WalDecoder::EndRecord() {
  const std::string_view head = head_;
  if (Crc32c(head.substr(0, kCrcAt), crc_) != NumberAt<uint32_t>(head, kCrcAt)) {
    return InvalidWal("a record with a wrong checksum", start_);
  }
  const auto manager = NumberAt<uint8_t>(head, kManagerAt);
  const uint8_t info = NumberAt<uint8_t>(head, kInfoAt) & 0xF0;
  const bool is_switch = manager == kXlogManager && info == kSwitchInfo;
  WalRecord record{.start = start_, .end = Aligned(lsn_, is_switch ? segment_bytes_ : 8)};
  Classify(manager, info, head, &record);
  previous_ = start_;
  skip_to_ = record.end;
  taken_ = 0;
  return record;
}

uint32_t WalDecoder::record_bytes() const { return NumberAt<uint32_t>(head_, 0); }

}  // namespace sextant::postgres
