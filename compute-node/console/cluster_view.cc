// See cluster_view.h.
#include "compute-node/console/cluster_view.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/time/clock.h"
#include "client/admin/cluster_poll.h"
#include "client/admin/compute_client.h"
#include "client/admin/database_state.h"
#include "client/admin/discovery.h"
#include "client/admin/region_json.h"
#include "client/database_list.h"
#include "common/base/node_address.h"
#include "common/base/text.h"
#include "common/fleet/placement_file.h"
#include "common/json/json_text.h"
#include "common/rpc/status_wire.h"
#include "sql/shard/shard_name.h"

namespace sextant::server {
namespace {

using ViewJson = nlohmann::ordered_json;

ViewJson SampleJson(const v1::ActivitySample& sample) {
  const auto known = [](bool is_known, double value) {
    return is_known ? ViewJson(value) : ViewJson();
  };
  const std::optional<RoleKind> role = ParseRole(sample.role());
  const bool counts_commits = !role || IsVolumeOwnerRole(role) || sample.commits() > 0;
  return {{"at_ms", sample.at_ms()},
          {"leads", !IsFollowerRole(role)},
          {"commits", counts_commits ? ViewJson(sample.commits()) : ViewJson()},
          {"reads", sample.reads()},
          {"commit_p50_ms", known(sample.has_commit_p50_ms(), sample.commit_p50_ms())},
          {"commit_p99_ms", known(sample.has_commit_p99_ms(), sample.commit_p99_ms())},
          {"lag_p50_ms", known(sample.has_lag_p50_ms(), sample.lag_p50_ms())},
          {"lag_p99_ms", known(sample.has_lag_p99_ms(), sample.lag_p99_ms())}};
}

ViewJson ContentionJson(const v1::Activity& activity) {
  ViewJson statements = ViewJson::array();
  for (const v1::ContendedStatement& statement : activity.contended()) {
    statements.push_back({{"shape", statement.shape()},
                          {"conflicts", statement.conflicts()},
                          {"lock_waits", statement.lock_waits()},
                          {"lock_wait_ms", statement.lock_wait_ms()},
                          {"last_ms", statement.last_ms()}});
  }
  ViewJson waiting = ViewJson::array();
  for (const v1::LockWait& wait : activity.lock_waits()) {
    waiting.push_back(
        {{"session", wait.session_id()},
         {"holders", std::vector<uint32_t>(wait.holders().begin(), wait.holders().end())},
         {"shape", wait.shape()},
         {"seconds", wait.seconds()}});
  }
  const v1::TransactionCounts& counts = activity.transactions();
  return {{"concurrent", counts.concurrent()}, {"replays", counts.replays()},
          {"conflicts", counts.conflicts()},   {"lock_waits", counts.lock_waits()},
          {"waiting", std::move(waiting)},     {"statements", std::move(statements)}};
}

ViewJson ActivityJson(const v1::ComputeStatus& status) {
  ViewJson samples = ViewJson::array(), statements = ViewJson::array(), events = ViewJson::array();
  for (const v1::ActivitySample& sample : status.activity().samples()) {
    samples.push_back(SampleJson(sample));
  }
  for (const v1::SlowStatement& slow : status.activity().statements()) {
    statements.push_back({{"shape", slow.shape()},
                          {"runs", slow.runs()},
                          {"total_ms", slow.total_ms()},
                          {"longest_ms", slow.longest_ms()},
                          {"fetched_pages", slow.fetched_pages()},
                          {"page_waits", slow.page_waits()},
                          {"last_ms", slow.last_ms()}});
  }
  for (const v1::ClusterEvent& event : status.activity().events()) {
    events.push_back({{"at_ms", event.at_ms()},
                      {"kind", event.kind()},
                      {"text", event.text()},
                      {"trouble", event.is_trouble()}});
  }
  return {{"node", status.node()},
          {"http", status.http()},
          {"samples", std::move(samples)},
          {"statements", std::move(statements)},
          {"contention", ContentionJson(status.activity())},
          {"events", std::move(events)}};
}

// The commits are those of the writer's last whole second.
ViewJson ShardsJson(const std::vector<ShardAnswers>& shards) {
  ViewJson list = ViewJson::array();
  for (const auto& [database, nodes] : shards) {
    const admin::DatabaseState state = admin::StateOfDatabase(nodes);
    ViewJson json = {{"database", database},
                     {"state", state.name},
                     {"writer", nullptr},
                     {"http", nullptr},
                     {"commits", nullptr}};
    if (state.writer != nullptr) {
      const v1::ComputeStatus& writer = *state.writer->status;
      json["writer"] = writer.node();
      json["http"] = writer.http();
      const auto& samples = writer.activity().samples();
      if (!samples.empty()) json["commits"] = samples.rbegin()->commits();
    }
    list.push_back(std::move(json));
  }
  return list;
}

void AddFleetJson(const std::string& placement_file, ViewJson* json) {
  absl::StatusOr<ViewJson> file = fleet::ReadPlacementFile(placement_file, absl::Now());
  const bool lacks_report = file.ok() && !(*file)["report"].is_object();
  (*json)["fleet"] = file.ok() && !lacks_report ? std::move((*file)["report"]) : ViewJson();
  (*json)["fleet_trouble"] =
      lacks_report ? "no controller is heard" : View(file.status().message());
  (*json)["overview"] = file.ok() ? std::move((*file)["overview"]) : ViewJson();
}

void AddTo(admin::RegionViews* regions, const std::vector<admin::ComputeNodeAnswer>& answers) {
  for (const admin::ComputeNodeAnswer& answer : answers) {
    if (answer.status.ok()) admin::AddToViews(answer.address, *answer.status, regions);
  }
}

}  // namespace

ClusterView::ClusterView(const ComputeFlags& flags, const NodeDirectory* nodes, NodeControl* self)
    : self_(*self),
      nodes_(*nodes),
      name_(flags.node),
      listen_(flags.common.server.listen),
      volume_(flags.volume.id),
      databases_file_(
          shard::DatabaseOfClients(flags.database) == kMainDatabase ? flags.databases_file : ""),
      has_agents_(flags.has_fleet()),
      placement_file_(flags.placement_file) {}

admin::KnownNodes ClusterView::KnownNodes() const {
  const NodeDirectory::Snapshot nodes = nodes_.Get();
  admin::KnownNodes known{.has_agents = has_agents_};
  for (const StorageNodeAddress& node : nodes->storage_nodes) {
    known.storage.push_back(
        {{.name = node.member.node, .address = node.address}, node.member.zone, {}});
  }
  known.compute.push_back({.name = name_, .address = nodes_.Self(listen_).address});
  for (const ComputeNodeAddress& node : nodes->ComputeNodesExcept(name_)) {
    known.compute.push_back({.name = node.node, .address = node.address});
  }
  return known;
}

void ClusterView::Stop() {
  {
    std::lock_guard lock(mutex_);
    is_stopped_ = true;
    viewers_.clear();
  }
  pool_.Stop();
}

void ClusterView::Look(uint64_t since_ms, std::string authorization,
                       std::function<void(std::string)> done) {
  {
    std::lock_guard lock(mutex_);
    if (is_stopped_) return;
    viewers_.push_back({since_ms, std::move(authorization), std::move(done)});
    if (std::exchange(is_asking_, true)) return;
  }
  pool_.Post([this] { Rounds(); });
}

void ClusterView::Rounds() {
  for (;;) {
    std::vector<Viewer> viewers;
    {
      std::lock_guard lock(mutex_);
      viewers.swap(viewers_);
      is_asking_ = !viewers.empty();
      if (!is_asking_) return;
    }
    // One answer for all: who has seen some of it passes over that. Each of them has shown that
    // they may see it.
    const auto first = std::ranges::min_element(viewers, {}, &Viewer::since_ms);
    const std::string json = Round(first->since_ms, first->authorization);
    for (const Viewer& viewer : viewers) viewer.done(json);
  }
}

std::string ClusterView::Round(uint64_t since_ms, const std::string& authorization) {
  const admin::KnownNodes known = KnownNodes();
  const std::vector<std::string> region_addresses = AddressesOf(nodes_.Get()->other_regions);
  auto elsewhere = std::async(std::launch::async, [&] {
    return admin::AskLeaders(region_addresses,
                             {.method = rpc::kComputeStatusMethod, .authorization = authorization},
                             &poller_);
  });
  auto shards = std::async(std::launch::async, [&] { return AskShards(authorization); });
  const auto ask_storage = [this](const std::vector<std::string>& addresses) {
    return admin::AskStorageNodesOf(volume_, addresses, rpc::kStatusTimeout, &poller_);
  };
  std::vector<admin::ComputeNodeAnswer> compute;
  const auto ask_compute = [&] {
    return compute = AskComputeNodes(known.compute, since_ms, authorization);
  };
  const admin::ClusterStatus cluster =
      admin::PollCluster(known, nodes_.Get()->holders, {ask_storage, ask_compute});
  ViewJson activity = ViewJson::array();
  for (const admin::ComputeNodeAnswer& answer : compute) {
    if (answer.status.ok()) activity.push_back(ActivityJson(*answer.status));
  }
  admin::RegionViews regions;
  if (!region_addresses.empty()) {
    AddTo(&regions, compute);
    AddTo(&regions, elsewhere.get());
  }
  ViewJson json{{"node", name_},
                {"now_ms", absl::ToUnixMillis(absl::Now())},
                {"regions", admin::RegionsJson(regions)},
                {"distances", admin::RoundTripsJson(admin::RoundTripsFrom(*compute[0].status))},
                {"cluster", admin::ClusterJson(cluster)},
                {"shards", ShardsJson(shards.get())},
                {"activity", std::move(activity)}};
  if (!placement_file_.empty()) AddFleetJson(placement_file_, &json);
  return JsonText(json);
}

std::vector<admin::ComputeNodeAnswer> ClusterView::AskComputeNodes(
    const std::vector<admin::NodeView>& nodes, uint64_t since_ms,
    const std::string& authorization) {
  rpc::ComputeQuery query{.method = rpc::kComputeStatusMethod, .authorization = authorization};
  query.request.set_activity_since_ms(since_ms);
  v1::ComputeStatus own;
  self_.FillStatus(&own, rpc::kAllPgs);
  self_.FillActivity(since_ms, own.mutable_activity());
  std::vector<admin::ComputeNodeAnswer> answers;
  answers.push_back({nodes[0].address, std::move(own)});
  std::vector<std::string> others;
  for (size_t i = 1; i < nodes.size(); ++i) others.push_back(nodes[i].address);
  std::ranges::move(admin::AskEach(others, query, &poller_), std::back_inserter(answers));
  return answers;
}

std::vector<ShardAnswers> ClusterView::AskShards(const std::string& authorization) {
  if (databases_file_.empty()) return {};
  const std::vector<client::DatabaseEntry> list =
      client::ReadShardList(databases_file_).value_or(std::vector<client::DatabaseEntry>());
  if (list.size() < 2) return {};
  rpc::ComputeQuery query{.method = rpc::kComputeStatusMethod, .authorization = authorization};
  query.request.set_activity_since_ms(absl::ToUnixMillis(absl::Now() - absl::Seconds(3)));
  std::vector<std::string> addresses;
  for (const client::DatabaseEntry& entry : list) {
    addresses.insert(addresses.end(), entry.nodes.begin(), entry.nodes.end());
  }
  const std::vector<admin::ComputeNodeAnswer> answers = admin::AskEach(addresses, query, &poller_);
  std::vector<ShardAnswers> shards;
  auto next = answers.begin();
  for (const client::DatabaseEntry& entry : list) {
    const auto first = std::exchange(next, next + std::ssize(entry.nodes));
    shards.push_back({entry.name, {first, next}});
  }
  return shards;
}

void ClusterView::Promote(std::string node, std::string authorization,
                          std::function<void(absl::StatusOr<std::string>)> done) {
  const admin::KnownNodes known = KnownNodes();
  const auto named = std::ranges::find(known.compute, node, &admin::NodeView::name);
  if (named == known.compute.end()) {
    return done(absl::NotFoundError(Text("this node knows of no compute node ", node)));
  }
  pool_.Post([address = AtNode(node, named->address), authorization = std::move(authorization),
              done = std::move(done)] {
    const auto answer =
        admin::Promote(address, /*is_forced=*/false, admin::kControlTimeout, authorization);
    if (!answer.ok()) return done(answer.status());
    done(answer->warning());
  });
}

}  // namespace sextant::server
