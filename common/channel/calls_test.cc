// Calls on a channel: ids and errors come out as they went in, and malformed ones are refused.
#include "common/channel/calls.h"

#include "common/channel/page_hello.h"
#include "gtest/gtest.h"

namespace sextant::channel {
namespace {

TEST(CallsTest, AnIdGoesAheadOfTheBody) {
  EXPECT_EQ(CallPayload(CallId(300)), "\xac\x02");
  for (const uint64_t id : {uint64_t{0}, uint64_t{127}, uint64_t{128}, UINT64_MAX}) {
    const std::string payload = CallPayload(CallId(id)) + "body";
    const CallFrame call = ParseCall({FrameKind::kPageReply, payload}).value_or(CallFrame());
    EXPECT_EQ(call.id, CallId(id));
    EXPECT_EQ(call.body.kind, FrameKind::kPageReply);
    EXPECT_EQ(call.body.payload, "body");
  }
  EXPECT_FALSE(ParseCall({FrameKind::kPageReply, ""}).has_value());
  EXPECT_FALSE(ParseCall({FrameKind::kPageReply, "\x80"}).has_value());
}

TEST(CallsTest, AnErrorIsNeverOk) {
  EXPECT_EQ(CallErrorPayload(CallId(1), absl::OutOfRangeError("old")), "\x01\x0bold");
  EXPECT_EQ(ParseCallError("\x0bold"), absl::OutOfRangeError("old"));
  EXPECT_EQ(ParseCallError("\x7fnew"), absl::UnknownError("new"));
  EXPECT_EQ(ParseCallError(""), std::nullopt);
  EXPECT_EQ(ParseCallError(std::string_view("\0ok", 3)), std::nullopt);
}

TEST(PageHelloTest, DiffersFromTheHellosOfARedoChannel) {
  EXPECT_TRUE(IsPageHello({FrameKind::kHello, kPageHello}));
  EXPECT_FALSE(IsPageHello({FrameKind::kHello, ""}));
  EXPECT_FALSE(IsPageHello({FrameKind::kBatch, kPageHello}));
  EXPECT_EQ(ParsePageHelloAnswer(PageHelloAnswer("n1")), "n1");
  // A redo channel returns the unknown field behind its name.
  EXPECT_EQ(ParsePageHelloAnswer("\x0a\x02n1\x10\x01"), std::nullopt);
}

}  // namespace
}  // namespace sextant::channel
