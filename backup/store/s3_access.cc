// See s3_access.h.
#include "backup/store/s3_access.h"

#include <cstdlib>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/base/text.h"
#include "common/file/file.h"

namespace sextant::backup {
namespace {

std::string Variable(const char* name, const std::string& otherwise = "") {
  const char* const value = std::getenv(name);
  return value != nullptr && *value != '\0' ? value : otherwise;
}

absl::Status VariableMissing(std::string_view name) {
  return absl::InvalidArgumentError(
      Text("S3 needs the environment variable ", name,
           " in every process that uses it: for the archive, in the compute nodes"));
}

// `text`: "[PROFILE]" lines, each followed by "name = value" lines.
S3Credentials ParseProfile(const std::string& text, const std::string& profile) {
  S3Credentials found;
  bool is_wanted = false;
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      is_wanted = absl::StripAsciiWhitespace(line.substr(0, line.find(']'))) == profile;
    }
    const size_t equals = line.find('=');
    if (!is_wanted || equals == absl::string_view::npos) continue;
    const std::string name =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, equals)));
    const std::string value(absl::StripAsciiWhitespace(line.substr(equals + 1)));
    if (name == "aws_access_key_id") found.key_id = value;
    if (name == "aws_secret_access_key") found.secret = value;
    if (name == "aws_session_token") found.session_token = value;
  }
  return found;
}

}  // namespace

absl::StatusOr<S3Access> S3AccessFromEnvironment() {
  S3Access access{.credentials = {.key_id = Variable("AWS_ACCESS_KEY_ID"),
                                  .secret = Variable("AWS_SECRET_ACCESS_KEY"),
                                  .session_token = Variable("AWS_SESSION_TOKEN")},
                  .profile = Variable("AWS_PROFILE", "default"),
                  .region = Variable("AWS_REGION", Variable("AWS_DEFAULT_REGION")),
                  .endpoint = Variable("AWS_ENDPOINT_URL_S3", Variable("AWS_ENDPOINT_URL")),
                  .ca_bundle = Variable("AWS_CA_BUNDLE")};
  while (access.endpoint.ends_with('/')) access.endpoint.pop_back();
  if (access.region.empty() && !access.endpoint.empty()) access.region = "us-east-1";
  if (access.credentials.key_id.empty()) {
    access.credentials_file = Variable("AWS_SHARED_CREDENTIALS_FILE");
    if (access.credentials_file.empty()) {
      return VariableMissing("AWS_ACCESS_KEY_ID or AWS_SHARED_CREDENTIALS_FILE");
    }
    const absl::Status read = CurrentCredentials(access).status();
    if (!read.ok()) return absl::InvalidArgumentError(read.message());
  } else if (access.credentials.secret.empty()) {
    return VariableMissing("AWS_SECRET_ACCESS_KEY");
  }
  if (access.region.empty()) return VariableMissing("AWS_REGION");
  return access;
}

absl::StatusOr<S3Credentials> CurrentCredentials(const S3Access& access) {
  if (access.credentials_file.empty()) return access.credentials;
  const absl::StatusOr<std::string> text = file::Read(access.credentials_file);
  if (!text.ok()) {
    return absl::UnavailableError(Text("AWS_SHARED_CREDENTIALS_FILE: ", text.status().message()));
  }
  S3Credentials found = ParseProfile(*text, access.profile);
  if (!found.key_id.empty() && !found.secret.empty()) return found;
  return absl::UnavailableError(Text(access.credentials_file, " has no profile [", access.profile,
                                     "] with aws_access_key_id and aws_secret_access_key: add it, "
                                     "or name another in AWS_PROFILE"));
}

std::string BucketUrl(const S3Access& access, std::string_view bucket) {
  // Another service need not have a host name for each bucket.
  if (!access.endpoint.empty()) return Text(access.endpoint, "/", bucket, "/");
  const std::string host = Text("s3.", access.region, ".amazonaws.com/");
  // The wildcard of Amazon's certificate covers no name with a dot.
  return bucket.find('.') != std::string_view::npos ? Text("https://", host, bucket, "/")
                                                    : Text("https://", bucket, ".", host);
}

}  // namespace sextant::backup
