// See console_proxy.h.
#include "edge-node/console/console_proxy.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::edge {
namespace {

using frontend::HttpAnswer;
using frontend::HttpRequest;

constexpr size_t kMaxConsoleBodyBytes = 1024;
constexpr size_t kNodesTried = 3;
// A node waits up to ten seconds for a promotion, and a few for the status of the others.
constexpr absl::Duration kChangeTimeout = absl::Seconds(12);
constexpr absl::Duration kViewTimeout = absl::Seconds(5);

bool IsForConsole(const HttpRequest& request) {
  return request.path == "/console" || request.path.starts_with("/console/") ||
         (request.path == "/" && request.method == "GET");
}

// The page needs these before anybody has logged in.
bool IsPageFile(const std::string& path) {
  return path == "/" || path == "/console" || path == "/console/" || path.ends_with(".js") ||
         path.ends_with(".css");
}

void SendConsoleJson(HttpAnswer& answer, int status, const nlohmann::json& body) {
  answer.Send(status, JsonText(body),
              {{"Cache-Control", "no-store"},
               {"Cross-Origin-Resource-Policy", "same-origin"},
               {"X-Content-Type-Options", "nosniff"}});
}

void SendConsoleError(HttpAnswer& answer, int status, std::string_view message) {
  SendConsoleJson(answer, status, {{"message", message}});
}

// A node's policy names the cluster's hosts, so that its page can move to another node. The page of
// an edge stays there, and those who have not logged in learn no addresses.
void KeepPageAtEdge(frontend::HttpHeaders* headers) {
  for (auto& [name, value] : *headers) {
    if (name != "Content-Security-Policy") continue;
    std::vector<std::string> directives = absl::StrSplit(value, "; ");
    for (std::string& directive : directives) {
      if (directive.starts_with("connect-src ")) directive = "connect-src 'self'";
    }
    value = absl::StrJoin(directives, "; ");
  }
}

}  // namespace

void ConsoleProxy::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  if (!IsForConsole(request)) return others_.Handle(std::move(request), std::move(answer));
  if (request.method != "GET" && request.method != "POST") {
    return SendConsoleError(*answer, 405, "the console takes only GET and POST");
  }
  if (request.body.size() > kMaxConsoleBodyBytes) {
    return SendConsoleError(
        *answer, 413,
        Text("a request to the console is limited to ", kMaxConsoleBodyBytes, " bytes"));
  }
  if (IsPageFile(request.path)) {
    request.authorization.clear();
  } else if (const auto login = frontend::LogInByRequest(&logins_, request); !login.ok()) {
    return RefuseLogin(request, login.status(), *answer);
  }
  const bool is_queued = pool_.TryPost([this, request = std::move(request), answer] {
    absl::StatusOr<NodeReply> reply = Forward(request);
    if (!reply.ok()) return SendConsoleError(*answer, 503, View(reply.status().message()));
    KeepPageAtEdge(&reply->headers);
    answer->Send(reply->status, std::move(reply->body), std::move(reply->headers));
  });
  if (!is_queued) SendConsoleError(*answer, 503, "too many requests wait for the console: retry");
}

// In the words of a compute node, for which /console/access never fails.
void ConsoleProxy::RefuseLogin(const HttpRequest& request, const absl::Status& why,
                               HttpAnswer& answer) const {
  const bool is_wrong = absl::IsUnauthenticated(why);
  if (request.path != "/console/access") {
    const int status = is_wrong ? 401 : absl::IsResourceExhausted(why) ? 429 : 503;
    return SendConsoleError(answer, status, View(why.message()));
  }
  const bool has_not_tried = is_wrong && request.authorization.empty();
  SendConsoleJson(answer, 200,
                  {{"node", edge_},
                   {"needs_login", true},
                   {"logged_in", false},
                   {"user", ""},
                   {"role", ""},
                   {"may_promote", false},
                   {"trouble", has_not_tried ? "" : View(why.message())}});
}

absl::StatusOr<NodeReply> ConsoleProxy::Forward(const HttpRequest& request) {
  std::vector<std::string> nodes = regions_.HttpAddresses();
  if (nodes.empty()) {
    return absl::UnavailableError(
        "the console needs a compute node with --http-listen, and the edge reaches none");
  }
  // A change may have taken effect although its reply was lost, so it is sent once.
  const bool is_change = request.method == "POST";
  nodes.resize(std::min(nodes.size(), is_change ? 1 : kNodesTried));
  absl::StatusOr<NodeReply> reply = absl::UnavailableError("this edge is shutting down");
  for (const std::string& node : nodes) {
    if (reply.ok() || is_stopping_) break;
    reply = RequestAtNode(node, request, is_change ? kChangeTimeout : kViewTimeout, is_stopping_);
  }
  if (reply.ok()) return reply;
  return absl::UnavailableError(Text("the edge has no reply from a compute node's --http-listen (",
                                     reply.status().message(), ")",
                                     is_change ? ": the outcome is unknown" : ""));
}

void ConsoleProxy::Stop() {
  is_stopping_ = true;
  pool_.Stop();
}

}  // namespace sextant::edge
