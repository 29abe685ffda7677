// See manifest.h.
#include "backup/full/manifest.h"

#include <nlohmann/json.hpp>

#include "common/base/crc32c.h"
#include "common/base/exception_text.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::backup {
namespace {

using Json = nlohmann::ordered_json;

constexpr int kFormat = 1;
constexpr int kSparseFormat = 2;          // the chunks make a sparse file
constexpr char kChecksum[] = "checksum";  // of the text without it

Json ChunkToJson(const Chunk& chunk) {
  return {{"file", chunk.file},
          {"stored_bytes", chunk.stored_bytes},
          {"stored_crc32c", chunk.stored_checksum},
          {"bytes", chunk.bytes},
          {"crc32c", chunk.checksum}};
}

Chunk ChunkFromJson(const Json& json) {
  return {.file = json.at("file").get<std::string>(),
          .stored_bytes = json.at("stored_bytes").get<uint64_t>(),
          .stored_checksum = json.at("stored_crc32c").get<uint32_t>(),
          .bytes = json.at("bytes").get<uint64_t>(),
          .checksum = json.at("crc32c").get<uint32_t>()};
}

Manifest FromJson(const Json& json) {
  Manifest manifest;
  manifest.volume = json.at("volume").get<std::string>();
  manifest.begun = absl::FromUnixMicros(json.at("begun_us").get<int64_t>());
  manifest.database.lsn = Lsn(json.at("lsn").get<uint64_t>());
  manifest.database.page_bytes = json.at("page_bytes").get<uint32_t>();
  manifest.database.pages = json.at("pages").get<uint64_t>();
  manifest.database.is_sparse = json.at("format").get<int>() == kSparseFormat;
  for (const Json& chunk : json.at("pieces")) manifest.chunks.push_back(ChunkFromJson(chunk));
  if (json.contains("secure")) manifest.is_secure = json.at("secure").get<bool>();
  return manifest;
}

}  // namespace

uint64_t Manifest::StoredBytes() const {
  uint64_t bytes = 0;
  for (const Chunk& chunk : chunks) bytes += chunk.stored_bytes;
  return bytes;
}

std::string ToJson(const Proof& proof) {
  const Json json = {{"at", absl::FormatTime(absl::RFC3339_sec, proof.at, absl::UTCTimeZone())},
                     {"at_us", absl::ToUnixMicros(proof.at)},
                     {"fault", proof.fault},
                     {"warning", proof.warning}};
  return JsonText(json, 2) + "\n";
}

std::optional<Proof> ProofFromJson(std::string_view text) {
  try {
    const Json json = ParseJson<Json>(text);
    return Proof{absl::FromUnixMicros(json.at("at_us").get<int64_t>()),
                 json.at("fault").get<std::string>(), json.value("warning", std::string())};
  } catch (const Json::exception&) {
    return std::nullopt;
  }
}

std::string ToJson(const Manifest& manifest) {
  Json chunks = Json::array();
  for (const Chunk& chunk : manifest.chunks) chunks.push_back(ChunkToJson(chunk));
  Json json = {{"format", manifest.database.is_sparse ? kSparseFormat : kFormat},
               {"volume", manifest.volume},
               {"begun", absl::FormatTime(absl::RFC3339_sec, manifest.begun, absl::UTCTimeZone())},
               {"begun_us", absl::ToUnixMicros(manifest.begun)},
               {"lsn", manifest.database.lsn.value()},
               {"page_bytes", manifest.database.page_bytes},
               {"pages", manifest.database.pages},
               {"pieces", chunks}};
  if (manifest.is_secure.has_value()) json["secure"] = *manifest.is_secure;
  json[kChecksum] = Crc32c(JsonText(json));
  return JsonText(json, 2) + "\n";
}

absl::StatusOr<Manifest> ManifestFromJson(std::string_view text) {
  try {
    Json json = ParseJson<Json>(text);
    const uint32_t checksum = json.at(kChecksum).get<uint32_t>();
    json.erase(kChecksum);
    if (Crc32c(JsonText(json)) != checksum) {
      return absl::DataLossError("the manifest is damaged: its checksum differs");
    }
    if (const int format = json.at("format").get<int>();
        format != kFormat && format != kSparseFormat) {
      return absl::UnimplementedError(
          Text("the backup has format ", format, ", which needs a later release of sextant"));
    }
    return FromJson(json);
  } catch (const Json::exception& error) {
    return absl::DataLossError(Text("the manifest is damaged: ", ExceptionText(error.what())));
  }
}

}  // namespace sextant::backup
