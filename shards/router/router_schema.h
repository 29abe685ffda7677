// RouterSchema: one version of a database's schema, and all that the router derives from it.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "frontend/dialect/database_translator.h"
#include "shards/router/gather.h"
#include "shards/router/model.h"
#include "shards/router/plan.h"
#include "shards/router/pool.h"
#include "shards/router/schema.h"
#include "sql/session/text_cache.h"

namespace sextant::shard {

class RouterSchema {
 public:
  // Runs queries on one shard, in one snapshot.
  using Ask =
      std::function<absl::StatusOr<std::vector<sql::StatementResult>>(std::vector<sql::Statement>)>;
  static absl::StatusOr<std::shared_ptr<RouterSchema>> Load(const Ask& ask);

  const Schema& schema() const { return schema_; }
  const ShardMap& map() const { return schema_.map; }

  // As MakePlan. The plan is valid as long as the catalog. A new text is classified if need be.
  absl::StatusOr<std::shared_ptr<const Plan>> PlanFor(const std::string& sql,
                                                      const sql::StatementKind& kind = {});
  absl::StatusOr<mysql::Translation> Translate(const sql::MysqlMode& mode);
  // Puts that statement's error into MySQL's words, where it has them.
  void ExplainFailure(const sql::MysqlMode& mode, sql::Error* error);
  // As PlanFor and Translate if that is known already, or else null.
  std::shared_ptr<const Plan> FindPlan(const std::string& sql) const { return plans_.Find(sql); }
  mysql::Translation FindTranslation(const sql::MysqlMode& mode) const {
    return translations_.Find(mode);
  }
  absl::StatusOr<Pool<Gatherer>::Lease> TakeGatherer() { return gatherers_.Take(); }
  absl::StatusOr<Pool<Model>::Lease> TakeModel() { return models_.Take(); }
  absl::Status CheckRules();

 private:
  struct Translating {
    std::unique_ptr<LocalDb> plain;
    mysql::DatabaseTranslator translator{plain->db()};
  };

  RouterSchema();
  mysql::DatabaseTranslator::State TranslatorState() const;

  Schema schema_;
  mysql::DatabaseTranslator::Identities identities_;
  Pool<LocalDb> plain_;
  Pool<LocalDb> calculators_{LocalDb::Open};  // without tables
  Pool<Model> models_;
  Pool<Gatherer> gatherers_;
  Pool<Translating> translators_;
  sql::TextCache<Plan> plans_;
  mysql::TranslationCache translations_;
};

// What the sessions of one database share.
class SharedCatalog {
 public:
  // Null before the first is published.
  std::shared_ptr<RouterSchema> newest() const;
  void Publish(std::shared_ptr<RouterSchema> catalog);
  // Counts up, to spread what any shard can do.
  uint32_t NextTurn() { return turn_.fetch_add(1, std::memory_order_relaxed); }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<RouterSchema> newest_;
  std::atomic<uint32_t> turn_ = 0;
};

}  // namespace sextant::shard
