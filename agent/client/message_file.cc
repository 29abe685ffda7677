// See message_file.h.
#include "agent/client/message_file.h"

#include <google/protobuf/util/json_util.h>

#include "common/base/check.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "common/run/watchdog.h"

namespace sextant::fleet {

absl::Status ReadMessageFile(const std::string& path, google::protobuf::Message* message) {
  ASSIGN_OR_RETURN(const std::string text, file::Read(path));
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  if (!google::protobuf::util::JsonStringToMessage(text, message, options).ok()) {
    return absl::InvalidArgumentError(Text(path, " is damaged: restore it from a copy"));
  }
  const uint32_t format = message->GetReflection()->GetUInt32(
      *message, message->GetDescriptor()->FindFieldByName("format"));
  if (format == kMessageFileFormat) return absl::OkStatus();
  return absl::InvalidArgumentError(Text(path, " has format ", format, ", and this release reads ",
                                         kMessageFileFormat, ": use the newer sextant"));
}

absl::Status WriteMessageFile(const std::string& path, const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.add_whitespace = true;
  options.preserve_proto_field_names = true;
  std::string text;
  SEXTANT_CHECK(google::protobuf::util::MessageToJsonString(message, &text, options).ok());
  return UpdateFile(path, text);
}

absl::Status UpdateFile(const std::string& path, const std::string& text) {
  const run::Watched watched(run::Task::kDisk);
  if (file::Read(path).value_or("") == text) return absl::OkStatus();
  return file::WriteAtomically(path, text);
}

}  // namespace sextant::fleet
