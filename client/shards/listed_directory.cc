// See listed_directory.h.
#include "client/shards/listed_directory.h"

#include <algorithm>
#include <utility>

#include "client/links/shared_links.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

constexpr absl::Duration kReloadInterval = absl::Seconds(1);

}  // namespace

ListedDirectory::ListedDirectory(std::vector<std::string> first, ReadList read_list)
    : read_list_(std::move(read_list)),
      list_(std::move(first)),
      directory_(std::make_shared<Directory>(list_, run::Random64(), &SharedNetwork())) {}

std::shared_ptr<Directory> ListedDirectory::Current() {
  const std::lock_guard lock(mutex_);
  return directory_;
}

void ListedDirectory::Reload() {
  absl::StatusOr<std::vector<std::string>> list = read_list_();
  const std::lock_guard lock(mutex_);
  if (!list.ok() || *list == list_) return;
  list_ = *std::move(list);
  directory_ = std::make_shared<Directory>(list_, run::Random64(), &SharedNetwork());
}

absl::StatusOr<std::string> ListedDirectory::Find(Preference preference, Instant deadline,
                                                  const std::function<bool()>& is_cancelled) {
  for (;;) {
    Reload();
    const Instant until = std::min(deadline, run::Now() + kReloadInterval);
    absl::StatusOr<std::string> found = Current()->Find(preference, until, is_cancelled);
    if (found.ok() || until == deadline || is_cancelled()) return found;
  }
}

}  // namespace sextant::client
