// See wire_control.h. The enums of the messages have the numbers of the plain ones.
#include "sql/request/wire_control.h"

#include <algorithm>
#include <cstdint>
#include <memory>

#include "common/base/database.h"
#include "common/base/text.h"
#include "sql/request/lock_call.h"
#include "sql/shard/orders.h"
#include "sql/shard/step_statement.h"

namespace sextant::sql {
namespace {

bool IsValid(const v1::ShardOrders& orders) {
  const auto is_range = [](const auto& slots) {
    return slots.first() <= slots.last() && slots.last() <= UINT16_MAX;
  };
  const auto has_key = [](const auto& table) { return table.key() <= INT16_MAX; };
  return v1::ShardOrders::Mode_IsValid(orders.mode()) &&
         orders.seed().size() == sizeof(shard::Orders::seed) &&
         std::all_of(orders.slots().begin(), orders.slots().end(), is_range) &&
         std::all_of(orders.tables().begin(), orders.tables().end(), has_key);
}

bool IsValid(const v1::ShardStep& step) {
  return v1::ShardStep::Kind_IsValid(step.kind()) &&
         step.others_size() <= static_cast<int>(shard::kMaxShards);
}

bool IsValid(const v1::LockCall& call) {
  return v1::LockCall::Function_IsValid(call.function()) &&
         call.name().size() <= LockCall::kMaxNameBytes;
}

// Null: all are well.
const char* BadField(const v1::SqlStatement& in) {
  const bool is_call = in.sql().empty() && !in.script() && !in.only_described() &&
                       !in.has_mysql() && in.has_step() != in.has_lock_call();
  if (in.has_orders() && !IsValid(in.orders())) return "orders";
  if (in.has_step() && !(is_call && IsValid(in.step()))) return "step";
  if (in.has_lock_call() && !(is_call && IsValid(in.lock_call()))) return "lock_call";
  for (const v1::LockingClause& clause : in.locking()) {
    if (!v1::LockingClause::OnConflict_IsValid(clause.on_conflict())) return "locking";
  }
  if (in.mysql().is_definition() && in.script()) return "is_definition";
  const std::string& database = in.mysql().database();
  return database.empty() || CheckDatabaseName(database).ok() ? nullptr : "database";
}

void WriteOrders(const shard::Orders& orders, v1::ShardOrders* out) {
  out->set_mode(static_cast<v1::ShardOrders::Mode>(orders.mode));
  for (const shard::SlotRange range : orders.slots) {
    v1::ShardOrders::SlotRange* const added = out->add_slots();
    added->set_first(range.first);
    added->set_last(range.last);
  }
  for (const shard::Orders::ShardedTable& table : orders.tables) {
    v1::ShardOrders::Table* const added = out->add_tables();
    added->set_name(table.name);
    added->set_key(table.key);
    added->set_is_id(table.is_id);
    added->set_collation(static_cast<uint32_t>(table.collation));
  }
  out->set_seed(orders.seed.data(), orders.seed.size());
  out->set_time(orders.time);
  out->set_last_insert_rowid(orders.last_insert_rowid);
}

shard::Orders ReadOrders(const v1::ShardOrders& in) {
  shard::Orders orders{.mode = static_cast<shard::Orders::Mode>(in.mode()),
                       .time = in.time(),
                       .last_insert_rowid = in.last_insert_rowid()};
  for (const v1::ShardOrders::SlotRange& range : in.slots()) {
    orders.slots.push_back(
        {static_cast<shard::Slot>(range.first()), static_cast<shard::Slot>(range.last())});
  }
  for (const v1::ShardOrders::Table& table : in.tables()) {
    orders.tables.push_back(
        {table.name(), static_cast<int>(table.key()), table.is_id(),
         static_cast<sql::Collation>(
             std::min(table.collation(), static_cast<uint32_t>(sql::Collation::kUca900)))});
  }
  std::copy_n(in.seed().begin(), std::min(in.seed().size(), orders.seed.size()),
              orders.seed.begin());
  return orders;
}

void WriteStep(const shard::StepCall& call, v1::ShardStep* out) {
  const shard::Step& step = call.step;
  out->set_kind(static_cast<v1::ShardStep::Kind>(step.kind));
  out->set_shard(step.shard.value());
  out->set_commit_id(step.promise.id);
  out->set_home(step.promise.home.value());
  out->set_home_volume(call.home_volume.value());
  for (const shard::ShardNumber other : step.others) out->add_others(other.value());
  out->set_hold(step.hold);
  if (step.time == absl::InfiniteDuration()) return;
  out->set_time_us(std::max<int64_t>(absl::ToInt64Microseconds(step.time), 0));
}

shard::StepCall ReadStep(const v1::ShardStep& in) {
  const auto time_us = static_cast<int64_t>(std::min<uint64_t>(in.time_us(), INT64_MAX));
  return {
      .step = {.kind = static_cast<shard::Step::Kind>(in.kind()),
               .shard = shard::ShardNumber(in.shard()),
               .promise = {in.commit_id(), shard::ShardNumber(in.home())},
               .others = {in.others().begin(), in.others().end()},
               .time = in.has_time_us() ? absl::Microseconds(time_us) : absl::InfiniteDuration(),
               .hold = in.hold()},
      .home_volume = VolumeId(in.home_volume())};
}

void WriteLockCall(const LockCall& call, v1::LockCall* out) {
  out->set_function(static_cast<v1::LockCall::Function>(call.function));
  out->set_name(call.name);
  out->set_timeout_ms(call.timeout_ms);
  out->set_client_id(call.client_id);
}

LockCall ReadLockCall(const v1::LockCall& in) {
  return {static_cast<LockCall::Function>(in.function()), in.name(), in.timeout_ms(),
          in.client_id()};
}

}  // namespace

absl::Status CheckControlFields(const v1::SqlRequest& request) {
  for (const v1::SqlStatement& statement : request.statements()) {
    if (const char* const field = BadField(statement)) {
      return absl::InvalidArgumentError(
          Text("this node does not understand the field ", field,
               " of a statement: correct it, or upgrade all compute nodes"));
    }
  }
  return absl::OkStatus();
}

void ControlToProto(const Statement& in, v1::SqlStatement* out) {
  for (const LockingClause& clause : in.kind.locking) {
    v1::LockingClause* const added = out->add_locking();
    added->set_offset(clause.offset);
    added->set_is_shared(clause.is_shared);
    added->set_on_conflict(static_cast<v1::LockingClause::OnConflict>(clause.on_conflict));
    for (const std::string& table : clause.tables) added->add_tables(table);
  }
  if (in.orders != nullptr) WriteOrders(*in.orders, out->mutable_orders());
  if (in.step != nullptr) WriteStep(*in.step, out->mutable_step());
  if (in.lock_call != nullptr) WriteLockCall(*in.lock_call, out->mutable_lock_call());
}

void ControlFromProto(const v1::SqlStatement& in, Statement* out) {
  for (const v1::LockingClause& clause : in.locking()) {
    out->kind.locking.push_back({clause.offset(),
                                 clause.is_shared(),
                                 static_cast<LockingClause::OnConflict>(clause.on_conflict()),
                                 {clause.tables().begin(), clause.tables().end()}});
  }
  if (in.for_update() && in.locking().empty()) out->kind.locking.emplace_back();
  if (in.has_orders()) out->orders = std::make_shared<shard::Orders>(ReadOrders(in.orders()));
  if (in.has_step()) out->step = std::make_shared<shard::StepCall>(ReadStep(in.step()));
  if (in.has_lock_call()) out->lock_call = std::make_shared<LockCall>(ReadLockCall(in.lock_call()));
}

void QuestionToProto(const LockQuestion& in, v1::LockQuestion* out) {
  out->set_place(in.place);
  WriteLockCall(in.call, out->mutable_call());
}

std::shared_ptr<const LockQuestion> QuestionFromProto(const v1::LockQuestion& in) {
  if (!IsValid(in.call())) return nullptr;
  return std::make_shared<LockQuestion>(LockQuestion{in.place(), ReadLockCall(in.call())});
}

}  // namespace sextant::sql
