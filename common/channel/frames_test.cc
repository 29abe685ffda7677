// FrameReader: frames come out as they went in, however the bytes are cut, and nothing else does.
#include "common/channel/frames.h"

#include <cstring>
#include <vector>

#include "common/base/prng.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/status_matchers.h"

namespace sextant::channel {
namespace {

using ::testing::HasSubstr;

std::string Encode(FrameKind kind, std::string_view payload) {
  const auto header = FrameHeader(kind, payload.size());
  return std::string(header.begin(), header.end()).append(payload);
}

void Feed(FrameReader* reader, std::string_view bytes) {
  while (!bytes.empty()) {
    const FrameReader::Room room = reader->MakeRoom();
    const size_t size = std::min(room.size, bytes.size());
    std::memcpy(room.begin, bytes.data(), size);
    reader->Took(size);
    bytes.remove_prefix(size);
  }
}

absl::Status ErrorOf(std::string_view bytes) {
  FrameReader reader;
  Feed(&reader, bytes);
  while (true) {
    const auto frame = reader.Next();
    if (!frame.ok() || !*frame) return frame.status();
  }
}

TEST(FrameReaderTest, GivesFramesHoweverTheBytesAreCut) {
  Prng prng(1);
  std::vector<std::string> payloads = {"hello", ""};
  for (int i = 0; i < 50; ++i) {
    payloads.push_back(std::string(prng.Below(i % 10 == 0 ? 300'000 : 300), static_cast<char>(i)));
  }
  std::string bytes;
  for (const std::string& payload : payloads) {
    bytes += Encode(bytes.empty() ? FrameKind::kHello : FrameKind::kBatch, payload);
  }
  FrameReader reader;
  std::vector<std::string> given;
  for (size_t at = 0; at < bytes.size();) {
    const size_t size = 1 + prng.Below(prng.Below(2) == 0 ? 20 : 100'000);
    Feed(&reader, std::string_view(bytes).substr(at, size));
    at += size;
    while (true) {
      const auto frame = reader.Next();
      ASSERT_OK(frame);
      if (!*frame) break;
      given.emplace_back((*frame)->payload);
    }
  }
  EXPECT_EQ(given, payloads);
  EXPECT_FALSE(reader.is_within_frame());
}

TEST(FrameReaderTest, RefusesWhatIsNoRedoChannel) {
  const std::string hello = Encode(FrameKind::kHello, "");
  EXPECT_THAT(ErrorOf("GET / HTTP/1.1\r\n").message(), HasSubstr("began with byte 0x47"));
  EXPECT_THAT(ErrorOf(Encode(FrameKind::kBatch, "x")).message(), HasSubstr("not a hello"));
  EXPECT_THAT(ErrorOf(hello + hello).message(), HasSubstr("a frame of kind 0xd7"));
  EXPECT_THAT(ErrorOf(hello + std::string("\x01\x01\x00\x00\x01", 5)).message(),
              HasSubstr("a frame of 16777217 bytes"));
  EXPECT_THAT(ErrorOf(std::string("\xd7\x01\x04\x00\x00", 5)).message(),
              HasSubstr("1024 is the limit"));
  EXPECT_OK(ErrorOf(hello + std::string("\x01\x00\x00\x00\x01", 5)));
}

}  // namespace
}  // namespace sextant::channel
