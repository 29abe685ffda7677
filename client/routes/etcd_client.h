// EtcdClient: reads, writes and watches a few keys of an etcd, by its gRPC API.
//
// Thread-safety: all methods from any thread; one Watch at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace grpc {
class Channel;
class ClientContext;
class Status;
}  // namespace grpc

namespace sextant::edge {

class EtcdClient {
 public:
  // HOST:PORT of its members: another is asked once one has failed. With "https://" before it a
  // member is reached by TLS, with the certificates of this process.
  explicit EtcdClient(const std::vector<std::string>& members);
  ~EtcdClient();

  struct Snapshot {
    std::vector<std::pair<std::string, std::string>> entries;  // keys and values
    int64_t revision = 0;
  };
  // All keys that begin so. UNAVAILABLE: no answer.
  absl::StatusOr<Snapshot> Read(std::string_view prefix);
  absl::Status Put(const std::string& key, const std::string& value);
  // False: there was none.
  absl::StatusOr<bool> Remove(const std::string& key);
  // Keeps no changes from before `revision`, for anybody.
  absl::Status Compact(int64_t revision);

  struct Change {
    std::string key;
    std::optional<std::string> value;  // nullopt: it was removed
  };
  // Tells of what has changed after `revision`, and how far that goes, until it breaks off or is
  // cancelled. The first call comes once the watch stands. OUT_OF_RANGE: so old changes are not
  // kept, or the revision is another history's: read the whole.
  absl::Status Watch(std::string_view prefix, int64_t revision,
                     const std::function<void(const std::vector<Change>&, int64_t)>& heard);
  // Ends the watch under way, and all later ones at once; from any thread.
  void CancelWatch();

  const std::string& member() const { return members_[current_]; }

 private:
  using Channel = std::shared_ptr<grpc::Channel>;
  using Call = std::function<grpc::Status(const Channel&, grpc::ClientContext*)>;

  absl::Status Ask(const Call& call);
  // Has the next member asked from now on.
  absl::Status Failed(const absl::Status& why);

  const std::vector<std::string> members_;
  std::vector<Channel> channels_;  // of members_
  std::atomic<size_t> current_{0};
  std::mutex mutex_;  // of what follows
  grpc::ClientContext* watch_ = nullptr;
  bool is_cancelled_ = false;
};

}  // namespace sextant::edge
