// S3Target: objects in a bucket of Amazon S3, or of a service that speaks its protocol.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "backup/store/s3_access.h"
#include "backup/store/s3_client.h"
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

std::shared_ptr<ObjectStore> MakeS3Target(const S3Place& place, S3Access access,
                                          const S3Retries& retries = {});

}  // namespace sextant::backup
