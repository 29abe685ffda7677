// See pieces.h.
#include "backup/full/pieces.h"

#include <zstd.h>

#include <memory>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/crc32c.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"

namespace sextant::backup {
namespace {

constexpr size_t kPieceBytes = 16 << 20;

absl::StatusOr<std::string> CompressPiece(std::string_view bytes) {
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(),
                                                                   ZSTD_freeCCtx);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, ZSTD_CLEVEL_DEFAULT);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, 1);
  std::string out(ZSTD_compressBound(bytes.size()), '\0');
  const size_t size =
      ZSTD_compress2(context.get(), out.data(), out.size(), bytes.data(), bytes.size());
  if (ZSTD_isError(size)) {
    return absl::ResourceExhaustedError(Text("cannot compress: ", ZSTD_getErrorName(size)));
  }
  out.resize(size);
  return out;
}

}  // namespace

absl::Status PieceWriter::Append(std::string_view pages) {
  pages_ += pages;
  return pages_.size() < kPieceBytes ? absl::OkStatus() : WritePiece();
}

absl::StatusOr<std::vector<Piece>> PieceWriter::Finish() {
  if (!pages_.empty()) RETURN_IF_ERROR(WritePiece());
  return std::move(pieces_);
}

absl::Status PieceWriter::WritePiece() {
  ASSIGN_OR_RETURN(const std::string stored, CompressPiece(pages_));
  const Piece piece{.file = absl::StrFormat("pages-%08d.zst", pieces_.size() + 1),
                    .stored_bytes = stored.size(),
                    .stored_checksum = Crc32c(stored),
                    .bytes = pages_.size(),
                    .checksum = Crc32c(pages_)};
  ASSIGN_OR_RETURN(file::AtomicFile file,
                   file::AtomicFile::Create(folder_ + "/" + piece.file, file::Existing::kKeep));
  RETURN_IF_ERROR(file.Append(stored));
  RETURN_IF_ERROR(file.Commit());
  pieces_.push_back(piece);
  pages_.clear();
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadPiece(const std::string& folder, const Piece& piece) {
  const std::string path = folder + "/" + piece.file;
  const absl::StatusOr<std::string> stored = file::Read(path);
  if (absl::IsNotFound(stored.status())) return absl::DataLossError(Text(path, " is missing"));
  RETURN_IF_ERROR(stored.status());
  const auto damaged = [&path](const auto&... how) {
    return absl::DataLossError(Text(path, " is damaged: ", how...));
  };
  if (stored->size() != piece.stored_bytes) {
    return damaged("it has ", stored->size(), " of ", piece.stored_bytes, " bytes");
  }
  if (Crc32c(*stored) != piece.stored_checksum) return damaged("its checksum differs");
  std::string pages(piece.bytes, '\0');
  const size_t size = ZSTD_decompress(pages.data(), pages.size(), stored->data(), stored->size());
  if (ZSTD_isError(size)) return damaged(ZSTD_getErrorName(size));
  if (size != pages.size() || Crc32c(pages) != piece.checksum) return damaged("its pages differ");
  return pages;
}

}  // namespace sextant::backup
