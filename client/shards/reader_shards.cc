// See reader_shards.h.
#include "client/shards/reader_shards.h"

#include <string>
#include <utility>
#include <vector>

#include "client/links/shared_links.h"
#include "client/node_book.h"
#include "client/node_finder.h"
#include "client/retry.h"
#include "client/shards/cluster_shards.h"
#include "client/shards/listed_directory.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/run/clock.h"

namespace sextant::client {
namespace {

// Chooses the first reader of the target's kind that answers. It asks for each new connection,
// because a node that was a reader may be the writer by now.
class ReaderFinder final : public NodeFinder, private Transport {
 public:
  ReaderFinder(ListedDirectory::ReadList read_list, auth::Target target)
      : read_list_(std::move(read_list)), target_(target) {}

  Transport& transport() override { return *this; }
  absl::StatusOr<std::string> Find(Preference /*preference*/, Instant deadline,
                                   const std::function<bool()>& is_cancelled) override {
    for (RetryDelays delays(run::Random64());;) {
      ASSIGN_OR_RETURN(const std::vector<std::string> nodes, read_list_());
      NodeBook book(nodes);
      std::vector<std::string> choices;
      Ask(nodes, [&](const NodeReport& report) {
        book.Heard(report);
        choices = book.Choices(Preference::kReader, target_);
        return !choices.empty() && book.IsFit(choices.front());
      });
      if (!choices.empty()) return choices.front();
      const absl::Duration pause = delays.Next();
      if (run::Now() + pause >= deadline || is_cancelled()) break;
      run::Pause(pause);
    }
    return absl::UnavailableError(Text("no compute node is ", auth::NodeOfTarget(target_),
                                       ", which the login's target requires"));
  }
  void Suspect(const std::string& /*address*/) override {}
  void Hint(const std::string& /*node*/, const std::string& /*address*/) override {}

 private:
  // OpenAtWriter leads here too, so a link does not insist on a writer.
  absl::StatusOr<std::unique_ptr<SqlStream>> Open(const std::string& address,
                                                  absl::Duration patience) override {
    return SharedNetwork().Open(address, patience);
  }
  void Ask(const std::vector<std::string>& addresses,
           const std::function<bool(const NodeReport&)>& hear) override {
    SharedNetwork().Ask(addresses, hear);
  }

  const ListedDirectory::ReadList read_list_;
  const auth::Target target_;
};

ShardDirectory::MakeFinder ReaderFinders(const ShardDirectory::FindNodes& find,
                                         auth::Target target) {
  return [find, target](VolumeId volume) -> absl::StatusOr<std::shared_ptr<NodeFinder>> {
    return std::make_shared<ReaderFinder>([find, volume] { return find(volume); }, target);
  };
}

// A writer refuses requests on behalf of such a user. The router asks for LSNs in its own name.
sql::ClientIdentity WithoutUser(sql::ClientIdentity client) {
  client.user.clear();
  return client;
}

// Such a login cannot write, so each of its transactions is a cut.
class ReaderShards final : public shard::Shards {
 public:
  ReaderShards(ShardDirectory* writers, ShardDirectory* readers, const sql::ClientIdentity& client)
      : writers_(writers, WithoutUser(client)), readers_(readers, client) {}

  void BeginRequest(const sql::Request& request) override {
    writers_.BeginRequest(request);
    readers_.BeginRequest(request);
  }
  void NoteClient(bool is_idle) override { readers_.NoteClient(is_idle); }
  void NoteProgress() override { readers_.NoteProgress(); }
  void UseMap(const shard::ShardMap& map) override {
    writers_.UseMap(map);
    readers_.UseMap(map);
  }

  std::vector<shard::Reply> Run(shard::Scope scope, std::vector<shard::Call> calls) override {
    const bool is_alone = scope == shard::Scope::kAlone;
    const absl::Status chosen = is_alone ? ChoosePoints(calls) : ChooseCut();
    if (chosen.ok()) return readers_.Run(is_alone ? scope : shard::Scope::kCut, std::move(calls));
    const sql::Error error = sql::ErrorFromStatus(chosen, !absl::IsCancelled(chosen));
    return std::vector<shard::Reply>(calls.size(),
                                     {.error = error, .is_transaction_lost = !is_alone});
  }
  bool SendAhead(shard::Call /*call*/) override { return false; }
  bool AwaitAhead(absl::Duration /*patience*/) override { return false; }
  shard::Reply ReceiveAhead() override { return {}; }

  void EndCut() override { Rollback(); }
  std::optional<sql::Error> Commit() override {
    Rollback();
    return std::nullopt;
  }
  void Rollback() override {
    readers_.Rollback();
    has_cut_ = false;
  }

  void UseSettings(std::vector<sql::Statement> settings) override {
    readers_.UseSettings(std::move(settings));
  }
  shard::Reply RunLockCall(sql::Statement /*call*/) override {
    return {.error = sql::ErrorFromStatus(
                absl::PermissionDeniedError(
                    "named locks are kept by a writer, which this login's target excludes"),
                /*is_retriable=*/false)};
  }
  void Interrupt(const absl::Status& why) override {
    writers_.Interrupt(why);
    readers_.Interrupt(why);
  }

 private:
  absl::Status ChoosePoints(const std::vector<shard::Call>& calls) {
    for (const shard::Call& call : calls) {
      ASSIGN_OR_RETURN(const Lsn point, writers_.AskReadPoint(call.shard));
      readers_.ReadAt(call.shard, point);
    }
    return absl::OkStatus();
  }

  absl::Status ChooseCut() {
    if (has_cut_) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<Lsn> cut, writers_.TakeCut());
    absl::Status begun = readers_.BeginCutAt(cut);
    writers_.EndCut();
    has_cut_ = begun.ok();
    return begun;
  }

  ClusterShards writers_, readers_;
  bool has_cut_ = false;
};

}  // namespace

ShardsByTarget::ShardsByTarget(const ShardDirectory::FindNodes& find_nodes,
                               const std::function<void()>& before_connect)
    : writers_(ShardDirectory::OverNetwork(find_nodes), before_connect),
      replicas_(ReaderFinders(find_nodes, auth::Target::kReplica), before_connect),
      read_only_(ReaderFinders(find_nodes, auth::Target::kReadOnly), before_connect) {}

std::unique_ptr<shard::Shards> ShardsByTarget::Open(const sql::ClientIdentity& client,
                                                    auth::Target target) {
  if (!auth::OnlyReads(target)) return std::make_unique<ClusterShards>(&writers_, client);
  return std::make_unique<ReaderShards>(
      &writers_, target == auth::Target::kReplica ? &replicas_ : &read_only_, client);
}

}  // namespace sextant::client
