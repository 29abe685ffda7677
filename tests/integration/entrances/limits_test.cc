// Checks of the limits that the documentation states. Each accepts a request just below the limit,
// and refuses one just above it with an error that names the limit.
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "tests/integration/entrances/entrance_testing.h"
#include "tests/support/await.h"

namespace sextant::testing {
namespace {

// --- Requests of size `n`

Answer Ask(const Entrance& at, const std::string& sql) {
  return SecureCluster::Get().Connect(at, kWriter)->Run(sql);
}
Endpoint EndpointAt(const Entrance& at) { return SecureCluster::Get().EndpointOf(at, kWriter); }
std::string Nested(const std::string& open, const std::string& inner, const std::string& close,
                   int64_t n) {
  return Repeat(open, n) + inner + Repeat(close, n);
}
std::string RowsUpTo(int64_t n) {
  return Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ", n, ") ");
}

Answer Value(const Entrance& at, int64_t n) {
  return Ask(at, Text("SELECT typeof(zeroblob(", n, "))"));
}
Answer Statement(const Entrance& at, int64_t n) {
  const std::string begin = "SELECT typeof('", end = "') AS t";
  return Ask(at, begin + std::string(n - begin.size() - end.size(), 'x') + end);
}
// The translation must not make a binary literal larger than a packet that holds it.
Answer BinaryLiteral(const Entrance& at, int64_t n) {
  return Ask(at, Text("SELECT typeof(_binary'", std::string(n, 'x'), "') AS t"));
}
Answer Result(const Entrance& at, int64_t n) {
  constexpr int64_t kRowBytes = 64 << 10;
  const int64_t bytes = at.api() == Api::kPlanetscale ? kRowBytes * 3 / 4 : kRowBytes;  // Base64
  return Ask(at, Text(RowsUpTo(n / kRowBytes), "SELECT hex(zeroblob(", bytes / 2, ")) FROM n"));
}
// The arguments of max() are in memory together.
Answer Memory(const Entrance& at, int64_t n) {
  constexpr int64_t kArgumentBytes = 8 * kMiB;
  std::string sql = "SELECT typeof(max(0";
  for (int64_t i = 0; i < n / kArgumentBytes; ++i) {
    sql += Text(", CAST(zeroblob(", kArgumentBytes - i, ") AS TEXT)");
  }
  return Ask(at, sql + "))");
}
Answer TempSpace(const Entrance& at, int64_t n) {
  constexpr int64_t kRowBytes = 64 << 10;
  return Ask(at, Text(RowsUpTo(n / kRowBytes), ", m AS MATERIALIZED (SELECT zeroblob(", kRowBytes,
                      ") AS b FROM n) SELECT count(b) FROM m"));
}
Answer Parentheses(const Entrance& at, int64_t n) {
  return Ask(at, "SELECT " + Nested("(", "1", ")", n) + " AS one");
}
Answer MysqlParameters(const Entrance& at, int64_t n) {
  return PrepareByMysql(EndpointAt(at), Text("SELECT 1 IN (?", Repeat(",?", n - 1), ") AS t"), 1);
}
Answer Parameters(const Entrance& at, int64_t n) {
  const std::string sql = Text("SELECT ?", n, " IS NULL");
  if (at.api() == Api::kNative) return BindNullsByLibrary(EndpointAt(at), sql, n);
  return RequestByLibsql(EndpointAt(at), Text(R"({"type":"describe","sql":")", sql, R"("})"));
}
Answer PreparedStatements(const Entrance& at, int64_t n) {
  return PrepareByMysql(EndpointAt(at), "SELECT 1", static_cast<int>(n));
}
Answer StoredSql(const Entrance& at, int64_t n) {
  return RequestByLibsql(EndpointAt(at), Text(R"({"type":"store_sql","sql_id":1,"sql":"SELECT ')",
                                              std::string(n - 9, 'x'), R"('"})"));
}
Answer Conditions(const Entrance& at, int64_t n) {
  const std::string condition =
      Nested(R"({"type":"not","cond":)", R"({"type":"is_autocommit"})", "}", n - 1);
  return RequestByLibsql(EndpointAt(at), Text(R"({"type":"batch","batch":{"steps":[{"condition":)",
                                              condition, R"(,"stmt":{"sql":"SELECT 1"}}]}})"));
}
// The arrays are the value of a field that the server does not know.
Answer JsonDepth(const Entrance& at, int64_t n) {
  if (at.api() == Api::kPlanetscale) {
    return RequestByPlanetscale(
        EndpointAt(at), Text(R"({"query":"SELECT 1","x":)", Nested("[", "", "]", n - 1), "}"));
  }
  return RequestByLibsql(
      EndpointAt(at), Text(R"({"type":"get_autocommit","x":)", Nested("[", "", "]", n - 3), "}"));
}

// --- The limits

bool Everywhere(const Entrance&) { return true; }
bool InDialect(const Entrance& at) { return at.has_mysql_dialect(); }
bool ByMysql(const Entrance& at) { return at.api() == Api::kMysql; }
bool ByLibsql(const Entrance& at) { return at.api() == Api::kLibsql; }
bool ByHttp(const Entrance& at) { return ByLibsql(at) || at.api() == Api::kPlanetscale; }
bool ByStream(const Entrance& at) { return at.api() == Api::kNative && at.has_sessions(); }
bool ByLibraryOrLibsql(const Entrance& at) { return at.protocol == &kLibrary || ByLibsql(at); }
bool ByBatch(const Entrance& at) { return at.protocol == &kBatch; }

struct Limit {
  const char* name;
  bool (*applies)(const Entrance&);
  Answer (*request)(const Entrance&, int64_t n);
  int64_t accepted, refused;  // they differ by more than 1 where the protocol adds to the size
  Refusal refusal;
};

constexpr int64_t kKiB = 1 << 10;

// clang-format off
const Limit kLimits[] = {
    {"Value", Everywhere, Value, 64 * kMiB, 64 * kMiB + 1, {"64MiB", "INVALID_ARGUMENT", "SQLITE_TOOBIG", "1153"}},
    {"Statement", ByStream, Statement, 64 * kMiB, 64 * kMiB + 1, {"64MiB", "INVALID_ARGUMENT"}},
    {"GrpcMessage", ByBatch, Statement, 16 * kMiB - kKiB, 16 * kMiB, {"16777216", "RESOURCE_EXHAUSTED"}},
    {"Packet", ByMysql, Statement, 32 * kMiB - 1, 32 * kMiB, {.text = "33554432", .mysql = "1153"}},
    {"Body", ByHttp, Statement, 32 * kMiB - kKiB, 32 * kMiB, {"33554432"}},
    {"BinaryLiteral", InDialect, BinaryLiteral, 32 * kMiB - kKiB, 32 * kMiB, {"33554432"}},
    {"Answer", ByHttp, Result, 15 * kMiB, 17 * kMiB, {"16777216", "", "SQLITE_TOOBIG", "1153"}},
    {"BatchAnswer", ByBatch, Result, 15 * kMiB, 17 * kMiB, {"16", "RESOURCE_EXHAUSTED"}},
    {"Memory", Everywhere, Memory, kSqlMemory * 3 / 4, kSqlMemory, {"--sql-memory", "RESOURCE_EXHAUSTED", "", "1041"}},
    // SQLite keeps about 2 MiB of a temporary table in memory.
    {"TempSpace", Everywhere, TempSpace, kTempSpace, kTempSpace + 4 * kMiB, {"--sql-temp-space", "RESOURCE_EXHAUSTED"}},
    {"Parentheses", InDialect, Parentheses, 90, 101, {.text = "100", .mysql = "1064"}},
    {"Parameters", ByLibraryOrLibsql, Parameters, 250000, 250001, {"250000"}},
    {"Parameters", ByMysql, MysqlParameters, 65535, 65536, {.text = "65535", .mysql = "1390"}},
    {"PreparedStatements", ByMysql, PreparedStatements, 1024, 1025, {.text = "1024", .mysql = "1461"}},
    {"StoredSql", ByLibsql, StoredSql, kMiB - kKiB, kMiB + 1, {"1048576"}},
    {"Conditions", ByLibsql, Conditions, 64, 66, {"nested more than 64 deep", "", "INVALID_REQUEST"}},
    {"JsonDepth", ByHttp, JsonDepth, 256, 257, {"nested more than 256 deep", "", "INVALID_REQUEST", "1835"}},
};
// clang-format on

struct LimitAt {
  const Limit* limit;
  Entrance entrance;
};
void PrintTo(const LimitAt& at, std::ostream* out) {
  *out << at.limit->name << "_" << at.entrance.name();
}

std::vector<LimitAt> AllLimits() {
  std::vector<LimitAt> all;
  for (const Limit& limit : kLimits) {
    for (const Entrance& entrance : kEntrances) {
      if (limit.applies(entrance)) all.push_back({&limit, entrance});
    }
  }
  return all;
}

class StatedLimit : public ::testing::TestWithParam<LimitAt>, protected EntranceChecks {
 protected:
  StatedLimit() : EntranceChecks(GetParam().entrance) {}
};

TEST_P(StatedLimit, IsTheTrueOne) {
  const Limit& limit = *GetParam().limit;
  EXPECT_THAT(limit.request(entrance_, limit.refused), IsRefused(limit.refusal));
  EXPECT_THAT(limit.request(entrance_, limit.accepted), Succeeds());
}

INSTANTIATE_TEST_SUITE_P(, StatedLimit, ::testing::ValuesIn(AllLimits()),
                         ::testing::PrintToStringParamName());

TEST_P(EntranceWithSessions, TheLimitOfSessionsIsTheTrueOne) {
  // An edge goes on to the writer when the reader is full.
  const Node last_node = entrance_.node == Node::kReader ? Node::kReader : Node::kWriter;
  std::vector<std::unique_ptr<Connection>> open;
  Answer answer;
  const std::string too_many = Text("too many SQL sessions: ", kMaxSessions);
  const bool is_edge = entrance_.node == Node::kEdge;
  if (is_edge) cluster_.RestartEdge(/*patience_ms=*/1000);
  // An error that is not about the limit, as on a busy machine, does not end the loop. Nor does the
  // reader's refusal, which an edge passes on while the writer's answers are late. An edge also
  // ends the sessions at a node that it takes for lost, and their places must be filled again.
  int64_t sessions = 0;
  for (int i = 0; i < 6 * kMaxSessions; ++i) {
    open.push_back(Connect(kReader));
    answer = open.back()->Run(entrance_.begin_read_only());
    if (answer.ok()) answer = open.back()->Run("SELECT count(*) FROM note");
    if (!answer.message.contains(too_many)) continue;
    sessions = cluster_.Metric(last_node, "sextant_sql_sessions");
    if (!is_edge || sessions >= kMaxSessions) break;
  }
  EXPECT_THAT(answer, IsRefused({too_many, "RESOURCE_EXHAUSTED", "SQLITE_BUSY", "1040"}));
  EXPECT_EQ(sessions, kMaxSessions);
  open.clear();
  if (is_edge) cluster_.RestartEdge();  // it keeps idle sessions for a while
  EXPECT_TRUE(Await([&] { return Connect(kReader)->Run("SELECT 1").ok(); }));
}

TEST_P(EveryEntrance, DeepNestingIsRefusedAndTheNodeLives) {
  constexpr int kDepth = 40000;
  // A node that crashes in SQLite starts again by itself, but without this transaction.
  const auto witness = cluster_.Connect({&kMysql, entrance_.node}, kReader);
  ASSERT_THAT(witness->Run("START TRANSACTION READ ONLY"), Succeeds());
  ASSERT_THAT(witness->Run("SELECT count(*) FROM note"), Succeeds());
  const auto reader = Connect(kReader);
  for (const std::string& expression :
       {Nested("1 LIKE (", "1", ")", kDepth), Nested("1 LIKE ", "1", "", kDepth),
        "1" + Repeat(" LIKE", kDepth), Nested("(", "1", ")", kDepth),
        Nested("CAST(", "1", " AS SIGNED)", kDepth), Nested("CONCAT(", "1", ")", kDepth),
        Nested("(SELECT ", "1", ")", kDepth), Nested("NOT ", "1", "", kDepth),
        Nested("CASE WHEN 1 THEN ", "1", " END", kDepth)}) {
    ASSERT_THAT(reader->Run("SELECT " + expression), IsRefused({""})) << expression.substr(0, 30);
  }
  EXPECT_THAT(witness->Run("SELECT count(*) FROM note"), Succeeds());
  EXPECT_THAT(witness->Run("COMMIT"), Succeeds());
}

}  // namespace
}  // namespace sextant::testing
