// Pipelines and cursors on a real session: what the protocol promises of their answers.
#include "frontend/hrana/pipeline.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "common/base/text.h"
#include "frontend/hrana/cursor.h"
#include "tests/support/sql/session_fixture.h"

namespace sextant::hrana {
namespace {

using Json = nlohmann::json;
using ::testing::HasSubstr;

class HranaPipelineTest : public sql::SessionTest {
 protected:
  sql::Response Ask(sql::Request request) {
    sql::Answer answer = client_->Run(std::move(request));
    return {.results = std::move(answer.results),
            .error = std::move(answer.error),
            .in_transaction = answer.in_transaction,
            .is_last = true};
  }
  // The results of a list of requests.
  Json Run(const std::string& requests) {
    absl::StatusOr<Body> body = ParsePipeline(Text(R"({"requests":[)", requests, "]}"));
    EXPECT_TRUE(body.ok()) << body.status();
    Pipeline pipeline(std::move(body->requests), &stream_);
    while (auto next = pipeline.Next()) pipeline.Take(Ask(*std::move(next)));
    return Json::parse(pipeline.TakeResults());
  }
  Json Execute(const std::string& sql) {
    return Run(Text(R"({"type":"execute","stmt":{"sql":")", sql, "\"}}"))[0];
  }
  // Which of the steps ran well (+), failed (!), or were skipped (-).
  std::string RunBatch(const std::string& steps) {
    const Json result =
        Run(Text(R"({"type":"batch","batch":{"steps":[)", steps, "]}}"))[0]["response"]["result"];
    std::string outcomes;
    for (size_t i = 0; i < result["step_results"].size(); ++i) {
      const bool has_error = !result["step_errors"][i].is_null();
      outcomes += !result["step_results"][i].is_null() ? "+" : has_error ? "!" : "-";
    }
    return outcomes;
  }

  std::unique_ptr<sql::SqlClient> client_ = std::make_unique<sql::SqlClient>(*executor_);
  Stream stream_;
  void TearDown() override { client_.reset(); }
};

TEST_F(HranaPipelineTest, AStatementAndItsResult) {
  Execute("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT)");
  const Json insert = Execute("INSERT INTO t VALUES(7, 'x'), (8, NULL)");
  EXPECT_EQ(insert, Json::parse(R"({"type":"ok","response":{"type":"execute","result":
      {"cols":[],"rows":[],"affected_row_count":2,"last_insert_rowid":"8"}}})"));
  const Json rows = Execute("SELECT a, b AS c, 1.5 FROM t")["response"]["result"];
  EXPECT_EQ(rows["cols"], Json::parse(R"([{"name":"a","decltype":"INTEGER"},
      {"name":"c","decltype":"TEXT"},{"name":"1.5","decltype":null}])"));
  EXPECT_EQ(rows["rows"][1], Json::parse(R"([{"type":"integer","value":"8"},{"type":"null"},
      {"type":"float","value":1.5}])"));
  const Json none = Run(R"({"type":"execute","stmt":{"sql":"SELECT * FROM t","want_rows":false}})");
  EXPECT_EQ(none[0]["response"]["result"]["rows"], Json::array());
}

TEST_F(HranaPipelineTest, AllRequestsRunWhateverFails) {
  const Json results = Run(R"json({"type":"execute","stmt":{"sql":"CREATE TABLE t(a UNIQUE)"}},
      {"type":"sequence","sql":"INSERT INTO t VALUES(1); INSERT INTO t VALUES(1); SELECT 1"},
      {"type":"execute","stmt":{"sql":"SELECT count(*) FROM t"}},
      {"type":"execute","stmt":{"sql":"SELECT missing"}},
      {"type":"execute","stmt":{"sql":"SELECT ?","args":[]}},
      {"type":"close"},
      {"type":"execute","stmt":{"sql":"SELECT 1"}})json");
  ASSERT_EQ(results.size(), 7u);
  EXPECT_EQ(results[1]["error"]["code"], "SQLITE_CONSTRAINT_UNIQUE");
  EXPECT_EQ(results[2]["response"]["result"]["rows"][0][0]["value"], "1");
  EXPECT_EQ(results[3]["error"]["code"], "SQLITE_ERROR");
  EXPECT_THAT(results[3]["error"]["message"], HasSubstr("no such column"));
  EXPECT_THAT(results[4]["error"]["message"], HasSubstr("not given a value"));
  EXPECT_EQ(results[5]["response"], Json::parse(R"({"type":"close"})"));
  EXPECT_EQ(results[6]["error"]["code"], "STREAM_EXPIRED");
}

TEST_F(HranaPipelineTest, StoredTexts) {
  const Json results = Run(R"({"type":"store_sql","sql_id":1,"sql":"SELECT 5"},
      {"type":"store_sql","sql_id":1,"sql":"SELECT 6"},
      {"type":"execute","stmt":{"sql_id":1}},
      {"type":"close_sql","sql_id":1},{"type":"close_sql","sql_id":1},
      {"type":"execute","stmt":{"sql_id":1}})");
  EXPECT_EQ(results[0]["type"], "ok");
  EXPECT_THAT(results[1]["error"]["message"], HasSubstr("in use"));
  EXPECT_EQ(results[2]["response"]["result"]["rows"][0][0]["value"], "5");
  EXPECT_EQ(results[4]["type"], "ok") << "closing what is not there is no error";
  EXPECT_THAT(results[5]["error"]["message"], HasSubstr("no SQL is stored"));
  EXPECT_EQ(stream_.Store(2, std::string(kMaxStoredBytes + 1, ' ')).code(),
            absl::StatusCode::kResourceExhausted);
}

TEST_F(HranaPipelineTest, DescribesWithoutRunning) {
  Execute("CREATE TABLE t(a INTEGER)");
  const Json results = Run(R"({"type":"describe","sql":"INSERT INTO t VALUES(:x, ?) RETURNING a"},
      {"type":"describe","sql":"INSERT INTO t VALUES(:x + ?) RETURNING a"},
      {"type":"describe","sql":"EXPLAIN SELECT 1"},
      {"type":"describe","sql":"BEGIN"},
      {"type":"get_autocommit"},
      {"type":"execute","stmt":{"sql":"SELECT count(*) FROM t"}})");
  EXPECT_EQ(results[0]["type"], "error");
  EXPECT_EQ(results[1]["response"]["result"],
            Json::parse(R"({"params":[{"name":":x"},{"name":null}],
      "cols":[{"name":"a","decltype":"INTEGER"}],"is_explain":false,"is_readonly":false})"));
  EXPECT_EQ(results[2]["response"]["result"]["is_explain"], true);
  EXPECT_EQ(results[2]["response"]["result"]["is_readonly"], true);
  EXPECT_EQ(results[3]["type"], "ok");
  EXPECT_EQ(results[4]["response"]["is_autocommit"], true) << "BEGIN was not run";
  EXPECT_EQ(results[5]["response"]["result"]["rows"][0][0]["value"], "0");
}

TEST_F(HranaPipelineTest, StepsOfABatchRunByTheirConditions) {
  const std::string good = R"({"stmt":{"sql":"SELECT 1"})", bad = R"({"stmt":{"sql":"bad"})";
  const auto when = [](const std::string& step, const std::string& condition) {
    return Text(",", step, R"(,"condition":)", condition, "}");
  };
  const std::string ok0 = R"({"type":"ok","step":0})", error0 = R"({"type":"error","step":0})";
  EXPECT_EQ(RunBatch(good + "}" + when(good, ok0) + when(good, error0) + when(bad, ok0)), "++-!");
  EXPECT_EQ(RunBatch(bad + "}" + when(good, ok0) + when(good, error0)), "!-+");
  const std::string skipped = R"({"type":"error","step":1})";
  EXPECT_EQ(RunBatch(good + "}" + when(good, error0) + when(good, skipped)), "+--");
  EXPECT_EQ(RunBatch(good + "}" + when(good, Text(R"({"type":"not","cond":)", ok0, "}")) +
                     when(good, Text(R"({"type":"and","conds":[)", ok0, ",", error0, "]}")) +
                     when(good, Text(R"({"type":"or","conds":[)", ok0, ",", error0, "]}")) +
                     when(good, R"({"type":"and","conds":[]})") +
                     when(good, R"({"type":"or","conds":[]})")),
            "+--++-");
  const std::string begin = R"({"stmt":{"sql":"BEGIN"}})",
                    autocommit = R"({"type":"is_autocommit"})";
  EXPECT_EQ(RunBatch(begin + when(good, autocommit) + R"(,{"stmt":{"sql":"COMMIT"}})" +
                     when(good, autocommit)),
            "+-++");
}

// libSQL's clients begin every batch with BEGIN DEFERRED.
TEST_F(HranaPipelineTest, ABatchThatWritesLaterWaitsForItsTurnAtOnce) {
  const auto begins = [this](const std::string& later) {
    absl::StatusOr<Body> body =
        ParseCursor(Text(R"({"batch":{"steps":[{"stmt":{"sql":"BEGIN DEFERRED"}},{"stmt":{"sql":")",
                         later, R"("}},{"stmt":{"sql":"COMMIT"}}]}})"));
    Cursor cursor(std::move(body->requests[0].steps), &stream_);
    return cursor.Next()->statements[0].sql;
  };
  EXPECT_EQ(begins("INSERT INTO t VALUES(1)"), "BEGIN EXCLUSIVE");
  EXPECT_EQ(begins("SELECT 1"), "BEGIN DEFERRED");
}

TEST_F(HranaPipelineTest, AnAnswerHasALimit) {
  absl::StatusOr<Body> body = ParsePipeline(R"({"requests":[{"type":"execute","stmt":{"sql":"a"}},
      {"type":"execute","stmt":{"sql":"b"}},{"type":"execute","stmt":{"sql":"c"}}]})");
  Pipeline pipeline(std::move(body->requests), &stream_);
  ASSERT_TRUE(pipeline.Next().has_value());
  sql::Response part{.results = {{.rows = {{std::string(kMaxAnswerBytes / 2, 'x')}}}}};
  EXPECT_TRUE(pipeline.Take(part));
  part.results[0].is_continuation = true;
  EXPECT_FALSE(pipeline.Take(part)) << "the statement is stopped";
  ASSERT_TRUE(pipeline.Next().has_value());
  part.results[0].rows[0][0] = std::string(kMaxAnswerBytes, 'x');
  part.is_last = true;
  EXPECT_TRUE(pipeline.Take(part)) << "it may have committed";
  EXPECT_FALSE(pipeline.Next().has_value()) << "the third is not run";
  const Json results = Json::parse(pipeline.TakeResults());
  EXPECT_THAT(results[2]["error"]["message"], HasSubstr("was not run"));
  EXPECT_EQ(results[0]["error"]["code"], "SQLITE_TOOBIG");
  EXPECT_THAT(results[0]["error"]["message"], HasSubstr("/v3/cursor"));
  EXPECT_EQ(results[1]["type"], "ok");
}

TEST_F(HranaPipelineTest, ACursorSendsLines) {
  absl::StatusOr<Body> body = ParseCursor(R"json({"batch":{"steps":[
      {"stmt":{"sql":"SELECT 1 AS a UNION SELECT 2"}},{"stmt":{"sql":"bad"}},
      {"stmt":{"sql":"SELECT 3"},"condition":{"type":"ok","step":1}},
      {"stmt":{"sql":"CREATE TABLE t(a)"}}]}})json");
  Cursor cursor(std::move(body->requests[0].steps), &stream_);
  while (auto next = cursor.Next()) cursor.Take(Ask(*std::move(next)));
  std::istringstream lines(cursor.TakeLines());
  std::string order, line;
  while (std::getline(lines, line)) order += Json::parse(line)["type"].get<std::string>() + " ";
  EXPECT_EQ(order, "step_begin row row step_end step_error step_begin step_end ");
}

}  // namespace
}  // namespace sextant::hrana
