// See http_flags.h.
#include "frontend/http/http_flags.h"

#include "absl/strings/strip.h"
#include "common/args/command.h"

namespace sextant::frontend {
namespace {

// Clients disagree on how they append their routes to a path, or to a final slash.
std::string NormalizeBaseUrl(std::string& url) {
  if (url.empty()) return "";
  absl::string_view host = url;
  const bool has_scheme =
      absl::ConsumePrefix(&host, "http://") || absl::ConsumePrefix(&host, "https://");
  const bool has_slash = absl::ConsumeSuffix(&host, "/");
  if (!has_scheme || host.empty() || host.find_first_of("/?#@ ") != absl::string_view::npos) {
    return "must be http://HOST[:PORT] or https://HOST[:PORT], without a login or a path";
  }
  if (has_slash) url.pop_back();
  return "";
}

}  // namespace

void AddHttpFlags(args::Command* app, HttpFlags* flags) {
  constexpr int kDaySeconds = 24 * 60 * 60;
  app->add_option("--http-base-url", flags->base_url,
                  "URL at which clients reach this very node. libSQL's clients send the later "
                  "requests of a transaction there, past a balancer.")
      ->type_name("URL")
      ->transform(args::CheckBy(NormalizeBaseUrl));
  app->add_option("--http-idle-timeout-s", flags->idle_timeout_s,
                  "Time after which an idle HTTP connection is closed. It should exceed that of a "
                  "balancer.")
      ->capture_default_str()
      ->check(args::Range(1, kDaySeconds));
}

}  // namespace sextant::frontend
