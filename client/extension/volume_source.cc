// See volume_source.h.
#include "client/extension/volume_source.h"

#include <cstdlib>
#include <map>
#include <mutex>
#include <tuple>
#include <utility>

#include "client/extension/forked.h"
#include "common/base/status.h"

namespace sextant::extension {
namespace {

// For a page, while another writer is found. SQLite cannot be interrupted meanwhile.
constexpr absl::Duration kTimeout = absl::Seconds(30);
constexpr absl::Duration kExitTimeout = absl::Seconds(2);

class VolumeSource final : public PageSource {
 public:
  explicit VolumeSource(const Place& place)
      : volume_(place.endpoints, {.preference = place.reads_from, .patience = kTimeout}) {}

  absl::StatusOr<client::VolumeFacts> Facts() { return volume_.Facts(); }

  absl::StatusOr<client::Page> ReadNewest(uint64_t page) override { return volume_.ReadPage(page); }
  absl::StatusOr<client::Page> ReadAt(uint64_t page, uint64_t read_point) override {
    return volume_.ReadPage(page, read_point);
  }
  absl::Status ReadMany(const std::vector<uint64_t>& pages, uint64_t read_point,
                        const Take& take) override {
    return volume_.ReadListedPages(pages, read_point, [&](uint64_t page, std::string_view bytes) {
      take(page, {std::string(bytes), /*lsn=*/read_point, read_point});
      return true;
    });
  }
  absl::StatusOr<std::unique_ptr<client::ReadPoint>> Hold(const client::Moment& moment) override {
    return volume_.Hold(moment);
  }

 private:
  client::Volume volume_;
};

struct Known {
  std::shared_ptr<VolumeSource> source;
  uint64_t volume = 0;  // the id of the one that `database` has pages of
  std::shared_ptr<Database> database;
};

using Login = std::tuple<std::string, std::string, std::string>;

// What is used for all connections of the process, from the first one on.
absl::Status UseAccess(const Place& place) {
  ASSIGN_OR_RETURN(client::Access access, client::ReadLogin(place.login_file));
  access.tls_ca = place.access.tls_ca;
  access.tls_cert = place.access.tls_cert;
  static auto* const in_use = new std::optional<Login>;
  Login wanted(access.login, access.tls_ca, access.tls_cert);
  if (in_use->has_value() && **in_use == wanted) return absl::OkStatus();
  if (in_use->has_value()) {
    return absl::InvalidArgumentError(
        "this process has opened a Sextant database with another login or other TLS files: all "
        "databases in a process must use the same ones");
  }
  RETURN_IF_ERROR(client::UseAccess(access));
  *in_use = std::move(wanted);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Opened> OpenVolume(const Place& place) {
  // Kept when the last connection is closed: programs that open one for each request find the pages
  // of the last one. Never destroyed, for threads may outlive main().
  static auto* const mutex = new std::mutex;
  static auto* const all = new std::map<std::pair<std::string, client::Preference>, Known>;
  // A program that has used OpenSSL before it loaded the extension frees OpenSSL's state at exit.
  // Exit handlers run in reverse order, so this one ends the fetches before that.
  [[maybe_unused]] static const int kRegistered = std::atexit([] {
    if (IsForked()) return;
    const Instant deadline = run::Now() + kExitTimeout;
    std::lock_guard lock(*mutex);
    for (const auto& [name, known] : *all) {
      if (known.database != nullptr) known.database->StopFetchingAhead(deadline);
    }
  });
  std::shared_ptr<VolumeSource> source;
  {
    std::lock_guard lock(*mutex);
    NoteConnecting();
    RETURN_IF_ERROR(UseAccess(place));
    std::shared_ptr<VolumeSource>& known = (*all)[{place.name, place.reads_from}].source;
    if (known == nullptr) known = std::make_shared<VolumeSource>(place);
    source = known;
  }
  // Another cluster may have taken the place of one whose pages are still here.
  ASSIGN_OR_RETURN(const client::VolumeFacts facts, source->Facts());
  Opened opened{.endpoints = place.name};
  {
    std::lock_guard lock(*mutex);
    Known& known = (*all)[{place.name, place.reads_from}];
    if (known.database == nullptr || known.volume != facts.volume) {
      known.database = std::make_shared<Database>(source);
      known.volume = facts.volume;
    }
    opened.database = known.database;
  }
  if (!place.as_of.has_value()) return opened;
  ASSIGN_OR_RETURN(opened.as_of, source->Hold(*place.as_of));
  return opened;
}

}  // namespace sextant::extension
