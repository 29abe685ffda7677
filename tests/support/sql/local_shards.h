// LocalShards: the writers of a sharded database in this process, on volumes in memory. Routers
// reach them through the client library, over streams that a test can cut.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/node_finder.h"
#include "client/shards/shard_link.h"
#include "compute-node/sql/executor.h"
#include "compute-node/sql/shard/shard_engine.h"
#include "sql/request/wire.h"
#include "sql/shard/shard_map.h"
#include "sql/shard/step_statement.h"
#include "tests/support/sql/memory_volume.h"

namespace sextant::sql {

class LocalShards {
 public:
  // Sees each step before its shard does. False: the stream breaks instead.
  using Filter = std::function<bool(const shard::Step&)>;

  struct Writer {
    Writer(MemoryVolume* volume, VolumeId id, ShardEngine::Options options,
           absl::Duration idle_write_limit, const ConnectionOptions& connection)
        : engine(volume, &lock, std::move(options)),
          executor(&engine, &lock,
                   {.threads = 3,
                    .idle_write_limit = idle_write_limit,
                    .shard = &engine,
                    .connection = connection}) {
      engine.Open(id);
    }
    compute::WriteLock lock;
    ShardEngine engine;
    SqlExecutor executor;
  };

  explicit LocalShards(size_t count,
                       absl::Duration idle_write_limit = SqlOptions().idle_write_limit,
                       const ConnectionOptions& connection = {})
      : idle_write_limit_(idle_write_limit),
        connection_(connection),
        volumes_(count),
        writers_(count) {
    for (size_t shard = 0; shard < count; ++shard) Start(shard, VolumeOf(shard));
  }
  ~LocalShards() {
    for (size_t shard = 0; shard < writers_.size(); ++shard) Stop(shard);
  }

  static VolumeId VolumeOf(size_t shard) { return VolumeId(100 + shard); }
  shard::ShardMap map() const {
    std::vector<VolumeId> volumes;
    for (size_t shard = 0; shard < volumes_.size(); ++shard) volumes.push_back(VolumeOf(shard));
    return shard::EvenMap(volumes);
  }
  client::ShardDirectory& directory() { return directory_; }
  MemoryVolume& volume(size_t shard) { return volumes_[shard]; }
  std::shared_ptr<Writer> writer(size_t shard) {
    const std::lock_guard lock(mutex_);
    return writers_[shard];
  }
  void SetFilter(Filter filter) {
    const std::lock_guard lock(mutex_);
    filter_ = std::move(filter);
  }

  // A new writer takes over, and finds what is durable. It takes the volume for `id`.
  void FailOver(size_t shard, std::optional<VolumeId> id = std::nullopt) {
    Stop(shard);
    volumes_[shard].Crash();
    Start(shard, id.value_or(VolumeOf(shard)));
  }

 private:
  class Stream final : public client::SqlStream {
   public:
    Stream(LocalShards* shards, std::shared_ptr<Writer> writer, std::shared_ptr<Session> session)
        : SqlStream("local:1"),
          shards_(*shards),
          writer_(std::move(writer)),
          session_(std::move(session)) {}
    ~Stream() override {
      Cancel();
      session_->Cancel();
      session_->Close();
    }

    absl::Status CheckSize(const v1::SqlRequest&) const override { return absl::OkStatus(); }
    bool Send(const v1::SqlRequest& message) override {
      if (!writer_->executor.why_closed().ok()) return false;
      v1::SqlRequest copy = message;
      Request request = FromProto(&copy);
      if (!shards_.Passes(request)) {
        Cancel();
        return true;
      }
      session_->Execute(std::move(request), inbox_, [inbox = inbox_] { inbox->Finish(); });
      return true;
    }
    bool Receive(v1::SqlResponse* message) override {
      std::optional<Response> response = inbox_->Take();
      if (response.has_value()) ToProto(*std::move(response), message);
      return response.has_value();
    }
    const absl::Status& end() override { return end_; }
    bool is_unanswered_unbegun() override { return false; }
    void Cancel() override { inbox_->Abort(); }

   private:
    // Gives the last response only when the session takes the next request.
    class Inbox final : public ResponseSink {
     public:
      void Send(Response response, std::function<void(bool)> sent) override {
        bool is_broken = false;
        Change([&] {
          is_broken = is_broken_;
          if (!is_broken && !response.is_last) std::swap(sent, sent_);
          responses_.push_back(std::move(response));
        });
        if (sent != nullptr) sent(!is_broken);
      }
      bool is_one_shot() const override { return false; }
      void Abort() override {
        std::function<void(bool)> sent;
        Change([&] {
          is_broken_ = true;
          std::swap(sent, sent_);
        });
        if (sent != nullptr) sent(false);
      }
      void Finish() {
        Change([&] { is_finished_ = true; });
      }
      std::optional<Response> Take() {
        std::unique_lock lock(mutex_);
        changed_.wait(lock, [this] {
          return is_broken_ || (!responses_.empty() && (is_finished_ || !responses_[0].is_last));
        });
        if (is_broken_) return std::nullopt;
        Response response = std::move(responses_.front());
        responses_.pop_front();
        if (response.is_last) is_finished_ = false;
        const std::function<void(bool)> sent = std::exchange(sent_, nullptr);
        lock.unlock();
        if (sent != nullptr) sent(true);
        return response;
      }

     private:
      void Change(const std::function<void()>& change) {
        const std::lock_guard lock(mutex_);
        change();
        changed_.notify_all();
      }

      std::mutex mutex_;
      std::condition_variable changed_;
      std::deque<Response> responses_;
      std::function<void(bool)> sent_;  // of a part that has not been taken
      bool is_finished_ = false, is_broken_ = false;
    };

    LocalShards& shards_;
    const std::shared_ptr<Writer> writer_;
    const std::shared_ptr<Session> session_;
    const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
    const absl::Status end_ = absl::UnavailableError("the stream is cut");
  };

  class Finder final : public client::NodeFinder, private client::Transport {
   public:
    Finder(LocalShards* shards, size_t shard) : shards_(*shards), shard_(shard) {}

    client::Transport& transport() override { return *this; }
    absl::StatusOr<std::string> Find(client::Preference, Instant,
                                     const std::function<bool()>&) override {
      return "local:1";
    }
    void Suspect(const std::string&) override {}
    void Hint(const std::string&, const std::string&) override {}

   private:
    absl::StatusOr<std::unique_ptr<client::SqlStream>> Open(const std::string&,
                                                            absl::Duration) override {
      const std::shared_ptr<Writer> writer = shards_.writer(shard_);
      absl::StatusOr<std::shared_ptr<Session>> session = writer->executor.OpenSession();
      if (!session.ok()) return session.status();
      return std::make_unique<Stream>(&shards_, writer, *std::move(session));
    }
    void Ask(const std::vector<std::string>&,
             const std::function<bool(const client::NodeReport&)>&) override {}

    LocalShards& shards_;
    const size_t shard_;
  };

  bool Passes(const Request& request) {
    std::unique_lock lock(mutex_);
    const Filter filter = filter_;
    lock.unlock();
    for (const Statement& statement : request.statements) {
      if (statement.step != nullptr && filter && !filter(statement.step->step)) return false;
    }
    return true;
  }

  void Start(size_t shard, VolumeId id) {
    const auto writer = std::make_shared<Writer>(
        &volumes_[shard], id,
        ShardEngine::Options{.ask_home = [this](VolumeId home) { return directory_.AskHome(home); },
                             .patience = absl::Milliseconds(5)},
        idle_write_limit_, connection_);
    const std::lock_guard lock(mutex_);
    writers_[shard] = writer;
  }

  void Stop(size_t shard) {
    const std::shared_ptr<Writer> old = writer(shard);
    old->executor.CloseSessions(absl::UnavailableError("the writer has gone"));
    old->lock.Shutdown();
    old->engine.Stop();
    volumes_[shard].ExpireWaits();
    old->executor.Stop();
  }

  const absl::Duration idle_write_limit_;
  const ConnectionOptions connection_;
  std::deque<MemoryVolume> volumes_;
  std::mutex mutex_;
  std::vector<std::shared_ptr<Writer>> writers_;
  Filter filter_;
  client::ShardDirectory directory_{[this](VolumeId volume) {
    return std::make_shared<Finder>(this, volume == VolumeId() ? 0 : volume - VolumeOf(0));
  }};
};

}  // namespace sextant::sql
