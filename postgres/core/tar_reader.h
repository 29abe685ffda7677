// TarReader: the archive of a base backup, in chunks of any size. Core.
//
// It accepts what PostgreSQL writes for a server without tablespaces: files and folders in the
// ustar format. It refuses links, and paths that leave the folder, so extraction stays inside it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace sextant::postgres {

class TarReader {
 public:
  // Paths are relative.
  class Sink {
   public:
    virtual ~Sink() = default;
    virtual absl::Status AddFolder(const std::string& path) = 0;
    virtual absl::Status AddFile(const std::string& path) = 0;
    virtual absl::Status AppendToFile(std::string_view bytes) = 0;
  };

  explicit TarReader(Sink* sink) : sink_(sink) {}

  // DATA_LOSS: the archive is damaged, or has an entry that is refused.
  absl::Status Read(std::string_view bytes);
  // DATA_LOSS: the end of the archive is missing.
  absl::Status Finish() const;

 private:
  absl::Status BeginEntry(std::string_view header);

  Sink* const sink_;
  std::string header_;  // as much as has come
  uint64_t content_left_ = 0, padding_left_ = 0;
  bool has_ended_ = false;
};

}  // namespace sextant::postgres
