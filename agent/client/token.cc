// See token.h.
#include "agent/client/token.h"

#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "common/auth/certificate.h"
#include "common/auth/member_name.h"
#include "common/auth/revocation.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fleet {

std::vector<std::string> PemBlocksOf(const std::string& text) {
  std::vector<std::string> blocks;
  std::string block;
  for (absl::string_view line : absl::StrSplit(text, absl::ByAnyChar("\r\n"), absl::SkipEmpty())) {
    if (const size_t begin = line.find("-----BEGIN "); begin != absl::string_view::npos) {
      block.clear();
      line.remove_prefix(begin);
    }
    line = absl::StripAsciiWhitespace(line);
    if (!line.empty()) block += Text(line, "\n");
    if (View(line).starts_with("-----END ")) blocks.push_back(block);
  }
  return blocks;
}

std::string TokenMark(int64_t time) { return Text(auth::kTokenPrefix, time, auth::kMarkSuffix); }

std::string ClusterMark(const std::string& cluster) {
  return Text(auth::kClusterPrefix, cluster, auth::kMarkSuffix);
}

absl::StatusOr<std::string> MakeToken(const std::string& folder, absl::Duration life,
                                      const std::string& cluster) {
  ASSIGN_OR_RETURN(const std::string authority, auth::ExportAuthority(folder));
  std::vector<std::string> names = {auth::kMemberName, TokenMark(absl::ToUnixMicros(absl::Now()))};
  if (!cluster.empty()) names.push_back(ClusterMark(cluster));
  ASSIGN_OR_RETURN(const std::string certificate,
                   auth::IssueCertificate(authority, auth::kTokenName, names, life));
  return certificate + PemBlocksOf(authority).front();
}

absl::StatusOr<TokenParts> SplitToken(const std::string& text) {
  const std::vector<std::string> blocks = PemBlocksOf(text);
  const auto is = [&blocks](size_t index, std::string_view kind) {
    return blocks[index].starts_with(Text("-----BEGIN ", kind));
  };
  if (blocks.size() == 3 && is(0, "CERTIFICATE") && is(1, "PRIVATE KEY") && is(2, "CERTIFICATE")) {
    return TokenParts{blocks[0] + blocks[1], blocks[2]};
  }
  const bool is_utf16 = text.find('\0') != std::string::npos;
  return absl::InvalidArgumentError(
      is_utf16 ? "it is not plain text, but perhaps UTF-16: copy the file as it was written"
               : "it is not the whole file that `sextant token create` writes");
}

}  // namespace sextant::fleet
