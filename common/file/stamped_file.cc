// See stamped_file.h.
#include "common/file/stamped_file.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <vector>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "common/file/directory_origin.h"

namespace sextant::file {
namespace {

// Each ends with a line break. Virtual interfaces, which are all that a container has, lack a
// device. They and cards with a random or assigned address may get another one at every start.
std::vector<std::string> HardwareAddresses(const std::string& interfaces) {
  std::vector<std::string> addresses;
  std::error_code error, absent;
  for (std::filesystem::directory_iterator it(interfaces, error), end; !error && it != end;
       it.increment(error)) {
    if (!std::filesystem::exists(it->path() / "device", absent)) continue;
    if (Read(it->path() / "addr_assign_type").value_or("") != "0\n") continue;
    const std::string address = Read(it->path() / "address").value_or("");
    if (address.size() > 1) addresses.push_back(address);
  }
  return addresses;
}

// Cards come and go, so one in common is enough.
bool IsOtherMachine(std::string_view stamped, const std::vector<std::string>& present) {
  return !stamped.empty() && !present.empty() &&
         std::ranges::none_of(present, [stamped](const std::string& address) {
           return stamped.find(address) != std::string_view::npos;
         });
}

}  // namespace

absl::StatusOr<Stamped> ReadStamped(const std::string& path, const std::string& interfaces) {
  ASSIGN_OR_RETURN(const std::string bytes, Read(path));
  std::string_view rest = bytes;
  uint64_t stamp = 0;
  std::string_view cards;
  const bool is_original = GetFixed64(&rest, &stamp) && GetSized(&rest, &cards) &&
                           IdentityOfDirectory(path) == stamp &&
                           !IsOtherMachine(cards, HardwareAddresses(interfaces));
  return Stamped{.content = std::string(rest), .is_copy = !is_original};
}

absl::Status WriteStamped(const std::string& path, std::string_view content,
                          const std::string& interfaces) {
  ASSIGN_OR_RETURN(AtomicFile file, AtomicFile::Create(path, Existing::kReplace));
  const std::optional<uint64_t> identity = IdentityOfDirectory(file.partial().path());
  if (!identity) return Error("examine", file.partial().path(), errno);
  std::string bytes;
  PutFixed64(&bytes, *identity);
  std::string cards;
  for (const std::string& address : HardwareAddresses(interfaces)) cards += address;
  PutSized(&bytes, cards);
  RETURN_IF_ERROR(file.Append(bytes.append(content)));
  return file.Commit();
}

}  // namespace sextant::file
