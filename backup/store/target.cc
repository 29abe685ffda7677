// See target.h.
#include "backup/store/target.h"

#include "backup/store/folder_target.h"
#include "backup/store/s3_target.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/process/libcurl.h"

namespace sextant::backup {

absl::StatusOr<std::string> GetRequired(Target* target, const std::string& name) {
  absl::StatusOr<std::string> bytes = target->Get(name);
  if (!absl::IsNotFound(bytes.status())) return bytes;
  return absl::DataLossError(Text(target->PathOf(name), " is missing"));
}

absl::Status CheckTarget(const std::string& text) {
  if (IsS3(text)) return ParseS3(text).status();
  if (text.find("://") != std::string::npos) {
    return absl::InvalidArgumentError(
        Text("'", text, "' is not a valid target: use a folder, or s3://BUCKET/PREFIX"));
  }
  if (text.empty()) return absl::InvalidArgumentError("the target has no name");
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<ObjectStore>> OpenTarget(const std::string& text) {
  RETURN_IF_ERROR(CheckTarget(text));
  if (!IsS3(text)) return std::make_shared<FolderTarget>(text);
  ASSIGN_OR_RETURN(const S3Place place, ParseS3(text));
  ASSIGN_OR_RETURN(S3Access access, S3AccessFromEnvironment());
  RETURN_IF_ERROR(LoadCurl());
  return MakeS3Target(place, std::move(access));
}

}  // namespace sextant::backup
