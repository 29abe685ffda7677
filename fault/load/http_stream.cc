// A Load's session by HTTP, as libSQL's clients have theirs. See protocols.h.
#include <httplib.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/text.h"
#include "common/json/json_text.h"
#include "fault/load/protocol_stream.h"
#include "fault/load/protocols.h"
#include "frontend/hrana/errors.h"

namespace sextant::fault {
namespace {

using Json = nlohmann::json;

Json Stmt(const std::string& sql) { return {{"sql", sql}}; }

Json Stmt(const v1::SqlStatement& statement) {
  Json stmt = Stmt(statement.sql());
  for (const v1::SqlValue& value : statement.parameters()) {
    stmt["args"].push_back({{"type", "integer"}, {"value", std::to_string(value.integer())}});
  }
  return stmt;
}

// One transaction: each step only if the one before went well, and COMMIT after the last.
Json AtomicSteps(const v1::SqlRequest& request, bool only_reads) {
  Json steps = {{{"stmt", Stmt(only_reads ? "BEGIN READ ONLY" : "BEGIN IMMEDIATE")}}};
  const auto add = [&steps](Json stmt) {
    steps.push_back(
        {{"stmt", std::move(stmt)}, {"condition", {{"type", "ok"}, {"step", steps.size() - 1}}}});
  };
  for (const v1::SqlStatement& statement : request.statements()) add(Stmt(statement));
  add(Stmt("COMMIT"));
  return steps;
}

void AddResult(const Json& result, v1::SqlResponse* response) {
  v1::StatementResult* const ours = response->add_results();
  ours->set_changes(result.value("affected_row_count", int64_t{0}));
  for (const Json& row : result["rows"]) {
    v1::Row* const values = ours->add_rows();
    for (const Json& value : row) {
      v1::SqlValue* const text = values->add_values();
      if (value["type"] != "null") text->set_text(value["value"].get<std::string>());
    }
  }
}

class HttpStream final : public ProtocolStream {
 public:
  HttpStream(const std::string& address, absl::Duration patience)
      : ProtocolStream(address), http_("http://" + address) {
    http_.set_connection_timeout(absl::ToChronoMilliseconds(patience));
    http_.set_read_timeout(absl::ToChronoMilliseconds(patience));
    http_.set_keep_alive(true);
    http_.set_tcp_nodelay(true);
  }
  // What is open is rolled back by it, or when the node has heard nothing for long.
  ~HttpStream() override {
    try {
      if (baton_.is_string()) (void)Post({{{"type", "close"}}});
    } catch (const std::exception&) {
    }
  }
  bool IsServing() {
    const httplib::Result health = http_.Get("/health");
    http_.set_read_timeout(kProtocolTimeout);
    return health && health->status == 200;
  }
  void Cancel() override { http_.stop(); }

 private:
  httplib::Result Post(Json requests) {
    const Json body = {{"baton", baton_}, {"requests", std::move(requests)}};
    baton_ = nullptr;  // good once
    return http_.Post("/v3/pipeline", JsonText(body), "application/json");
  }

  absl::Status Run(const v1::SqlRequest& request, v1::SqlResponse* response) override {
    const bool only_reads = OnlyReads(request);
    Json steps = Json::array();
    if (request.atomic()) {
      steps = AtomicSteps(request, only_reads);
      if (!only_reads) NoteCommitSent();
    } else {
      for (const v1::SqlStatement& statement : request.statements()) {
        steps.push_back({{"stmt", Stmt(statement)}});
      }
    }
    const httplib::Result answer = Post({{{"type", "batch"}, {"batch", {{"steps", steps}}}}});
    if (!answer) return absl::UnavailableError(httplib::to_string(answer.error()));
    const Json json = TryParseJson(answer->body);
    if (answer->status != 200) {  // nothing of it was run
      Fail(answer->body, /*is_unknown=*/false, response);
      return absl::OkStatus();
    }
    baton_ = json.at("baton");
    const Json& outcome = json.at("results").at(0);
    if (outcome.at("type") != "ok") {
      FailWith(outcome.at("error"), response);
      return absl::OkStatus();
    }
    const Json& result = outcome.at("response").at("result");
    for (const Json& error : result.at("step_errors")) {
      if (!error.is_null()) FailWith(error, response);
    }
    const size_t around = request.atomic() ? 1 : 0;  // BEGIN and COMMIT
    for (size_t i = around; i + around < steps.size() && !response->has_error(); ++i) {
      AddResult(result.at("step_results").at(i), response);
    }
    return absl::OkStatus();
  }

  static void FailWith(const Json& error, v1::SqlResponse* response) {
    Fail(JsonText(error), error.value("code", "") == hrana::kOutcomeUnknown, response);
  }

  httplib::Client http_;
  Json baton_;  // null: no stream is open
};

}  // namespace

absl::StatusOr<std::unique_ptr<client::SqlStream>> OpenOverHttp(const std::string& address,
                                                                absl::Duration patience) {
  auto stream = std::make_unique<HttpStream>(address, patience);
  if (stream->IsServing()) return stream;
  return absl::UnavailableError(Text(address, " serves no SQL by HTTP"));
}

}  // namespace sextant::fault
