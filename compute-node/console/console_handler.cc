// See console_handler.h.
#include "compute-node/console/console_handler.h"

#include <algorithm>
#include <charconv>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/base/host_port.h"
#include "common/base/text.h"
#include "common/json/json_text.h"
#include "compute-node/console/page_files.h"

namespace sextant::frontend {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kFolder = "/console/";
constexpr char kPage[] = "console.html";

// Of all answers: nobody guesses types, and no other site may embed them or hear where we come
// from.
HttpHeaders Guards(const char* cache) {
  return {{"Cache-Control", cache},
          {"Referrer-Policy", "no-referrer"},
          {"X-Content-Type-Options", "nosniff"}};
}

void SendJson(HttpAnswer& answer, int status, std::string body) {
  HttpHeaders headers = Guards("no-store");
  headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  answer.Send(status, std::move(body), std::move(headers));
}

void Refuse(HttpAnswer& answer, int status, std::string_view message) {
  SendJson(answer, status, JsonText(Json{{"message", message}}));
}

int HttpStatusOf(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return 400;
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kFailedPrecondition:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    default:
      return 503;
  }
}

void Refuse(HttpAnswer& answer, const absl::Status& why) {
  Refuse(answer, HttpStatusOf(why), View(why.message()));
}

const char* TypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  return "text/javascript; charset=utf-8";
}

// "db1:8080" and "[::1]:8080" without the port; in small letters, as hosts are compared.
std::string WithoutPort(std::string_view host) { return absl::AsciiStrToLower(HostOf(host)); }

// " http://db1:*", as a Content-Security-Policy names a host; empty: it cannot.
std::string AnyPortOf(const std::string& host, bool has_tls) {
  const bool is_plain = std::all_of(host.begin(), host.end(), [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '-';
  });
  if (!is_plain || host.empty()) return "";
  return Text(has_tls ? " https://" : " http://", host, ":*");
}

std::string AnyPortOfAll(const ConsoleOptions& options) {
  const std::vector<std::string> listed = options.hosts();
  const std::set<std::string> hosts(listed.begin(), listed.end());
  std::string all;
  for (const std::string& host : hosts) all += AnyPortOf(host, options.has_tls);
  return all;
}

uint64_t SinceOf(std::string_view query) {
  constexpr std::string_view kSince = "since=";
  uint64_t since = 0;
  if (query.starts_with(kSince)) {
    std::from_chars(query.data() + kSince.size(), query.data() + query.size(), since);
  }
  return since;
}

}  // namespace

ConsoleHandler::ConsoleHandler(ConsoleNode* node, HttpHandler* others,
                               auth::Authenticator* authenticator, ConsoleOptions options)
    : node_(*node), others_(*others), authenticator_(authenticator), options_(std::move(options)) {}

void ConsoleHandler::Handle(HttpRequest request, std::shared_ptr<HttpAnswer> answer) {
  const std::string_view path = request.path;
  const bool is_get = request.method == "GET";
  const bool is_page = path == "/console" || path == kFolder || (path == "/" && is_get);
  if (!is_page && !path.starts_with(kFolder)) {
    return others_.Handle(std::move(request), std::move(answer));
  }
  const std::string name(is_page ? kPage : path.substr(kFolder.size()));
  const bool is_change = name == "promote";
  if (is_get == is_change || (!is_get && request.method != "POST")) {
    return Refuse(*answer, 405, Text(path, " takes ", is_change ? "POST" : "GET", " alone"));
  }
  if (request.is_from_web_page && !IsOwnPage(request)) {
    return Refuse(*answer, 403, "only the console's own page may send this request");
  }
  if (is_change) return Promote(std::move(request), answer);
  if (name == "access") return TellAccess(request, *answer);
  if (name == "status") return TellStatus(std::move(request), answer);
  SendFile(name, request.host, *answer);
}

// Whoever stands in front of this server may end the TLS.
bool ConsoleHandler::IsOwnPage(const HttpRequest& request) {
  return request.origin.ends_with(Text("://", request.host));
}

// An address, a name without dots, and the names that the cluster uses: whoever owns another name
// can point it here, and their page would then count as our own.
bool ConsoleHandler::IsOwnHost(const std::string& host) const {
  const std::string name = WithoutPort(host);
  const bool is_address =
      host.starts_with("[") || name.find_first_not_of("0123456789.") == std::string::npos;
  if (is_address || name.find('.') == std::string::npos || name.ends_with(".localhost"))
    return true;
  return std::ranges::any_of(
      options_.hosts(), [&name](const std::string& known) { return WithoutPort(known) == name; });
}

// The page looks whether other nodes are there when its own is gone, and at what port they take
// HTTP only they know.
void ConsoleHandler::SendFile(const std::string& name, const std::string& host,
                              HttpAnswer& answer) const {
  const ConsoleFile file = FindPageFile(name);
  if (file.text.empty()) return Refuse(answer, 404, Text("the console has no ", name));
  HttpHeaders headers = Guards("no-cache");
  headers.emplace_back("Content-Type", TypeOf(name));
  headers.emplace_back(
      "Content-Security-Policy",
      Text("default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; "
           "connect-src 'self'",
           AnyPortOf(WithoutPort(host), options_.has_tls), AnyPortOfAll(options_),
           "; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"));
  answer.Send(200, std::string(file.text), std::move(headers));
}

// Always 200: a browser reports anything else as an error of the page.
void ConsoleHandler::TellAccess(const HttpRequest& request, HttpAnswer& answer) {
  const bool needs_login = NeedsLogin() || request.is_from_stranger;
  Json told = {{"node", options_.node},
               {"needs_login", needs_login},
               {"logged_in", !needs_login},
               {"user", ""},
               {"role", ""},
               {"may_promote", false},
               {"trouble", ""}};
  if (needs_login && !request.authorization.empty()) {
    const auto login = LogInByRequest(authenticator_, request);
    told["logged_in"] = login.ok();
    if (login.ok()) {
      told["user"] = login->user;
      told["role"] = auth::RoleName(login->role);
      told["may_promote"] = auth::CheckMay(login->role, auth::Permission::kControlCluster).ok();
    } else {
      told["trouble"] = std::string(View(login.status().message()));
    }
  }
  SendJson(answer, 200, JsonText(told));
}

void ConsoleHandler::TellStatus(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer) {
  if (!NeedsLogin() && !IsOwnHost(request.host)) {
    return Refuse(*answer, 403,
                  Text("this node does not recognize the host name ", request.host,
                       ": use its address, or give it that name in --compute-node"));
  }
  absl::StatusOr<auth::Login> login = LogInByRequest(authenticator_, request);
  absl::Status admitted = login.status();
  if (login.ok()) admitted = auth::CheckMay(login->role, auth::Permission::kSeeStatus);
  if (!admitted.ok()) return Refuse(*answer, admitted);
  node_.Look(SinceOf(request.query), std::move(request.authorization),
             [answer](std::string json) { SendJson(*answer, 200, std::move(json)); });
}

void ConsoleHandler::Promote(HttpRequest request, const std::shared_ptr<HttpAnswer>& answer) {
  if (!request.is_from_console) {
    return Refuse(*answer, 403, "a change requires the header X-Sextant-Console: 1");
  }
  if (!NeedsLogin()) {
    return Refuse(*answer, 403,
                  "the console is read-only while there are no users: run `sextant promote NAME`");
  }
  absl::StatusOr<auth::Login> login = LogInByRequest(authenticator_, request);
  absl::Status admitted = login.status();
  if (login.ok()) admitted = auth::CheckMay(login->role, auth::Permission::kControlCluster);
  if (!admitted.ok()) return Refuse(*answer, admitted);
  const Json body = TryParseJson(request.body);
  if (!body.is_object() || !body.contains("node") || !body["node"].is_string()) {
    return Refuse(*answer, 400, R"(the body is {"node": NAME})");
  }
  node_.Promote(body["node"], std::move(request.authorization),
                [answer](const absl::StatusOr<std::string>& warning) {
                  if (!warning.ok()) return Refuse(*answer, warning.status());
                  SendJson(*answer, 200, JsonText(Json{{"warning", *warning}}));
                });
}

}  // namespace sextant::frontend
