// EtcdClient: reads, writes and watches a few keys of an etcd, by its gRPC API.
//
// Thread-safety: all methods from any thread; one Watch at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/routes/etcd_options.h"

namespace grpc {
class Channel;
class ClientContext;
class Status;
}  // namespace grpc

namespace sextant::edge {

class EtcdClient {
 public:
  // A request that a member does not answer goes to the next one. If CheckEtcdOptions refuses the
  // options, every request fails with its error.
  explicit EtcdClient(EtcdOptions options);
  explicit EtcdClient(std::initializer_list<std::string> members)
      : EtcdClient(EtcdOptions{.members = members}) {}
  ~EtcdClient();

  struct Snapshot {
    std::vector<std::pair<std::string, std::string>> entries;  // keys and values
    int64_t revision = 0;
  };
  // All keys that begin so, as of one revision. UNAVAILABLE: no answer.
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
  // Call Read first: it logs in, and finds a member that answers.
  // Tells of the changes from `revision` on, and how far that goes, until it breaks off or is
  // cancelled. The first call comes once the watch stands. OUT_OF_RANGE: so old changes are not
  // kept, or the revision is another history's: read the whole.
  absl::Status Watch(std::string_view prefix, int64_t revision,
                     const std::function<void(const std::vector<Change>&, int64_t)>& heard);
  // Ends the watch under way, and all later ones at once; from any thread.
  void CancelWatch();

 private:
  using Channel = std::shared_ptr<grpc::Channel>;
  using Call = std::function<grpc::Status(const Channel&, grpc::ClientContext*)>;

  // OUT_OF_RANGE: the revision of the first page was compacted before the last one was read.
  absl::StatusOr<Snapshot> ReadPages(std::string_view prefix);
  // Tries each member in turn, so `call` may take effect more than once.
  absl::Status Ask(const Call& call);
  // Logs in first where that is needed, and again if the token has expired.
  absl::Status AskMember(size_t member, const Call& call);
  absl::Status Send(size_t member, const Call& call, const std::string& token);
  absl::Status LogIn(size_t member);
  std::string token();
  // Has the member after this one asked from now on.
  void PassOver(size_t member);

  const EtcdOptions options_;
  const absl::Status usable_;
  std::vector<Channel> channels_;  // of the members
  std::atomic<size_t> current_{0};
  std::mutex mutex_;  // of what follows
  grpc::ClientContext* watch_ = nullptr;
  bool is_cancelled_ = false;
  std::string token_;  // of the last login
};

}  // namespace sextant::edge
