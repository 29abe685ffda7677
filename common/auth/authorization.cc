// See authorization.h.
#include "common/auth/authorization.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/text.h"

namespace sextant::auth {
namespace {

bool ConsumeScheme(absl::string_view scheme, absl::string_view* header) {
  if (!absl::StartsWithIgnoreCase(*header, scheme)) return false;
  header->remove_prefix(scheme.size());
  *header = absl::StripAsciiWhitespace(*header);
  return true;
}

}  // namespace

absl::StatusOr<Login> LogInByHeader(Authenticator* authenticator, std::string_view header) {
  if (authenticator == nullptr) return Login{};
  absl::string_view rest(header.data(), header.size());
  rest = absl::StripAsciiWhitespace(rest);
  // libSQL's Rust client sends the scheme even if it has no token.
  if (rest.empty() || absl::EqualsIgnoreCase(rest, "Bearer")) return authenticator->WithoutLogin();
  if (ConsumeScheme("Bearer ", &rest)) return authenticator->WithToken(View(rest));
  std::string plain;
  if (ConsumeScheme("Basic ", &rest) && absl::Base64Unescape(rest, &plain)) {
    const size_t colon = std::min(plain.find(':'), plain.size());
    const std::string_view text = plain;
    return authenticator->WithPassword(text.substr(0, colon),
                                       text.substr(std::min(colon + 1, text.size())));
  }
  return absl::UnauthenticatedError(
      "invalid Authorization header: expected \"Bearer TOKEN\", or \"Basic\" and Base64");
}

absl::StatusOr<std::string> HeaderOf(std::string_view login) {
  const absl::string_view text =
      absl::StripAsciiWhitespace(absl::string_view(login.data(), login.size()));
  const bool is_plain = std::all_of(text.begin(), text.end(), [](char c) {
    return absl::ascii_isgraph(static_cast<unsigned char>(c));
  });
  if (text.empty() || !is_plain) {
    return absl::InvalidArgumentError("a login is USER:PASSWORD on one line");
  }
  if (!absl::StrContains(text, ":")) return Text("Bearer ", View(text));
  return Text("Basic ", absl::Base64Escape(text));
}

}  // namespace sextant::auth
