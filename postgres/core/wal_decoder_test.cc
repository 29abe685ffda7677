// The records of WAL that is built here. tests/compat/postgres_test.py decodes PostgreSQL's own.
#include "postgres/core/wal_decoder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/coding.h"
#include "common/base/crc32c.h"
#include "common/base/format.h"
#include "postgres/core/restore_target.h"

namespace sextant::postgres {
namespace {

constexpr uint64_t kSegmentBytes = 4 * kWalPageBytes;

class PostgresDecoder : public testing::Test {
 protected:
  WalLsn lsn() const { return kSegmentBytes + wal_.size(); }

  void AddPageHeader(uint32_t flags, uint32_t remainder) {
    const WalLsn page = lsn();
    PutFixed32(&wal_, 0xD110 | flags << 16);
    PutFixed32(&wal_, 1);
    PutFixed64(&wal_, page);
    PutFixed64(&wal_, remainder);
    if (page % kSegmentBytes == 0) wal_.append(16, 'x');
  }

  // `body` follows the header of the record.
  void Add(char manager, char info, const std::string& body) {
    if (lsn() % kWalPageBytes == 0) AddPageHeader(0, 0);
    std::string record;
    PutFixed64(&record, 24 + body.size());
    PutFixed64(&record, starts_.empty() ? 8 : starts_.back());
    record += {info, manager, 0, 0};
    PutFixed32(&record, Crc32c(record, Crc32c(body)));
    record += body;
    starts_.push_back(lsn());
    for (size_t at = 0; at < record.size(); wal_ += record[at++]) {
      if (lsn() % kWalPageBytes == 0) AddPageHeader(1, record.size() - at);
    }
    const uint64_t unit = manager == 0 && info == 0x40 ? kSegmentBytes : 8;
    wal_.resize((wal_.size() + unit - 1) / unit * unit);
  }
  void AddRows(size_t bytes) { Add(10, 0, std::string(bytes, 'r')); }
  void AddSwitch() { Add(0, 0x40, ""); }

  absl::Status Decode(size_t from = 0, size_t step = 1000) {
    records_.clear();
    WalDecoder decoder(kSegmentBytes, kSegmentBytes + from);
    const auto keep = [this](const WalRecord& record) {
      records_.push_back(record);
      return true;
    };
    absl::Status status;
    for (size_t at = from; at < wal_.size() && status.ok(); at += step) {
      status = decoder.Feed(std::string_view(wal_).substr(at, step), keep).status();
    }
    return status;
  }
  std::vector<WalLsn> FoundStarts() const {
    std::vector<WalLsn> starts;
    for (const WalRecord& record : records_) starts.push_back(record.start);
    return starts;
  }

  std::string wal_;
  std::vector<WalLsn> starts_;
  std::vector<WalRecord> records_;
};

TEST_F(PostgresDecoder, FindsRecordsAcrossPagesSegmentsAndChunks) {
  for (const size_t bytes : {5, 8088, 3, 70000}) AddRows(bytes);  // the third header is split
  AddSwitch();
  AddRows(1);
  for (const size_t step : {1, 7, 8192, 999999}) {
    ASSERT_TRUE(Decode(0, step).ok());
    EXPECT_EQ(FoundStarts(), starts_);
    EXPECT_EQ(records_[4].end, SegmentStart(lsn(), kSegmentBytes));
    EXPECT_EQ(records_[5].end, lsn());
  }
}

TEST_F(PostgresDecoder, BeginsAnywhereAlsoInsideASwitchAndItsPadding) {
  AddRows(kWalPageBytes - 40 - 24 - 8);
  AddSwitch();
  AddRows(9000);
  AddRows(1);
  for (size_t from = 1; from <= kSegmentBytes + kWalPageBytes; from += 1024) {
    ASSERT_TRUE(Decode(from - 1).ok()) << from;
    EXPECT_EQ(records_.back().start, starts_.back());
  }
}

TEST_F(PostgresDecoder, SkipsARecordThatACrashHasTorn) {
  AddRows(1);
  AddRows(20000);
  starts_.pop_back();
  wal_.resize(2 * kWalPageBytes);
  AddPageHeader(8, 0);
  AddRows(1);
  ASSERT_TRUE(Decode().ok());
  EXPECT_EQ(FoundStarts(), starts_);
  wal_[2 * kWalPageBytes + 2] = 0;
  EXPECT_THAT(Decode().ToString(), testing::HasSubstr("does not continue"));
}

TEST_F(PostgresDecoder, ReadsANewerVersionUntilItsFlagsDiffer) {
  AddRows(9000);
  wal_[kWalPageBytes] = '\xFF';  // in the magic
  EXPECT_TRUE(Decode().ok());
  wal_[kWalPageBytes + 2] = 4;
  EXPECT_TRUE(absl::IsUnimplemented(Decode()));
}

TEST_F(PostgresDecoder, StopsAtWrongChecksumsLinksAndPages) {
  AddRows(9000);
  for (const size_t at : {size_t{100}, kWalPageBytes + 9, kWalPageBytes + 16}) {
    wal_[at] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(Decode())) << at;
    wal_[at] ^= 1;
  }
  starts_.back() += 8;
  AddRows(1);
  EXPECT_THAT(Decode().ToString(), testing::HasSubstr("does not link"));
}

TEST_F(PostgresDecoder, TellsCommitsRestorePointsAndTheMinimalLevel) {
  std::string time;
  PutFixed64(&time, 5'000'000);
  const std::string limits(20, '\1');
  Add(1, '\x80', "\xFDoo\xFF\x08" + time);                 // a commit with an origin
  Add(1, 0x10, "\xFEllll" + std::string(16, 'p') + time);  // PREPARE TRANSACTION
  Add(1, 0x20, "\xFF\x08" + time);                         // an abort
  Add(0, 0x70, "\xFF\x48" + time + "before" + std::string(58, '\0'));
  Add(0, 0x60, "\xFF\x1C" + limits + std::string(8, '\0'));
  Add(0, 0x60, "\xFF\x1C" + limits + "\1" + std::string(7, '\0'));
  ASSERT_TRUE(Decode().ok());
  std::vector<WalRecord::Kind> kinds;
  for (const WalRecord& record : records_) kinds.push_back(record.kind);
  using enum WalRecord::Kind;
  EXPECT_THAT(kinds,
              testing::ElementsAre(kCommit, kCommit, kOther, kRestorePoint, kMinimalLevel, kOther));
  EXPECT_EQ(UtcText(records_[0].time, 6), "2000-01-01T00:00:05.000000Z");
  EXPECT_EQ(records_[1].time, records_[0].time);
  EXPECT_EQ(records_[3].name, "before");
}

}  // namespace
}  // namespace sextant::postgres
