// The bytes of a journal frame.
#include "storage-node/store/journal/journal_frame.h"

#include <gtest/gtest.h>

#include "absl/strings/escaping.h"
#include "common/base/prng.h"

namespace sextant::storage {
namespace {

constexpr uint64_t kSalt = 0x1122334455667789;

std::string ExampleFrame(JournalFrame* frame) {
  const SegmentId segment{VolumeId(0x0123456789abcdef), PgId(2)};
  const IncarnationId incarnation(5);
  const LogAppend append{segment, LogPosition(300), std::make_shared<const std::string>("batch")};
  *frame = {.marks = {{incarnation, {segment, LogPosition(300), Lsn(9)}}},
            .batches = {{segment, incarnation, LogPosition(300)}}};
  std::string bytes;
  EncodeFrame({&append, 1}, frame, &bytes);
  SealFrame(kSalt, &bytes);
  return bytes;
}

// A stored format: these bytes never change.
TEST(JournalFrameTest, TheExampleOfTheManual) {
  JournalFrame frame;
  const std::string bytes = ExampleFrame(&frame);
  EXPECT_EQ(absl::BytesToHexString(bytes.substr(0, frame.size)),
            "78b234a6"
            "8977665544332211"
            "37000000"
            "01"
            "efcdab8967452301"
            "02000000"
            "0500000000000000"
            "ac02"
            "09"
            "01"
            "efcdab8967452301"
            "02000000"
            "0500000000000000"
            "ac02"
            "05000000"
            "2f73562f"
            "6261746368");
  EXPECT_EQ(bytes.substr(frame.size), std::string(kJournalBlockBytes - frame.size, '\0'));
  EXPECT_EQ(DecodeFrame(bytes, kSalt), frame);
}

TEST(JournalFrameTest, AFrameThatIsCutShortIsNone) {
  JournalFrame frame;
  const std::string bytes = ExampleFrame(&frame);
  for (size_t size = 0; size < frame.size; ++size) {
    EXPECT_EQ(DecodeFrame(bytes.substr(0, size), kSalt), std::nullopt) << size;
  }
}

// With a correct checksum, so that the table is parsed.
TEST(JournalFrameTest, AnyTableIsRefusedOrStaysWithinTheBytes) {
  Prng prng(1);
  JournalFrame frame;
  const std::string example = ExampleFrame(&frame);
  int accepted = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string bytes = example.substr(0, frame.size);
    for (uint64_t edits = prng.Between(1, 4); edits > 0; --edits) {
      bytes[prng.Between(12, bytes.size() - 1)] = static_cast<char>(prng.Next());
    }
    SealFrame(kSalt, &bytes);
    const std::optional<JournalFrame> decoded = DecodeFrame(bytes, kSalt);
    if (!decoded.has_value()) continue;
    ++accepted;
    ASSERT_LE(decoded->size, bytes.size()) << round;
    for (const FrameBatch& batch : decoded->batches) {
      ASSERT_LE(uint64_t{batch.offset} + batch.size, bytes.size()) << round;
    }
  }
  EXPECT_GT(accepted, 1000);
}

}  // namespace
}  // namespace sextant::storage
