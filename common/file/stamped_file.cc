// See stamped_file.h.
#include "common/file/stamped_file.h"

#include <cerrno>
#include <optional>

#include "common/base/coding.h"
#include "common/base/status.h"
#include "common/file/atomic_file.h"
#include "common/file/directory_origin.h"

namespace sextant::file {

absl::StatusOr<Stamped> ReadStamped(const std::string& path) {
  ASSIGN_OR_RETURN(const std::string bytes, Read(path));
  std::string_view rest = bytes;
  uint64_t stamp = 0;
  const bool is_original = GetFixed64(&rest, &stamp) && IdentityOfDirectory(path) == stamp;
  return Stamped{.content = std::string(rest), .is_copy = !is_original};
}

absl::Status WriteStamped(const std::string& path, std::string_view content) {
  ASSIGN_OR_RETURN(AtomicFile file, AtomicFile::Create(path, Existing::kReplace));
  const std::optional<uint64_t> identity = IdentityOfDirectory(file.partial().path());
  if (!identity) return Error("examine", file.partial().path(), errno);
  std::string bytes;
  PutFixed64(&bytes, *identity);
  RETURN_IF_ERROR(file.Append(bytes.append(content)));
  return file.Commit();
}

}  // namespace sextant::file
