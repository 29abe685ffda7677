// See placement_file.h.
#include "common/fleet/placement_file.h"

#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/json/json_text.h"

namespace sextant::fleet {
namespace {

constexpr int kPlacementFileFormat = 1;
// An agent writes the file every second.
constexpr absl::Duration kPlacementFileLife = absl::Seconds(10);

}  // namespace

absl::Status WritePlacementFile(const std::string& path, const nlohmann::ordered_json& report,
                                const nlohmann::ordered_json& overview, absl::Time now) {
  const nlohmann::ordered_json content = {{"format", kPlacementFileFormat},
                                          {"observed_ms", absl::ToUnixMillis(now)},
                                          {"report", report},
                                          {"overview", overview}};
  const std::string partial = path + ".partial";
  ASSIGN_OR_RETURN(const file::File file, file::File::Open(partial, O_WRONLY | O_CREAT | O_TRUNC));
  RETURN_IF_ERROR(file.Write(JsonText(content)));
  if (std::rename(partial.c_str(), path.c_str()) != 0) return file::Error("write", path, errno);
  return absl::OkStatus();
}

absl::StatusOr<nlohmann::ordered_json> ReadPlacementFile(const std::string& path, absl::Time now) {
  ASSIGN_OR_RETURN(const std::string text, file::Read(path));
  auto content = TryParseJson<nlohmann::ordered_json>(text);
  if (!content.is_object() || content["format"] != kPlacementFileFormat ||
      !content["observed_ms"].is_number_integer()) {
    return absl::InvalidArgumentError(Text(path, " is damaged, or has another format"));
  }
  const absl::Time observed = absl::FromUnixMillis(content["observed_ms"].get<int64_t>());
  if (absl::AbsDuration(now - observed) > kPlacementFileLife) {
    return absl::UnavailableError("the agent of this node's machine does not report");
  }
  return absl::StatusOr<nlohmann::ordered_json>(absl::in_place, std::move(content));
}

}  // namespace sextant::fleet
