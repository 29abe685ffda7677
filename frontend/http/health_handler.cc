// See health_handler.h.
#include "frontend/http/health_handler.h"

#include "common/base/text.h"
#include "common/run/watchdog.h"
#include "frontend/hrana/errors.h"

namespace sextant::frontend {
namespace {

void SendHealth(HttpAnswer& answer, const absl::Status& health) {
  HttpHeaders headers = {{"Cache-Control", "no-store"}};
  if (health.ok()) return answer.Send(200, R"({"status":"ok"})", std::move(headers));
  answer.Send(503, hrana::ErrorText(health, /*is_retriable=*/true), std::move(headers));
}

}  // namespace

void HealthHandler::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  const bool is_check = request.method == "GET" || request.method == "HEAD";
  const bool is_for_writer = request.path == "/health/writer";
  if (!is_for_writer && request.path != "/health/reader") {
    if (request.path == "/health" && is_check && !request.is_from_web_page) {
      absl::Status health = run::CheckNothingIsStuck();
      if (health.ok()) health = checks_.logins();
      if (!health.ok()) return SendHealth(*answer, health);
    }
    return others_.Handle(std::move(request), std::move(answer));
  }
  if (!is_check) {
    return answer->Send(
        405, hrana::ErrorText(Text(request.path, " accepts only GET and HEAD"), hrana::kBadRequest),
        {{"Allow", "GET, HEAD"}});
  }
  absl::Status health = run::CheckNothingIsStuck();  // first: the others take locks
  if (health.ok()) health = is_for_writer ? checks_.writer() : checks_.reader();
  if (health.ok()) health = checks_.logins();
  SendHealth(*answer, health);
}

}  // namespace sextant::frontend
