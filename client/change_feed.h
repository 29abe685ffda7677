// ChangeFeed gives a ChangeTeller the commits and pages of one volume. It holds a read point just
// behind the position, so that the cluster keeps both for a slow listener. Internal to client/.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "client/change_teller.h"
#include "client/volume.h"

namespace sextant::client {

class VolumeCalls;

// The addresses of each shard's compute nodes, by the shard's name.
using ShardNodes = std::map<std::string, std::vector<std::string>>;

class ChangeFeed final : private changes::PageSource {
 public:
  ChangeFeed(const std::vector<std::string>& endpoints, const ChangeOptions& options);

  // Until the teller is done. Errors as in ChangeStream::Run.
  absl::Status Run(const VolumeFacts& facts, ChangeTeller& teller,
                   const ChangeStream::TellPast& tell_past);
  // The read point outlasts Run until then, so that another feed can take over.
  void Release() { hold_ = nullptr; }

  // These from any thread.
  absl::StatusOr<VolumeFacts> Facts();
  // Empty: the volume cannot have shards.
  absl::StatusOr<ShardNodes> ListShards();
  void Cancel();

 private:
  absl::StatusOr<changes::PageBytes> Read(Lsn read_point, PageNo page) override;
  void Prefetch(Lsn read_point, const std::vector<PageNo>& pages) override;
  absl::Status FeedLive(uint32_t page_bytes, ChangeTeller& teller);
  absl::StatusOr<std::unique_ptr<ReadPoint>> HoldCommit(uint64_t lsn);
  absl::Status Follow(ChangeTeller& teller);
  void SetTail(std::unique_ptr<LogTail> tail);

  Volume volume_;
  const std::shared_ptr<VolumeCalls> calls_;
  const std::vector<std::string> database_addresses_;
  const std::string name_;
  std::unique_ptr<ReadPoint> hold_;
  std::map<std::pair<Lsn, PageNo>, changes::PageBytes> prefetched_;
  std::mutex mutex_;  // of changes to what follows
  std::unique_ptr<LogTail> tail_;
  std::atomic<bool> is_cancelled_ = false;
};

// Makes the feeds of one stream, so that all can be cancelled. Thread-safe.
class ChangeFeeds {
 public:
  explicit ChangeFeeds(const ChangeOptions& options) : options_(options) {}

  std::shared_ptr<ChangeFeed> Open(const std::vector<std::string>& endpoints);
  void Cancel();
  bool is_cancelled() const { return is_cancelled_; }

 private:
  const ChangeOptions& options_;
  std::mutex mutex_;  // of changes to what follows
  std::vector<std::weak_ptr<ChangeFeed>> feeds_;
  std::atomic<bool> is_cancelled_ = false;
};

}  // namespace sextant::client
