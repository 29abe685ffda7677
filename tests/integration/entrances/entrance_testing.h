// The fixture of the checks. A check is a TEST_P of one of the suites at the end of this file.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "tests/integration/entrances/secure_cluster.h"

namespace sextant::testing {

// An error as each protocol reports it. An empty code matches every error.
struct Refusal {
  std::string text = {};  // a part of the message
  std::string native = {}, libsql = {}, mysql = {};

  const std::string& CodeAt(const Entrance& entrance) const {
    if (entrance.has_mysql_dialect()) return mysql;
    return entrance.api() == Api::kLibsql ? libsql : native;
  }
};

MATCHER(Succeeds, "") { return arg.ok(); }
// The server has answered with an error. A lost connection is no refusal.
MATCHER_P2(IsError, code, text, "") {
  return !arg.ok() && arg.code != Answer::kDisconnected && (code.empty() || arg.code == code) &&
         arg.message.find(text) != std::string::npos;
}

// Counts to a number that takes SQLite about a minute. The checks end it long before.
inline constexpr char kLongQuery[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300000000) "
    "SELECT count(*) FROM n";

inline std::string Repeat(const std::string& text, int64_t count) {
  std::string all;
  for (int64_t i = 0; i < count; ++i) all += text;
  return all;
}

// For the checks of one entrance.
class EntranceChecks {
 protected:
  explicit EntranceChecks(const Entrance& entrance) : entrance_(entrance) {}
  // A failed check may leave a node dead or the write lock taken. That must not fail the next one.
  ~EntranceChecks() {
    if (::testing::Test::HasFailure()) cluster_.Restart();
  }

  std::unique_ptr<Connection> Connect(const std::string& user) const {
    return cluster_.Connect(entrance_, user);
  }
  auto IsRefused(const Refusal& refusal) const {
    return IsError(refusal.CodeAt(entrance_), refusal.text);
  }
  // An id that the table `note` has never had.
  static int64_t NewId() {
    static int64_t last = 1000;
    return ++last;
  }
  static std::string Insert(int64_t id) { return Text("INSERT INTO note VALUES(", id, ", 'x')"); }
  // "1;" if the row is committed, "0;" if not.
  std::string Count(int64_t id) const {
    return cluster_.Sql(Text("SELECT count(*) FROM note WHERE id = ", id)).text();
  }

  const Entrance entrance_;
  SecureCluster& cluster_ = SecureCluster::Get();
};

class EntranceTest : public ::testing::TestWithParam<Entrance>, protected EntranceChecks {
 protected:
  EntranceTest() : EntranceChecks(GetParam()) {}
};

// Each suite runs at the entrances that have what its checks need (entrances_test.cc).
class EveryEntrance : public EntranceTest {};
class EntranceWithSessions : public EntranceTest {};
class WritingEntrance : public EntranceTest {};
class WritingEntranceWithSessions : public EntranceTest {};
// Sextant's own code stands between the client and the writer, and reports the writer's loss.
class RelayingEntrance : public EntranceTest {};

}  // namespace sextant::testing
