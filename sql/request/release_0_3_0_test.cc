// Each case has a message in the fields of today, and as release 0.3.0 sends it.
#include "sql/request/release_0_3_0.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

namespace sextant::sql::release_0_3_0 {
namespace {

template <typename Message>
std::string After(void (*convert)(Message*), const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  if (convert != nullptr) convert(&message);
  return message.DebugString();
}

void ExpectBothWays(const std::string& fields, const std::string& old) {
  EXPECT_EQ(After(WriteRequest, fields + " has_control_fields: true"),
            After<v1::SqlRequest>(nullptr, old));
  EXPECT_EQ(After(ReadRequest, old), After<v1::SqlRequest>(nullptr, fields));
}

std::string Integers(std::initializer_list<int> numbers) {
  std::string text;
  for (const int number : numbers) text += " parameters { integer: " + std::to_string(number) + "}";
  return text;
}

constexpr char kOfVolume7[] = " named_parameters { name: 'sextant volume' value { integer: 7 } }";

TEST(ReleaseA761f1c, OrdersAndTheTarget) {
  const std::string seed(32, 's');
  ExpectBothWays(
      "shard { volume: 7 version: 3 } statements { sql: 'DELETE FROM t' orders { mode: COPIED_ROWS "
      "slots { last: 9 } slots { first: 20 last: 65535 } tables { name: 't' key: 2 is_id: true } "
      "time: 300 last_insert_rowid: 5 seed: '" +
          seed + "' } }",
      R"(statements { sql: 'DELETE FROM t' named_parameters { name: 'sextant shard' value { blob: )"
      R"('\001\001\254\002\005)" +
          seed +
          R"(\0140-9,20-65535\001t\002\001' } })"
          " named_parameters { name: 'sextant version' value { integer: 3 } }" +
          kOfVolume7 + "}");
}

TEST(ReleaseA761f1c, Steps) {
  ExpectBothWays(
      "shard { volume: 7 } statements { step { kind: DECIDE shard: 1 commit_id: 99 home: 2 "
      "home_volume: 8 hold: 6 others: [4, 5] } } statements { step { time_us: 0 } }",
      "statements { sql: 'PRAGMA shard_step'" + Integers({3, 1, 99, 2, 8, -1, 6, 4, 5}) +
          kOfVolume7 + "} statements { sql: 'PRAGMA shard_step'" + Integers({0, 0, 0, 0, 0, 0, 0}) +
          "}");
}

TEST(ReleaseA761f1c, ALockCall) {
  ExpectBothWays(
      "statements { lock_call { function: IS_USED name: 'x' timeout_ms: -1 client_id: 12 } }",
      "statements { sql: 'PRAGMA named_lock = call'" + Integers({4}) + " parameters { text: 'x' }" +
          Integers({-1, 12}) + "}");
}

TEST(ReleaseA761f1c, DefinitionsAndTheDatabase) {
  ExpectBothWays("statements { sql: 'TRUNCATE `t`' mysql { is_definition: true } }",
                 "statements { sql: 'DELETE /*mysql TRUNCATE `t`*/ FROM `t`' mysql {} }");
  ExpectBothWays("statements { sql: 'DROP TABLE `*/~`' mysql { is_definition: true } }",
                 "statements { sql: 'DROP /*mysql DROP TABLE `*~/~~`*/ TABLE `*/~`' mysql {} }");
  ExpectBothWays("statements { sql: 'SELECT 1' mysql { source: 'SELECT  1' database: 'shop' } }",
                 "statements { sql: 'SELECT 1' mysql { source: 'USE shop; SELECT  1' } }");
}

TEST(ReleaseA761f1c, WhatThatReleaseWouldNotObeyStaysSql) {
  for (const std::string& request :
       {std::string("statements { sql: 'DELETE /*mysql DROP TABLE b*/ FROM a' }"),
        "statements { sql: 'PRAGMA shard_step'" + Integers({0, 0, 0, 0, 0, 0, 0}) + "}",
        "shard {} statements { sql: 'PRAGMA shard_step'" + Integers({10, 0, 0, 0, 0, 0, 0}) + "}",
        "statements { sql: 'PRAGMA named_lock = call'" + Integers({5, 0, 0, 0}) + "}",
        std::string("shard {} statements { named_parameters { name: 'sextant shard' } }")}) {
    EXPECT_EQ(After(ReadRequest, request), After<v1::SqlRequest>(nullptr, request));
  }
}

TEST(ReleaseA761f1c, AClientsTextBecomesNoControlDataOnAnOldNode) {
  v1::SqlRequest request;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      "statements { sql: 'PRAGMA named_lock = call'" + Integers({0, 0, 0, 0}) + kOfVolume7 + "}",
      &request));
  WriteRequest(&request);
  ReadRequest(&request);
  EXPECT_FALSE(request.has_shard());
  EXPECT_FALSE(request.statements(0).has_lock_call());
}

TEST(ReleaseA761f1c, TheNumberOfAnError) {
  const auto parsed = [](const char* text) { return After<v1::SqlResponse>(nullptr, text); };
  EXPECT_EQ(After(WriteResponse, "error { message: 'Data too long' mysql_number: 1406 }"),
            parsed("error { message: 'mysql:1406 Data too long' mysql_number: 1406 }"));
  EXPECT_EQ(After(ReadResponse, "error { message: 'mysql:1406 Data too long' }"),
            parsed("error { message: 'Data too long' mysql_number: 1406 }"));
  for (const char* unchanged : {"id: 1", "error { message: 'mysql:1180 a' }",
                                "error { message: 'mysql:1062 a' sqlite_code: 1811 }",
                                "error { message: 'CHECK constraint failed: mysql:1062 a' }"}) {
    EXPECT_EQ(After(ReadResponse, unchanged), parsed(unchanged));
    EXPECT_EQ(After(WriteResponse, unchanged), parsed(unchanged));
  }
}

}  // namespace
}  // namespace sextant::sql::release_0_3_0
