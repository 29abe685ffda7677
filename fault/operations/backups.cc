// See backups.h.
#include "fault/operations/backups.h"

#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/base/format.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"
#include "fault/load/clock.h"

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

// The checks expect no other database in the target.
Words Backups::OfMain(Words arguments) const {
  arguments.insert(arguments.end(), {"--dir", deployment_->primary(), "--database", "main"});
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
  return deployment_->sextant().Run(WithKey(OfMain({"backup", "start", "--to", kTarget})));
}

absl::Status Backups::StopArchive() {
  RETURN_IF_ERROR(AwaitArchived().status());
  const Nanos before = MonotonicNow();
  RETURN_IF_ERROR(deployment_->sextant().Run(OfMain({"backup", "stop"})));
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
    for (const std::string& shard : deployment_->ShardsOf(deployment_->primary())) {
      ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_->Leader(shard));
      if (writer.archive().lsn() == 0 && !writer.archive().trouble().empty()) continue;
      return absl::InternalError(Text("the target is not mounted, and ", shard, " reports LSN ",
                                      writer.archive().lsn(), " as archived"));
    }
    return absl::OkStatus();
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
  RETURN_IF_ERROR(sextant.Run(OfMain({"backup", "run", "--to", "backups"})));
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

Backups::Point Backups::PresentTime() {
  // A commit takes longer than this from its stamp to either end of its request.
  constexpr Nanos kClocksAgree = 20'000;
  Point point;
  do {
    point.monotonic = MonotonicNow();
    point.time = absl::FromChrono(std::chrono::system_clock::now());
  } while (MonotonicNow() - point.monotonic > kClocksAgree);
  return point;
}

absl::Status Backups::MarkPoint() {
  ASSIGN_OR_RETURN(const Lsn before, PrimaryVdl());
  Point point = PresentTime();
  point.before = before;
  ASSIGN_OR_RETURN(point.after, PrimaryVdl());
  points_.push_back(point);
  return absl::OkStatus();
}

void Backups::ForgetPointsAbove(Lsn kept) {
  std::erase_if(points_, [kept](const Point& point) { return point.after > kept; });
}

// A shard may have begun again with a snapshot, which the log of the others must pass.
absl::StatusOr<Lsn> Backups::AwaitArchived() {
  const Words shards = deployment_->ShardsOf(deployment_->primary());
  Lsn archived;
  for (int round = 0; round < (shards.size() == 1 ? 1 : 2); ++round) {
    std::vector<Lsn> presents;
    for (const std::string& shard : shards) {
      ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_->AwaitLeader(shard));
      presents.emplace_back(writer.vdl());
    }
    for (size_t i = shards.size(); i-- > 0;) {
      ASSIGN_OR_RETURN(archived, AwaitShardArchived(shards[i], presents[i]));
    }
  }
  return archived;
}

absl::StatusOr<Lsn> Backups::AwaitShardArchived(const std::string& shard, Lsn present) {
  Lsn archived;
  RETURN_IF_ERROR(deployment_->Await([&]() -> absl::Status {
    const double since_change = static_cast<double>(MonotonicNow() - changed_at_) * 1e-9;
    ASSIGN_OR_RETURN(const v1::ComputeStatus writer, deployment_->Leader(shard));
    const v1::ArchiveProgress& archive = writer.archive();
    archived = Lsn(archive.lsn());
    if (archived >= present && archive.checked_seconds() < since_change) return absl::OkStatus();
    return absl::UnavailableError(Text("the archive of ", shard, " has LSN ", archived, " of ",
                                       present, " ", archive.trouble(),
                                       archive.snapshot_trouble()));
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
  // A shard goes back to the others. The history shows whether that was too far.
  if (restored >= reported || deployment_->plan().has_shards()) return absl::OkStatus();
  return absl::InternalError(
      Text("the status reports LSN ", reported, " as archived, and a restore gives ", restored));
}

absl::StatusOr<nlohmann::json> Backups::List() {
  return deployment_->sextant().Json(WithKey({"backup", "list", "--from", kTarget}));
}

absl::Status Backups::RestorePoint(const Point& point, bool is_by_time,
                                   const nlohmann::json& list) {
  const std::string as_of = is_by_time ? UtcText(point.time, 6) : Text(point.before);
  DatabaseCopy copy{.name = "as of " + as_of};
  if (is_by_time) {
    copy.as_of_time = point.monotonic;
  } else {
    copy.as_of_lsn = point.before;
  }
  const absl::Status restored =
      Restore(WithKey({"--from", kTarget, "--as-of", as_of}), std::move(copy)).status();
  const bool has_shards = deployment_->plan().has_shards();
  const auto has_point = [&](const nlohmann::json& range) {
    const auto at = [&range](const char* name) { return range.value(name, uint64_t{0}); };
    const auto time_us = static_cast<uint64_t>(absl::ToUnixMicros(point.time));
    return has_shards ? at("first_time_us") < time_us && time_us < at("last_time_us")
                      : Lsn(at("first_lsn")) < point.before && point.after < Lsn(at("last_lsn"));
  };
  const nlohmann::json ranges = list.value(
      has_shards ? "/sharded/0/reaches"_json_pointer : "/archives/0/reaches"_json_pointer,
      nlohmann::json::array());
  const bool is_offered = std::any_of(ranges.begin(), ranges.end(), has_point);
  return is_offered || !absl::IsAborted(restored) ? restored : absl::OkStatus();
}

absl::Status Backups::RestorePoints(Prng* prng) {
  constexpr int kPointsAtOnce = 6;
  ASSIGN_OR_RETURN(const nlohmann::json list, List());
  for (int i = 0; i < kPointsAtOnce && !points_.empty(); ++i) {
    const bool is_by_time = i % 3 != 0 || deployment_->plan().has_shards();
    RETURN_IF_ERROR(RestorePoint(points_[prng->Below(points_.size())], is_by_time, list));
  }
  return absl::OkStatus();
}

absl::Status Backups::RestoreAroundSplit(const std::function<absl::Status()>& split) {
  if (!is_archiving()) return split();
  std::vector<Point> times;
  std::atomic<bool> is_done = false;
  run::Thread marker("mark-times", [&] {
    for (; !is_done; run::Pause(absl::Milliseconds(2))) times.push_back(PresentTime());
  });
  const absl::Status status = split();
  is_done = true;
  marker.join();
  RETURN_IF_ERROR(status);
  RETURN_IF_ERROR(AwaitArchived().status());
  ASSIGN_OR_RETURN(const nlohmann::json list, List());
  // The archive of the new shard comes last, and begins just before the commit.
  const absl::Time begin = absl::FromUnixMicros(
      list.at("archives").back().value("/reaches/0/first_time_us"_json_pointer, int64_t{0}));
  const auto commit = std::ranges::lower_bound(times, begin, {}, &Point::time) - times.begin();
  for (const int offset : {-50, 0, 2, 4, 8, 16, 32, 64, 256, 1 << 20}) {
    const Point& point = times.at(std::clamp<ptrdiff_t>(commit + offset, 0, std::ssize(times) - 1));
    RETURN_IF_ERROR(RestorePoint(point, /*is_by_time=*/true, list));
  }
  return absl::OkStatus();
}

}  // namespace sextant::fault
