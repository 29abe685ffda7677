// See planetscale_handler.h.
#include "frontend/planetscale/planetscale_handler.h"

#include <chrono>
#include <utility>

#include "common/base/text.h"
#include "frontend/hrana/values.h"
#include "frontend/http/hrana_call.h"
#include "frontend/offload.h"

namespace sextant::frontend {
namespace {

using Clock = std::chrono::steady_clock;
using planetscale::SessionToken;

constexpr std::string_view kService = "/psdb.v1alpha1.Database/";

void SendMysqlError(HttpAnswer& answer, int status, const mysql::MysqlError& error) {
  answer.Send(status, Text(R"({"error":)", planetscale::ErrorText(error), "}"));
}

void SendMysqlLoginError(HttpAnswer& answer, const absl::Status& why) {
  const std::string_view message = View(why.message());
  if (absl::IsUnavailable(why)) {
    return SendMysqlError(answer, 503, mysql::ShutdownError(message, /*was_in_transaction=*/false));
  }
  SendMysqlError(answer, absl::IsResourceExhausted(why) ? 429 : 401, mysql::DeniedError(message));
}

std::string SessionField(const SessionToken& token) {
  std::string text = R"("session":)";
  hrana::AppendText(planetscale::TokenText(token), &text);
  return text;
}

// A user finds only what is their own.
std::string DialogueKey(const std::string& user, const std::string& open) {
  return Text(user, " ", open);
}

}  // namespace

struct PlanetscaleHandler::Call {
  planetscale::ExecuteCall asked;
  std::string client;
  auth::Login login;
  std::shared_ptr<HttpAnswer> answer;
  Clock::time_point begin = Clock::now();
  std::string open = {};  // as the session it came with, if that is still there
};

PlanetscaleHandler::PlanetscaleHandler(sql::SessionRegistry* sessions, HttpHandler* others,
                                       auth::Authenticator* authenticator,
                                       absl::Duration idle_limit)
    : sessions_(*sessions),
      others_(*others),
      authenticator_(authenticator),
      why_gone_(Text("the transaction is gone: a transaction ends after ",
                     absl::ToInt64Seconds(idle_limit),
                     " s without a statement, when its node stops, or when a client does not wait "
                     "for its response")),
      dialogues_(idle_limit) {}

void PlanetscaleHandler::EverySecond() {
  dialogues_.EndIdle(run::Now());
  others_.EverySecond();
}

void PlanetscaleHandler::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  const std::string_view path = request.path;
  if (!path.starts_with(kService)) return others_.Handle(std::move(request), std::move(answer));
  const std::string_view method = path.substr(kService.size());
  if ((method != "Execute" && method != "CreateSession") || request.method != "POST") {
    return SendMysqlError(
        *answer, 404,
        {.number = 1047,
         .state = "08S01",
         .message = Text("the endpoints are POST ", kService, "Execute and CreateSession")});
  }
  // Any site that somebody visits could otherwise run SQL on a database that their machine reaches.
  if (request.is_from_web_page) {
    return SendMysqlError(
        *answer, 403,
        mysql::DeniedError(
            "requests from web pages are not allowed: query the database from a server"));
  }
  absl::StatusOr<auth::Login> login = LogInByRequest(authenticator_, request);
  if (!login.ok()) {
    const auto kept = std::make_shared<HttpRequest>(std::move(request));
    return authenticator_->ReadUsersAgain([this, kept, answer, login](bool has_changed) {
      if (!has_changed || !LogInByRequest(authenticator_, *kept).ok())
        return SendMysqlLoginError(*answer, login.status());
      Handle(std::move(*kept), answer);
    });
  }
  if (method == "Execute") return Execute(std::move(request), *std::move(login), std::move(answer));
  answer->Send(200, Text("{", SessionField({}), "}"));
}

void PlanetscaleHandler::Execute(HttpRequest request, auth::Login login,
                                 std::shared_ptr<HttpAnswer> answer) {
  absl::StatusOr<planetscale::ExecuteCall> asked = planetscale::ParseExecute(request.body);
  std::string().swap(request.body);  // its reservation now stands for the query
  if (absl::IsResourceExhausted(asked.status())) {
    return SendMysqlError(*answer, 503, mysql::ErrorOfText(asked.status()));
  }
  if (!asked.ok()) {
    return SendMysqlError(*answer, 400,
                          {.number = 1835, .message = std::string(View(asked.status().message()))});
  }
  const std::string open = asked->session.open;
  const std::string name = DialogueKey(login.user, open);
  const auto call = std::make_shared<Call>(
      Call{*std::move(asked), std::move(request.client), std::move(login), std::move(answer)});
  if (open.empty()) return Run(call, nullptr);
  const bool has_turn =
      dialogues_.Take(name, [this, call](const std::shared_ptr<Dialogue>& dialogue) {
        // A call that had to wait goes on wherever the one before it ends.
        OffloadIfLarge(call->asked.query.size(), [this, call, dialogue] { Run(call, dialogue); });
      });
  if (has_turn) return;
  SendMysqlError(
      *call->answer, 429,
      {.number = 1041,
       .message = "too many statements wait for this transaction: wait for some to finish"});
}

void PlanetscaleHandler::Run(const std::shared_ptr<Call>& call,
                             std::shared_ptr<Dialogue> dialogue) {
  if (dialogue == nullptr) {
    const SessionToken& token = call->asked.session;
    mysql::Session settings = token.settings;
    settings.user = call->login.user;
    settings.database = database_;
    dialogue = std::make_shared<Dialogue>(&sessions_, call->client, call->login, settings);
    if (!token.lost.empty()) dialogue->statements().Lose({token.lost});
    if (!token.open.empty()) dialogue->statements().Lose({why_gone_, /*may_be_committed=*/true});
  } else {
    call->open = call->asked.session.open;
  }
  dialogue->Run(call->asked.query, call->answer.get(),
                [this, call, open = dialogue.get()](const std::string& result) {
                  Answer(*call, open->shared_from_this(), result);
                });
}

void PlanetscaleHandler::Answer(const Call& call, std::shared_ptr<Dialogue> dialogue,
                                const std::string& result) {
  const mysql::Statements& statements = dialogue->statements();
  SessionToken token{.settings = statements.session()};
  const bool is_open = statements.keeps_session();
  if (is_open) {
    token.open = call.open.empty() ? NewBaton() : call.open;
  } else if (statements.lost().has_value()) {
    // What is unknown here stays so.
    const bool is_unknown = statements.lost()->may_be_committed;
    (is_unknown ? token.open : token.lost) =
        is_unknown ? call.asked.session.open : statements.lost()->why;
  }
  const std::chrono::duration<double> time = Clock::now() - call.begin;
  const std::string body =
      Text("{", SessionField(token), R"(,"timing":)", time.count(), ",", result, "}");
  // Before the client may ask again.
  std::function<void()> next;
  if (is_open || !call.open.empty()) {
    const std::string& open = is_open ? token.open : call.open;
    next =
        dialogues_.Put(DialogueKey(call.login.user, open), is_open ? std::move(dialogue) : nullptr);
  }
  call.answer->Send(200, body);
  if (next != nullptr) next();
}

}  // namespace sextant::frontend
