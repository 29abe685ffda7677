// See file_damage.h.
#include "fault/cluster/file_damage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::fault {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMostTables = 2;
constexpr char kStrange[] = "damaged!";

absl::Status Overwrite(const std::string& path, uint64_t at, const std::string& bytes) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  file.seekp(static_cast<std::streamoff>(at));
  file.write(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  file.close();
  if (file) return absl::OkStatus();
  return absl::UnavailableError(Text("cannot write to ", path));
}

}  // namespace

std::string NameOf(Harm harm) {
  switch (harm) {
    case Harm::kBeginning:
      return "overwritten at the beginning";
    case Harm::kMiddle:
      return "overwritten in the middle";
    case Harm::kEnd:
      return "overwritten at the end";
    case Harm::kFirstHalf:
      return "first half zeroed";
    case Harm::kSecondHalf:
      return "second half zeroed";
    case Harm::kAll:
      return "zeroed";
    case Harm::kCutShort:
      return "cut short";
    case Harm::kEmpty:
      return "emptied";
    case Harm::kDeleted:
      return "deleted";
  }
  return "?";
}

absl::Status Inflict(Harm harm, const std::string& path) {
  std::error_code error;
  const uint64_t size = fs::file_size(path, error);
  if (error) return absl::UnavailableError(Text("cannot stat ", path, ": ", error.message()));
  const uint64_t last = size - std::min<uint64_t>(size, sizeof(kStrange) - 1);
  switch (harm) {
    case Harm::kBeginning:
      return Overwrite(path, 0, kStrange);
    case Harm::kMiddle:
      return Overwrite(path, last / 2, kStrange);
    case Harm::kEnd:
      return Overwrite(path, last, kStrange);
    case Harm::kFirstHalf:
      return Overwrite(path, 0, std::string(size / 2, '\0'));
    case Harm::kSecondHalf:
      return Overwrite(path, size / 2, std::string(size - size / 2, '\0'));
    case Harm::kAll:
      return Overwrite(path, 0, std::string(size, '\0'));
    case Harm::kCutShort:
      fs::resize_file(path, size / 2, error);
      break;
    case Harm::kEmpty:
      fs::resize_file(path, 0, error);
      break;
    case Harm::kDeleted:
      fs::remove(path, error);
      break;
  }
  if (!error) return absl::OkStatus();
  return absl::UnavailableError(Text("cannot damage ", path, ": ", error.message()));
}

absl::Status DamageTables(const std::string& data_folder, Prng* prng) {
  std::vector<fs::path> tables;
  std::error_code error;
  for (const auto& entry : fs::recursive_directory_iterator(data_folder, error)) {
    if (entry.path().string().starts_with(data_folder + "/damaged/")) continue;  // never read
    if (entry.path().extension() == ".sst") tables.push_back(entry.path());
  }
  if (error) return absl::UnavailableError(Text("cannot list ", data_folder));
  std::sort(tables.begin(), tables.end());
  for (size_t i = 0; i < kMostTables && !tables.empty(); ++i) {
    const auto victim = tables.begin() + static_cast<std::ptrdiff_t>(prng->Below(tables.size()));
    RETURN_IF_ERROR(Inflict(kHarms[prng->Below(kHarms.size())], victim->string()));
    tables.erase(victim);
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault
