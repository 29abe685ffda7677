// See statements.h.
#include "fault/load/statements.h"

#include <charconv>

#include "fault/load/load.h"
#include "fault/load/sql_caller.h"

namespace sextant::fault {
namespace {

// More than a page holds: a row that goes gives pages back, and the next one takes them.
constexpr char kPayload[] = "printf('%06000d', ";

constexpr char kAppend[] =
    "INSERT INTO lists VALUES(?1, ?2 || ',') ON CONFLICT(k) DO UPDATE SET v = v || excluded.v";
constexpr char kReplace[] =
    "REPLACE INTO lists SELECT ?1, ifnull((SELECT v FROM lists WHERE k = ?1), '') || ?2 || ','";

constexpr char kMove[] = "UPDATE bank SET balance = balance + ?2 WHERE id = ?1";
// Both add all cheques to an account. Shards refuse an UPDATE that reads other keys.
constexpr char kCash[] =
    "UPDATE bank SET balance = balance + (SELECT ifnull(sum(balance), 0) FROM bank WHERE id >= ?2) "
    "WHERE id = ?1";
constexpr char kCashAcrossShards[] =
    "INSERT INTO bank SELECT ?1, ifnull(sum(balance), 0) FROM bank WHERE id >= ?2 ON CONFLICT(id) "
    "DO UPDATE SET balance = balance + excluded.balance";

v1::SqlStatement Sql(const std::string& sql, const std::vector<int64_t>& parameters = {}) {
  return SqlCaller::Statement(sql, parameters);
}

// Key and value of all registers of which `where` is true; those that are torn read kTorn.
std::string SelectRegisters(const std::string& where) {
  const std::string torn = std::to_string(kTorn);
  return "SELECT k, CASE WHEN p.v IS " + std::string(kPayload) + "r.v) THEN r.v ELSE " + torn +
         " END FROM registers r LEFT JOIN payloads p USING(k) WHERE " + where +
         " UNION ALL SELECT k, " + torn + " FROM payloads WHERE " + where +
         " AND k NOT IN (SELECT k FROM registers)";
}

}  // namespace

Statements MakeTables(bool has_shards) {
  Statements statements;
  for (const char* sql :
       {"CREATE TABLE IF NOT EXISTS lists(k INTEGER PRIMARY KEY, v TEXT)",
        "CREATE TABLE IF NOT EXISTS registers(k INTEGER PRIMARY KEY, v INTEGER)",
        "CREATE TABLE IF NOT EXISTS payloads(k INTEGER PRIMARY KEY, v TEXT)",
        "CREATE TABLE IF NOT EXISTS bank(id INTEGER PRIMARY KEY, balance INTEGER)"}) {
    statements.push_back(Sql(sql));
  }
  if (has_shards) {
    statements.push_back(Sql("PRAGMA shard_key('lists.k, registers.k, payloads.k, bank.id')"));
  }
  for (int64_t account = 0; account < kAccounts; ++account) {
    statements.push_back(
        Sql("INSERT OR IGNORE INTO bank VALUES(?1, ?2)", {account, kBankTotal / kAccounts}));
  }
  return statements;
}

Statements ReadAllOf(int64_t first, int64_t end) {
  return {Sql("SELECT k, v FROM lists WHERE k >= ?1 AND k < ?2 ORDER BY k", {first, end}),
          Sql(SelectRegisters("k >= ?1 AND k < ?2") + " ORDER BY k", {first, end}),
          ReadTotal().front()};
}

void ListPlan::Read(int64_t key) {
  ops.push_back(ListOp::Read(key, {}));
  answers.push_back(statements.size());
  statements.push_back(Sql("SELECT v FROM lists WHERE k = ?1", {key}));
}

void ListPlan::Append(int64_t key, int64_t value, Prng* prng) {
  const bool is_nested = prng->OneIn(3), is_undone = is_nested && prng->OneIn(2);
  writes = true;
  changes |= !is_undone;
  if (is_nested) statements.push_back(Sql("SAVEPOINT inner"));
  ops.push_back(is_undone ? ListOp::Undone(key, value) : ListOp::Append(key, value));
  answers.push_back(statements.size());
  statements.push_back(Sql(prng->OneIn(4) ? kReplace : kAppend, {key, value}));
  if (is_undone) statements.push_back(Sql("ROLLBACK TO inner"));
  if (is_nested) statements.push_back(Sql("RELEASE inner"));
}

std::vector<int64_t> ParseList(const std::string& text) {
  std::vector<int64_t> list;
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at < end) {
    int64_t value = 0;
    const auto [next, error] = std::from_chars(at, end, value);
    if (error != std::errc() || next == end || *next != ',') {
      list.push_back(-1);  // no client appended that: the judge will say so
      return list;
    }
    list.push_back(value);
    at = next + 1;
  }
  return list;
}

Statements ReadRegister(int64_t key) { return {Sql(SelectRegisters("k = ?1"), {key})}; }

Statements WriteRegister(int64_t key, int64_t value) {
  if (value == kUnwritten) {
    return {Sql("DELETE FROM payloads WHERE k = ?1", {key}),
            Sql("DELETE FROM registers WHERE k = ?1", {key})};
  }
  const std::string upsert = " ON CONFLICT(k) DO UPDATE SET v = excluded.v";
  return {Sql("INSERT INTO registers VALUES(?1, ?2)" + upsert, {key, value}),
          Sql("INSERT INTO payloads VALUES(?1, " + std::string(kPayload) + "?2))" + upsert,
              {key, value})};
}

v1::SqlStatement TryToWrite() { return Sql("UPDATE bank SET balance = balance WHERE FALSE"); }

Statements WriteCheque(int64_t from, int64_t amount, Prng* prng) {
  const char* const insert = prng->OneIn(2) ? "REPLACE INTO bank(balance) VALUES(?1)"
                                            : "INSERT INTO bank(balance) SELECT ?1";
  return {Sql(insert, {amount}), Sql(kMove, {from, -amount})};
}

Statements Transfer(int64_t from, int64_t to, int64_t amount, bool has_shards, Prng* prng) {
  switch (prng->Below(4)) {
    case 0:
    case 1:
      return {Sql(kMove, {from, -amount}), Sql(kMove, {to, amount})};
    case 2:
      return {Sql(has_shards ? kCashAcrossShards : kCash, {to, kAccounts}),
              Sql("DELETE FROM bank WHERE id >= ?1", {kAccounts})};
    default:
      break;
  }
  // The account moves to a number below 0 and back: in between it is there twice.
  return {
      Sql("INSERT INTO bank SELECT -1 - id, balance - ?2 FROM bank WHERE id = ?1", {from, amount}),
      Sql("DELETE FROM bank WHERE id = ?1", {from}),
      Sql("INSERT INTO bank SELECT -1 - id, balance FROM bank WHERE id = -1 - ?1", {from}),
      Sql("DELETE FROM bank WHERE id = -1 - ?1", {from}), Sql(kMove, {to, amount})};
}

Statements ReadTotal() { return {Sql("SELECT sum(balance) FROM bank")}; }

}  // namespace sextant::fault
