// Pieces of a backup: the pages of a database in compressed files, and back.
//
// Each file is a zstd frame of its own, so that `cat pages-* | zstd -d` gives the database, too.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "backup/full/manifest.h"

namespace sextant::backup {

class PieceWriter {
 public:
  // `folder` exists and is the backup's own.
  explicit PieceWriter(std::string folder) : folder_(std::move(folder)) {}

  absl::Status Append(std::string_view pages);
  // The last piece too is on disk now.
  absl::StatusOr<std::vector<Piece>> Finish();

 private:
  absl::Status WritePiece();

  const std::string folder_;
  std::string pages_;  // not yet written
  std::vector<Piece> pieces_;
};

// What the pages of `piece` were. DATA_LOSS, with the name of the file: it is damaged, or gone.
absl::StatusOr<std::string> ReadPiece(const std::string& folder, const Piece& piece);

}  // namespace sextant::backup
