// S3Target: objects in a bucket of Amazon S3, or of a service that speaks its protocol.
//
// Where it is and who asks comes from the variables that other S3 tools read: AWS_ACCESS_KEY_ID,
// AWS_SECRET_ACCESS_KEY, AWS_SESSION_TOKEN, AWS_REGION or AWS_DEFAULT_REGION, and
// AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL for other services. Credentials come from there alone:
// no file is read for them, and no other address is asked.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backup/store/target.h"

namespace sextant::backup {

bool IsS3(const std::string& text);

struct S3Place {
  std::string bucket;
  std::string prefix;  // empty, or ending in a slash
};
// INVALID_ARGUMENT: it is not s3://BUCKET or s3://BUCKET/PREFIX, or has characters that S3 names
// need not have.
absl::StatusOr<S3Place> ParseS3(const std::string& text);

struct S3Access {
  std::string key_id;
  std::string secret;
  std::string session_token;  // empty: none
  std::string region;
  std::string endpoint;  // "http://127.0.0.1:4568"; empty: Amazon's
};
// INVALID_ARGUMENT names the variable that is missing.
absl::StatusOr<S3Access> S3AccessFromEnvironment();

std::shared_ptr<ObjectStore> MakeS3Target(const S3Place& place, S3Access access);

}  // namespace sextant::backup
