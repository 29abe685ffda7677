// See whole_archive.h.
#include "client/admin/whole_archive.h"

#include <algorithm>

#include "common/base/text.h"

namespace sextant::admin {
namespace {

v1::ArchiveProgress ArchiveInTrouble(const std::string& trouble) {
  v1::ArchiveProgress archive;
  archive.set_trouble(trouble);
  return archive;
}

}  // namespace

void AddShardToArchive(const std::string& name, const std::optional<v1::ArchiveProgress>& shard,
                       v1::ArchiveProgress* whole) {
  v1::ArchiveProgress part = shard.value_or(ArchiveInTrouble("no writer answers"));
  if (whole->to().empty()) {
    if (part.to().empty()) return;
    part = ArchiveInTrouble("it is archived, and shard 0 is not: repeat `sextant backup stop`");
  } else if (part.to() != whole->to() && part.trouble().empty()) {
    part = ArchiveInTrouble("it is not archived there: repeat `sextant backup start`");
  }
  // The first shard that has something to say is enough.
  const auto note = [&name](const std::string& text, std::string* into) {
    if (into->empty() && !text.empty()) *into = Text(name, ": ", text);
  };
  note(part.trouble(), whole->mutable_trouble());
  note(part.snapshot_trouble(), whole->mutable_snapshot_trouble());
  note(part.loss(), whole->mutable_loss());
  note(part.doing(), whole->mutable_doing());
  if (part.lsn() == 0) whole->set_lsn(0);
  whole->set_is_refused(whole->is_refused() || part.is_refused());
  whole->set_behind_seconds(std::max(whole->behind_seconds(), part.behind_seconds()));
  if (whole->has_checked_seconds() && part.has_checked_seconds()) {
    whole->set_checked_seconds(std::max(whole->checked_seconds(), part.checked_seconds()));
  } else {
    whole->clear_checked_seconds();
  }
}

}  // namespace sextant::admin
