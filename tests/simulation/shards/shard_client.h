// ShardClient: one session of the product's router, and an application that sends it random
// transactions. It runs on a thread of the router's process.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/shards/cluster_shards.h"
#include "shards/router/router_session.h"
#include "tests/simulation/shards/shard_checker.h"

namespace sextant::simulation {

struct ShardWorld;

class ShardClient {
 public:
  ShardClient(ShardWorld* world, shard::ShardRouter* router, client::ShardDirectory* directory,
              std::string node);

  // These return whether they have committed.
  bool CreateTables();
  bool RunRandomTransaction();
  bool ReadAll();

 private:
  // One statement.
  struct Op {
    enum Kind { kRead, kAppend, kNote } kind = kRead;
    std::vector<int64_t> keys;  // different ones. A read without any scans all lists.
    bool follows_loss = false;  // of the connection to the last statement's shard
  };

  Op DrawOp(Op::Kind kind, size_t keys);
  std::vector<Op> DrawOps(bool writes);
  std::vector<Op> DrawOpsAroundLoss();
  // Between two statements of a transaction.
  void Hesitate(const Op& next);
  // An empty `begin` runs the one statement by itself.
  bool RunTransaction(const std::string& begin, const std::vector<Op>& ops);
  std::optional<sql::Error> RunOp(const Op& op, ShardTransaction* transaction);
  sql::Response Execute(sql::Statement statement);

  ShardWorld& world_;
  Sim& sim_;
  const std::string node_;
  const int number_;
  client::ClusterShards shards_;
  shard::RouterSession session_;
  std::vector<int64_t> just_written_;  // keys
};

}  // namespace sextant::simulation
