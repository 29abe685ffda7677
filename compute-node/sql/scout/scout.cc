// See scout.h.
#include "compute-node/sql/scout/scout.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/watchdog.h"
#include "compute-node/sql/guards/crash_book.h"
#include "compute-node/sql/guards/sql_budget.h"
#include "compute-node/sql/scout/scout_file.h"
#include "compute-node/sql/scout/stand_ins.h"
#include "sql/changes/schema_note.h"
#include "sql/shard/guard.h"
#include "sql/sqlite/newer_functions.h"
#include "sql/sqlite/optimizer_faults.h"
#include "sql/sqlite/page_one.h"
#include "sql/sqlite/statement_chance.h"
#include "sql/sqlite/value_conversion.h"
#include "sql/text/lexer.h"

namespace sextant::sql {
namespace {

constexpr size_t kMaxIdleScouts = 8, kMaxOverrunTexts = 1024;
constexpr size_t kLongestKeptText = 512 << 10;
constexpr int kStepsPerWork = 64;
// Work limits most runs. The clock is for those with slow functions.
constexpr absl::Duration kLeastScoutTime = absl::Milliseconds(250);
constexpr absl::Duration kTimePerWork = absl::Microseconds(2);

// Without a cache, each descent shows the parent again. Without a journal, a rollback discards all
// changed pages. With a writable schema, a missing entry of an index is no error.
constexpr char kScoutSettings[] =
    "PRAGMA journal_mode=OFF; PRAGMA temp_store=MEMORY; PRAGMA cache_size=0;"
    "PRAGMA cache_spill=OFF; PRAGMA secure_delete=OFF; PRAGMA writable_schema=ON;"
    "PRAGMA ignore_check_constraints=ON";

// Statements have the first claim on the node's memory.
bool HasRoomToScout() { return HeapBudget().HasRoom(HeapBudget().limit() / 4); }

// The rows of stand-ins would violate constraints.
std::string IgnoringConflicts(std::string_view sql) {
  Lexer lexer(sql);
  for (Token token = lexer.Next(); token.kind != Token::kEnd; token = lexer.Next()) {
    if (!token.IsAnyOf({"INSERT", "UPDATE"})) continue;
    const std::string_view head = sql.substr(0, sql.size() - lexer.rest().size());
    if (lexer.Take("OR") && lexer.Next().Is("REPLACE")) break;
    return Text(head, " OR IGNORE ", lexer.rest());
  }
  return std::string(sql);
}

// These replace the functions that act on a session. Random keys would lead to other pages than
// those of the real run, so they are constant.
void DefineInertFunctions(sqlite3* db) {
  const auto first = [](sqlite3_context* context, int count, sqlite3_value** values) {
    count > 0 ? sqlite3_result_value(context, values[0]) : sqlite3_result_int(context, 0);
  };
  const auto zeros = [](sqlite3_context* context, int, sqlite3_value** values) {
    sqlite3_result_zeroblob64(context, std::max(sqlite3_value_int(values[0]), 1));
  };
  const std::pair<const char*, int> inert[] = {{"mysql_given_id", 1},
                                               {"mysql_key", 2},
                                               {"mysql_last_insert_id", 1},
                                               {"mysql_fail", 1},
                                               {"random", 0}};
  for (const auto& [name, count] : inert)
    sqlite3_create_function(db, name, count, SQLITE_UTF8, nullptr, first, nullptr, nullptr);
  sqlite3_create_function(db, "randomblob", 1, SQLITE_UTF8, nullptr, zeros, nullptr, nullptr);
  // The real one takes memory that the cap does not see.
  sqlite3_create_function(
      db, "mysql_group_concat", -1, SQLITE_UTF8, nullptr, nullptr, [](auto...) {},
      sqlite3_result_null);
}

// In the simulator, other statements run on this thread while the read waits.
changes::PageBytes ReadUncapped(const ScoutOrder& order, PageNo page, bool may_wait) {
  const MemoryCap none(nullptr);
  return order.read(page, may_wait);
}

}  // namespace

class Scout final : private ScoutFile {
 public:
  // Without a report, the scout may lack settings or a part of the schema, and is of no further
  // use.
  std::optional<ScoutReport> Run(const ScoutOrder& order);
  bool has_overrun() const { return has_overrun_; }

 private:
  bool Execute(const char* sql) {
    return sqlite3_exec(db_.get(), sql, nullptr, nullptr, nullptr) == SQLITE_OK;
  }
  bool Open();
  bool Begin();
  void Compile(const ScoutedStatement& statement);
  void Step();
  int64_t MaxWork() const { return order_->max_work + kWorkPerWait * std::ssize(report_.pages); }
  Instant Deadline() const { return began_ + kLeastScoutTime + kTimePerWork * MaxWork(); }
  bool MayWork();
  bool Read(char* to, int bytes, int64_t offset) override;
  int64_t Size() const override {
    return static_cast<int64_t>(DatabasePages(page_one_) * page_one_.size());
  }

  shard::Guard guard_;  // It only defines the functions of a router's statements.
  std::string page_one_;
  uint32_t runs_ = 0;
  Lsn statistics_;
  const ScoutOrder* order_ = nullptr;
  std::optional<StandIns> stand_ins_;  // It exists only in Step, so the schema is always real.
  ScoutReport report_;
  Instant began_;
  bool lacks_schema_ = false, has_overrun_ = false;
  SqliteDatabase db_;
  std::string compiled_sql_;
  SqliteStatement compiled_;
};

bool Scout::Open() {
  db_ = Connect();
  if (db_ == nullptr) return false;
  const char* modules[] = {"json_each", "json_tree", nullptr};
  sqlite3_drop_modules(db_.get(), modules);
  sqlite3_db_config(db_.get(), SQLITE_DBCONFIG_ENABLE_LOAD_EXTENSION, 0, nullptr);
  sqlite3_limit(db_.get(), SQLITE_LIMIT_WORKER_THREADS, 0);
  sqlite3_limit(db_.get(), SQLITE_LIMIT_LIKE_PATTERN_LENGTH, 1024);
  DefineNewerFunctions(db_.get());
  DefineInertFunctions(db_.get());
  guard_.Install(db_.get());
  const auto stops = [](void* self) { return static_cast<Scout*>(self)->MayWork() ? 0 : 1; };
  sqlite3_progress_handler(db_.get(), kStepsPerWork, stops, this);
  return Execute(Text("PRAGMA page_size=", page_one_.size(), ";", kScoutSettings).c_str());
}

bool Scout::Begin() {
  const changes::PageBytes page_one = ReadUncapped(*order_, kPageOne, /*may_wait=*/true);
  if (page_one == nullptr) return false;
  // The statement would otherwise load the new schema in Step.
  if (compiled_ != nullptr &&
      changes::SchemaVersionOf(page_one_) != changes::SchemaVersionOf(*page_one))
    compiled_ = nullptr;
  // With other statistics, the scout would take another way than the statement.
  if (statistics_ < order_->statement.statistics) {
    statistics_ = order_->statement.statistics;
    compiled_ = nullptr;
    db_ = nullptr;
  }
  page_one_ = *page_one;
  HideFreePages(page_one_.data());  // SQLite would otherwise allocate pages from a made-up list.
  PatchChangeCounter(page_one_.data(), 0, page_one_.size(), ++runs_);
  const MemoryCap cap([](int64_t /*bytes*/) { return HasRoomToScout(); });
  if (db_ == nullptr && !Open()) return false;
  sqlite3_db_config(db_.get(), SQLITE_DBCONFIG_ENABLE_FKEY,
                    order_->statement.checks_foreign_keys ? 1 : 0, nullptr);
  if (!Execute("BEGIN; SELECT 1 FROM sqlite_schema LIMIT 0")) return false;
  Compile(order_->statement);
  return !lacks_schema_ && sqlite3_get_autocommit(db_.get()) == 0;
}

void Scout::Compile(const ScoutedStatement& statement) {
  if (compiled_ != nullptr && compiled_sql_ == statement.sql) return;
  compiled_sql_ = statement.sql;
  sqlite3_test_control(SQLITE_TESTCTRL_OPTIMIZATIONS, db_.get(),
                       FaultyOptimizationsFor(statement.sql));
  sqlite3_stmt* stmt = nullptr;
  sqlite3_prepare_v2(db_.get(), IgnoringConflicts(statement.sql).c_str(), -1, &stmt, nullptr);
  compiled_.reset(stmt);
}

void Scout::Step() {
  sqlite3_stmt* const stmt = compiled_.get();
  int slot = 0;
  for (const Value& value : order_->statement.parameters)
    BindValue(stmt, ++slot, value, SQLITE_STATIC);
  // OR IGNORE does not cover the UPDATE of an upsert, which would fail on NOT NULL.
  const bool may_upsert = order_->statement.verb == Verb::kInsert;
  stand_ins_.emplace(page_one_, may_upsert ? StandIns::kZeros : StandIns::kNulls);
  began_ = run::Now();
  const int longest =
      sqlite3_limit(db_.get(), SQLITE_LIMIT_LENGTH, order_->statement.max_value_bytes);
  const MemoryCap cap([this](int64_t bytes) {
    return bytes <= order_->max_memory_bytes && HasRoomToScout() && MayWork();
  });
  while (sqlite3_step(stmt) == SQLITE_ROW) continue;
  report_.is_complete = sqlite3_reset(stmt) == SQLITE_OK;
  has_overrun_ = run::Now() > Deadline() + kLeastScoutTime;
  sqlite3_limit(db_.get(), SQLITE_LIMIT_LENGTH, longest);
  sqlite3_clear_bindings(stmt);
  stand_ins_.reset();
}

std::optional<ScoutReport> Scout::Run(const ScoutOrder& order) {
  const RunningSql running(order.statement.sql);
  const RepeatableRun::Scope unrecorded(nullptr);
  const run::Watched long_work(run::Task::kLongWork);
  // The statement's own MemoryWatch must not see what the scout takes.
  const MemoryCap cap([](int64_t /*bytes*/) { return true; });
  order_ = &order;
  has_overrun_ = false;
  if (!Begin()) return std::nullopt;
  if (compiled_ != nullptr) Step();
  if (sqlite3_get_autocommit(db_.get()) == 0 && !Execute("ROLLBACK")) return std::nullopt;
  if (compiled_sql_.size() > kLongestKeptText) {
    compiled_ = nullptr;
    compiled_sql_ = std::string();
  }
  return std::exchange(report_, {});
}

bool Scout::MayWork() {
  return !stand_ins_ ||
         (++report_.work < MaxWork() && run::Now() < Deadline() && !order_->is_cancelled());
}

bool Scout::Read(char* to, int bytes, int64_t offset) {
  const PageNo page(offset / page_one_.size());
  const auto show = [&](const std::string& image) {
    return std::cmp_equal(image.copy(to, bytes, offset % page_one_.size()), bytes);
  };
  if (page == kPageOne) return show(page_one_);
  if (!MayWork()) return false;
  const changes::PageBytes real = ReadUncapped(*order_, page, /*may_wait=*/!stand_ins_);
  if (!stand_ins_) {
    lacks_schema_ |= real == nullptr;  // SQLite would do without the statistics.
    return real != nullptr && show(*real);
  }
  if (real != nullptr) {
    stand_ins_->Note(page, real);
    return show(*real);
  }
  if (report_.pages.size() >= order_->max_pages) return false;
  if (order_->is_new(page)) report_.pages.push_back(page);
  return show(stand_ins_->Make(page));
}

ScoutPool::ScoutPool() = default;
ScoutPool::~ScoutPool() = default;

ScoutReport ScoutPool::Run(const ScoutOrder& order) {
  const size_t text = std::hash<std::string>()(order.statement.sql);
  std::unique_lock lock(mutex_);
  if (!HasRoomToScout()) {
    idle_.clear();
    return {};
  }
  if (overrun_.contains(text) || CrashBook::TimesOf(order.statement.sql) > 0) return {};
  if (idle_.empty()) idle_.push_back(std::make_unique<Scout>());
  std::unique_ptr<Scout> scout = std::move(idle_.back());
  idle_.pop_back();
  lock.unlock();
  std::optional<ScoutReport> report = scout->Run(order);
  if (!report.has_value()) return {};
  lock.lock();
  if (overrun_.size() == kMaxOverrunTexts) overrun_.clear();
  if (scout->has_overrun()) overrun_.insert(text);
  if (idle_.size() < kMaxIdleScouts) idle_.push_back(std::move(scout));
  return *std::move(report);
}

}  // namespace sextant::sql
