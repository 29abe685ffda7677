// The SQL of a Load: its tables, and each operation on them in several ways that come to the same.
//
// Savepoints that are kept and others that are rolled back, rows that are changed, replaced, or
// deleted and made again, values of several pages that come and go with their rows: the judges know
// nothing of it, and what clients read must be as if there were one way only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/prng.h"
#include "fault/history/history.h"
#include "sextant/v1/sql.pb.h"

namespace sextant::fault {

using Statements = std::vector<v1::SqlStatement>;

// The statements use these words for nothing else, because fault/run/own_tables.h replaces them.
inline constexpr const char* kLoadTables[] = {"lists", "registers", "payloads", "bank"};

// Makes the tables and the bank, if they are not there.
Statements MakeTables(bool has_shards = false);
// The lists from `first` up to `end`, the registers, and the bank's total.
Statements ReadAllOf(int64_t first, int64_t end);

// A transaction over lists.
struct ListPlan {
  std::vector<ListOp> ops;
  std::vector<size_t> answers;  // by step: which of the statements answers it
  Statements statements;
  bool writes = false;
  bool changes = false;  // not all that it writes is undone

  void Read(int64_t key);
  // Or an append that is rolled back.
  void Append(int64_t key, int64_t value, Prng* prng);
};
// "3,1,2," as in the table.
std::vector<int64_t> ParseList(const std::string& text);

// A register is a row, and a row of several pages beside it that is made of its value. One that
// reads kTorn has the wrong one beside it, or one of the two is missing.
inline constexpr int64_t kTorn = -1;
Statements ReadRegister(int64_t key);
Statements WriteRegister(int64_t key, int64_t value);  // kUnwritten: deletes it

// Changes nothing, and is refused where nobody may write.
v1::SqlStatement TryToWrite();

// Moves money into a further row of the bank, with a generated id. A row that takes another's id
// destroys that one's money. Some transfers cash all cheques.
Statements WriteCheque(int64_t from, int64_t amount, Prng* prng);
Statements Transfer(int64_t from, int64_t to, int64_t amount, bool has_shards, Prng* prng);
Statements ReadTotal();

}  // namespace sextant::fault
