// See hrana_handler.h.
#include "frontend/http/hrana_handler.h"

#include <utility>

#include "common/base/status.h"
#include "common/base/text.h"
#include "frontend/hrana/errors.h"
#include "frontend/hrana/request.h"
#include "frontend/http/cursor_call.h"

namespace sextant::frontend {
namespace {

constexpr char kPaths[] =
    "the endpoints are GET /health, /v2 and /v3, POST /v2/pipeline, /v3/pipeline and /v3/cursor";

void SendError(HttpAnswer& answer, int status, std::string_view message,
               std::string_view code = hrana::kBadRequest) {
  answer.Send(status, hrana::ErrorText(message, code));
}

void SendLoginError(HttpAnswer& answer, const absl::Status& why) {
  SendError(answer, absl::IsResourceExhausted(why) ? 429 : 401, View(why.message()), "SQLITE_AUTH");
}

// Why there is no session: nothing was run.
void SendUnserved(HttpAnswer& answer, const absl::Status& why) {
  answer.Send(503, hrana::ErrorText(why, /*is_retriable=*/true));
}

}  // namespace

struct HranaHandler::Post {
  bool is_cursor = false;
  hrana::Body body;
  size_t body_bytes = 0;
  std::string client;
  auth::Login login;
  std::shared_ptr<HttpAnswer> answer;
};

HranaHandler::HranaHandler(sql::SessionRegistry* sessions, auth::Authenticator* authenticator,
                           std::string base_url, absl::Duration idle_limit)
    : sessions_(*sessions),
      authenticator_(authenticator),
      streams_{std::move(base_url), IdleStreams(idle_limit)} {}

void HranaHandler::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  const std::string& path = request.path;
  const bool is_cursor = path == "/v3/cursor";
  const bool is_post = is_cursor || path == "/v2/pipeline" || path == "/v3/pipeline";
  const bool is_version = path == "/v2" || path == "/v3";
  if (!is_post && !is_version && path != "/health") {
    return SendError(*answer, 404, Text("no endpoint at ", path, ": ", kPaths));
  }
  if (request.method != (is_post ? "POST" : "GET")) {
    return SendError(*answer, 405, Text(path, " does not accept ", request.method, ": ", kPaths));
  }
  // Any site that somebody visits could otherwise run SQL on a database that their machine reaches.
  if (request.is_from_web_page) {
    return SendError(*answer, 403,
                     "requests from web pages are not allowed: query the database from a server");
  }
  if (is_post) return HandlePost(std::move(request), answer, is_cursor);
  if (is_version) {
    return answer->Send(200, Text(R"({"protocol":"hrana","version":)", path.substr(2), "}"));
  }
  const absl::Status serving = sessions_.CheckServing();
  if (!serving.ok()) return SendUnserved(*answer, serving);
  answer->Send(200, R"({"status":"ok"})");
}

void HranaHandler::HandlePost(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer,
                              bool is_cursor) {
  absl::StatusOr<auth::Login> login = LogInByRequest(authenticator_, request);
  if (absl::IsUnavailable(login.status())) return SendUnserved(*answer, login.status());
  if (!login.ok()) {
    const auto kept = std::make_shared<HttpRequest>(std::move(request));
    return authenticator_->ReadUsersAgain([this, kept, answer, is_cursor, login](bool has_changed) {
      if (!has_changed || !LogInByRequest(authenticator_, *kept).ok())
        return SendLoginError(*answer, login.status());
      HandlePost(std::move(*kept), answer, is_cursor);
    });
  }
  absl::StatusOr<hrana::Body> body =
      is_cursor ? hrana::ParseCursor(request.body) : hrana::ParsePipeline(request.body);
  if (absl::IsResourceExhausted(body.status())) {
    return SendError(*answer, 503, View(body.status().message()), hrana::kNoMemory);
  }
  if (!body.ok()) return SendError(*answer, 400, View(body.status().message()));
  Post post{is_cursor,           *std::move(body),
            request.body.size(), std::move(request.client),
            *std::move(login),   answer};
  std::string().swap(request.body);
  const std::string& baton = post.body.baton;
  const std::shared_ptr<CursorCall> cursor =
      baton.empty() ? nullptr
                    : streams_.cursors.Take(baton).value_or(std::weak_ptr<CursorCall>()).lock();
  if (cursor == nullptr) return Run(std::move(post));
  cursor->WhenFinished(
      [this, waiting = std::make_shared<Post>(std::move(post))] { Run(std::move(*waiting)); });
}

void HranaHandler::Run(Post post) {
  auto stream = FindStream(post.body.baton, std::move(post.client), std::move(post.login));
  if (absl::IsNotFound(stream.status())) {
    return SendError(*post.answer, 400, View(stream.status().message()), hrana::kStreamExpired);
  }
  if (!stream.ok()) return SendUnserved(*post.answer, stream.status());
  std::shared_ptr<HranaCall> call;
  if (post.is_cursor) {
    call = std::make_shared<CursorCall>(std::move(post.body.requests[0].steps), &streams_,
                                        *std::move(stream), std::move(post.answer));
  } else {
    call = std::make_shared<PipelineCall>(std::move(post.body.requests), &streams_,
                                          *std::move(stream), std::move(post.answer));
  }
  call->Start(post.body_bytes, std::move(post.body.memory));
}

absl::StatusOr<std::unique_ptr<OpenStream>> HranaHandler::FindStream(const std::string& baton,
                                                                     std::string client,
                                                                     auth::Login login) {
  if (baton.empty()) {
    auto stream = std::make_unique<OpenStream>();
    stream->user = login.user;
    stream->session = sessions_.Open({.address = std::move(client),
                                      .protocol = sql::Protocol::kLibsql,
                                      .login = std::move(login)});
    RETURN_IF_ERROR(stream->session->Connect());
    return stream;
  }
  std::unique_ptr<OpenStream> stream = streams_.idle.Take(baton).value_or(nullptr);
  if (stream == nullptr) {
    return absl::NotFoundError(
        Text("no stream waits for this baton: a baton is valid for one request, and a stream ends "
             "after ",
             absl::ToInt64Seconds(streams_.idle.lifetime()),
             " s without a request or when its node stops; its transaction is rolled back, retry "
             "the transaction. Behind a balancer, each node needs its --http-base-url"));
  }
  if (stream->user != login.user) return absl::NotFoundError("the stream belongs to another user");
  const absl::Status ended = stream->session->why_ended();
  if (ended.ok()) return stream;
  return absl::NotFoundError(
      Text(ended.message(), "; the stream and its transaction are gone, retry the transaction"));
}

}  // namespace sextant::frontend
