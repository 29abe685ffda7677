// The names and volumes of the databases that share storage nodes. Core.
//
// `main` is the database that every cluster has. The others are called named databases, and the id
// of such a volume begins with a fixed mark. A storage node can therefore tell the volume of `main`
// from the others without a catalog, and shows only that one to programs that ask for no other.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "common/base/ids.h"
#include "common/base/text.h"

namespace sextant {

inline constexpr char kMainDatabase[] = "main";
// The catalog of a cluster with agents. No user's database can have this name.
inline constexpr char kCatalogDatabase[] = "_catalog";
inline constexpr uint64_t kNamedVolumeMark = 0x5e87a9db;  // the upper half of the id

inline VolumeId NamedVolume(uint32_t random) { return VolumeId(kNamedVolumeMark << 32 | random); }
inline bool IsNamedVolume(VolumeId id) { return id.value() >> 32 == kNamedVolumeMark; }

// Whether `volume` is the one that `wanted` selects. Any id but a named one selects that of `main`.
inline bool SelectsVolume(VolumeId wanted, VolumeId volume) {
  return IsNamedVolume(wanted) ? volume == wanted : !IsNamedVolume(volume);
}

// The inverse of FormatVolumeId.
inline std::optional<VolumeId> ParseVolumeId(std::string_view text) {
  uint64_t value = 0;
  const char* const end = text.data() + text.size();
  if (text.size() != 16 || std::from_chars(text.data(), end, value, 16).ptr != end) return {};
  return VolumeId(value);
}

// A name is also that of a folder, and part of URLs and of SQL. INVALID_ARGUMENT: it cannot be.
inline absl::Status CheckDatabaseName(std::string_view name) {
  const auto is_letter = [](char c) { return c >= 'a' && c <= 'z'; };
  const auto is_allowed = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == '_' || c == '-';
  };
  if (name.empty() || name.size() > 64 || !is_letter(name[0]) ||
      !std::ranges::all_of(name, is_allowed)) {
    return absl::InvalidArgumentError(
        Text("'", name, "' is not a valid database name: use up to 64 lower case letters, digits, ",
             "\"_\" and \"-\", and begin with a letter"));
  }
  if (name == "temp" || name == "information_schema") {
    return absl::InvalidArgumentError(Text("SQL reserves the name ", name, ": choose another one"));
  }
  return absl::OkStatus();
}

}  // namespace sextant
