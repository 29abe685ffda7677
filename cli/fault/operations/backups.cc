// See backups.h.
#include "cli/fault/operations/backups.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/str_format.h"
#include "cli/fault/load/clock.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::fault {
namespace {

namespace fs = std::filesystem;

constexpr char kTarget[] = "archive";
constexpr char kMountPoint[] = "archive.unmounted";
constexpr char kKeyFile[] = "archive.key";

absl::Status ExchangeFolders(const std::string& one, const std::string& other) {
  if (renameat2(AT_FDCWD, one.c_str(), AT_FDCWD, other.c_str(), RENAME_EXCHANGE) == 0) {
    return absl::OkStatus();
  }
  return absl::UnavailableError(
      Text("cannot exchange ", one, " and ", other, ": ", std::strerror(errno)));
}

// The chunks of log in a target, in the order of their LSNs.
std::vector<fs::path> LogChunks(const std::string& target) {
  std::vector<fs::path> chunks;
  std::error_code error;
  for (const fs::directory_entry& volume : fs::directory_iterator(target, error)) {
    for (const fs::directory_entry& chunk : fs::directory_iterator(volume.path() / "log", error)) {
      chunks.push_back(chunk.path());
    }
  }
  std::ranges::sort(chunks);
  return chunks;
}

}  // namespace

Words Backups::WithKey(Words arguments) const {
  if (deployment_->plan().encrypts_archive)
    arguments.insert(arguments.end(), {"--key-file", kKeyFile});
  return arguments;
}

absl::StatusOr<Lsn> Backups::PrimaryVdl() {
  ASSIGN_OR_RETURN(const v1::ComputeStatus writer,
                   deployment_->AwaitLeader(deployment_->primary()));
  return Lsn(writer.vdl());
}

absl::Status Backups::StartArchive() {
  if (std::error_code ignored; !fs::exists(deployment_->Path(kKeyFile), ignored)) {
    std::ofstream key(deployment_->Path(kKeyFile));
    for (int i = 0; i < 4; ++i) key << absl::StrFormat("%016x", run::Random64());
  }
  is_started_ = true;
  return deployment_->sextant().Run(
      WithKey({"backup", "start", "--to", kTarget, "--dir", deployment_->primary()}));
}

absl::Status Backups::StopArchive() {
  RETURN_IF_ERROR(AwaitArchived().status());
  const Nanos before = MonotonicNow();
  RETURN_IF_ERROR(deployment_->sextant().Run({"backup", "stop", "--dir", deployment_->primary()}));
  is_started_ = false;
  return Restore(WithKey({"--from", kTarget}),
                 {.name = "the stopped archive", .complete_at = before})
      .status();
}

absl::Status Backups::UnmountTarget() {
  RETURN_IF_ERROR(AwaitArchived().status());
  std::error_code ignored;
  fs::create_directory(deployment_->Path(kMountPoint), ignored);
  RETURN_IF_ERROR(ExchangeFolders(deployment_->Path(kTarget), deployment_->Path(kMountPoint)));
  is_unmounted_ = true;
  return deployment_->Await([this]() -> absl::Status {
    ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_->Leader(deployment_->primary()));
    if (writer.archive().lsn() == 0 && !writer.archive().trouble().empty()) return absl::OkStatus();
    return absl::InternalError(Text("the target is not mounted, and the status reports LSN ",
                                    writer.archive().lsn(), " as archived"));
  });
}

absl::Status Backups::MountTarget() {
  RETURN_IF_ERROR(ExchangeFolders(deployment_->Path(kTarget), deployment_->Path(kMountPoint)));
  is_unmounted_ = false;
  changed_at_ = MonotonicNow();
  return RestoreNewest();
}

absl::Status Backups::DamageTarget(Prng* prng) {
  RETURN_IF_ERROR(AwaitArchived().status());
  const std::string target = deployment_->Path(kTarget);
  std::error_code ignored;
  const std::vector<fs::path> chunks = LogChunks(target);
  if (chunks.size() >= 2 && prng->OneIn(2)) {
    fs::remove(chunks[chunks.size() - 2], ignored);
  } else {
    for (const fs::directory_entry& entry : fs::directory_iterator(target, ignored)) {
      fs::remove_all(entry.path(), ignored);  // what the writer adds meanwhile may stay
    }
  }
  changed_at_ = MonotonicNow();
  return RestoreNewest();
}

absl::Status Backups::BackUp(const std::string& region) {
  CommandLine& sextant = deployment_->sextant();
  const Nanos before = MonotonicNow();
  RETURN_IF_ERROR(
      sextant.Run({"backup", "run", "--to", "backups", "--dir", deployment_->primary()}));
  RETURN_IF_ERROR(
      Restore({"--from", "backups"}, {.name = "a backup", .complete_at = before}).status());
  const std::string file = copies_->NewFile();
  ASSIGN_OR_RETURN(const nlohmann::json exported,
                   sextant.Json({"volume", "export", file, "--dir", region}));
  DatabaseCopy copy{.name = "an export from " + region,
                    .as_of_lsn = Lsn(exported.value("lsn", uint64_t{0}))};
  if (region == deployment_->primary()) copy.complete_at = before;
  return copies_->Add(file, std::move(copy));
}

absl::Status Backups::MarkPoint() {
  // A commit takes longer than this from its stamp to either end of its request.
  constexpr Nanos kClocksAgree = 20'000;
  Point point;
  ASSIGN_OR_RETURN(point.before, PrimaryVdl());
  do {
    point.monotonic = MonotonicNow();
    point.time = absl::FromChrono(std::chrono::system_clock::now());
  } while (MonotonicNow() - point.monotonic > kClocksAgree);
  ASSIGN_OR_RETURN(point.after, PrimaryVdl());
  points_.push_back(point);
  return absl::OkStatus();
}

void Backups::ForgetPointsAbove(Lsn kept) {
  std::erase_if(points_, [kept](const Point& point) { return point.after > kept; });
}

absl::StatusOr<Lsn> Backups::AwaitArchived() {
  ASSIGN_OR_RETURN(const Lsn present, PrimaryVdl());
  Lsn archived;
  RETURN_IF_ERROR(deployment_->Await([&]() -> absl::Status {
    const double since_change = static_cast<double>(MonotonicNow() - changed_at_) * 1e-9;
    ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_->Leader(deployment_->primary()));
    const v1::ArchiveProgress& archive = writer.archive();
    archived = Lsn(archive.lsn());
    if (archived >= present && archive.checked_seconds() < since_change) return absl::OkStatus();
    return absl::UnavailableError(Text("the archive has LSN ", archived, " of ", present, " ",
                                       archive.trouble(), archive.snapshot_trouble()));
  }));
  return archived;
}

absl::StatusOr<Lsn> Backups::Restore(Words arguments, DatabaseCopy copy) {
  const std::string file = copies_->NewFile();
  arguments.insert(arguments.begin(), {"backup", "restore", "--to", file});
  ASSIGN_OR_RETURN(const nlohmann::json said, deployment_->sextant().Json(std::move(arguments)));
  const Lsn lsn(said.value("/restored/lsn"_json_pointer, uint64_t{0}));
  if (!copy.as_of_lsn.has_value()) copy.as_of_lsn = lsn;
  RETURN_IF_ERROR(copies_->Add(file, std::move(copy)));
  return lsn;
}

absl::Status Backups::RestoreNewest() {
  const Nanos before = MonotonicNow();
  ASSIGN_OR_RETURN(const Lsn reported, AwaitArchived());
  ASSIGN_OR_RETURN(
      const Lsn restored,
      Restore(WithKey({"--from", kTarget}), {.name = "the newest state", .complete_at = before}));
  if (restored >= reported) return absl::OkStatus();
  return absl::InternalError(
      Text("the status reports LSN ", reported, " as archived, and a restore gives ", restored));
}

absl::StatusOr<std::vector<Backups::Range>> Backups::OfferedRanges() {
  ASSIGN_OR_RETURN(const nlohmann::json list,
                   deployment_->sextant().Json(WithKey({"backup", "list", "--from", kTarget})));
  std::vector<Range> ranges;
  for (const auto& range :
       list.value("/archives/0/reaches"_json_pointer, nlohmann::json::array())) {
    ranges.push_back(
        {Lsn(range.value("first_lsn", uint64_t{0})), Lsn(range.value("last_lsn", uint64_t{0}))});
  }
  return ranges;
}

absl::Status Backups::RestorePoints(Prng* prng) {
  constexpr int kPointsAtOnce = 6;
  ASSIGN_OR_RETURN(const std::vector<Range> ranges, OfferedRanges());
  for (int i = 0; i < kPointsAtOnce && !points_.empty(); ++i) {
    const Point& point = points_[prng->Below(points_.size())];
    const bool is_by_time = i % 3 != 0;
    const std::string as_of =
        is_by_time ? absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", point.time, absl::UTCTimeZone())
                   : Text(point.before);
    DatabaseCopy copy{.name = "as of " + as_of};
    if (is_by_time) {
      copy.as_of_time = point.monotonic;
    } else {
      copy.as_of_lsn = point.before;
    }
    const absl::Status restored =
        Restore(WithKey({"--from", kTarget, "--as-of", as_of}), std::move(copy)).status();
    const bool is_offered = std::ranges::any_of(ranges, [&](const Range& range) {
      return range.first < point.before && point.after < range.last;
    });
    if (is_offered || !absl::IsAborted(restored)) RETURN_IF_ERROR(restored);
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault
