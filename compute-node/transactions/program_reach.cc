// See program_reach.h.
#include "compute-node/transactions/program_reach.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string_view>
#include <vector>

namespace sextant::sql {
namespace {

using Instructions = std::span<const Instruction>;

bool HasOpcode(const Instruction& one, std::initializer_list<std::string_view> opcodes) {
  return std::ranges::count(opcodes, std::string_view(one.opcode)) > 0;
}

// SQLite's opcodes change between its versions and builds. So a program is by key only if these two
// lists have all of its opcodes. Each reads no stored row, or ProgramReader follows what it reads.
bool IsKnownJump(const Instruction& one) {
  return HasOpcode(one, {"DecrJumpZero",
                         "ElseEq",
                         "Eq",
                         "FkIfZero",
                         "Found",
                         "Ge",
                         "Goto",
                         "Gt",
                         "IdxGE",
                         "IdxGT",
                         "IdxLE",
                         "IdxLT",
                         "If",
                         "IfNot",
                         "IfNotZero",
                         "IfNullRow",
                         "IfPos",
                         "Init",
                         "InitCoroutine",
                         "IsNull",
                         "IsType",
                         "Last",
                         "Le",
                         "Lt",
                         "MustBeInt",
                         "Ne",
                         "Next",
                         "NoConflict",
                         "NotExists",
                         "NotFound",
                         "NotNull",
                         "Once",
                         "Prev",
                         "Rewind",
                         "RowSetRead",
                         "SeekGE",
                         "SeekLE",
                         "SeekRowid",
                         "Sort",
                         "SorterNext",
                         "SorterSort",
                         "Yield"});
}

bool IsKnownStep(const Instruction& one) {
  return HasOpcode(
      one,
      {"Add",         "AddImm",        "Affinity",     "AggFinal",     "AggStep",      "And",
       "BeginSubrtn", "BitAnd",        "BitNot",       "BitOr",        "Blob",         "Cast",
       "Close",       "ClrSubtype",    "CollSeq",      "Column",       "ColumnsUsed",  "Concat",
       "Copy",        "CursorHint",    "CursorLock",   "CursorUnlock", "DeferredSeek", "Delete",
       "Divide",      "EndCoroutine",  "FinishSeek",   "FkCheck",      "FkCounter",    "Function",
       "Halt",        "HaltIfNull",    "IdxDelete",    "IdxInsert",    "IdxRowid",     "Insert",
       "Int64",       "IntCopy",       "Integer",      "IsTrue",       "MakeRecord",   "MemMax",
       "Move",        "Multiply",      "NewRowid",     "Not",          "Null",         "NullRow",
       "OffsetLimit", "OpenEphemeral", "OpenPseudo",   "OpenRead",     "OpenWrite",    "Or",
       "PureFunc",    "Real",          "RealAffinity", "Remainder",    "ReopenIdx",    "ResultRow",
       "Return",      "RowData",       "RowSetAdd",    "Rowid",        "SCopy",        "Sequence",
       "ShiftLeft",   "ShiftRight",    "SoftNull",     "SorterData",   "SorterInsert", "SorterOpen",
       "String",      "String8",       "Subtract",     "TableLock",    "Transaction",  "TypeCheck",
       "Variable",    "ZeroOrNull"});
}

// Some builds make instructions of comments. A jump to one goes to the instruction behind it.
std::vector<Instruction> WithoutComments(Instructions program) {
  std::vector<Instruction> kept;
  std::vector<int> addresses;
  for (const Instruction& one : program) {
    addresses.push_back(static_cast<int>(kept.size()));
    if (!HasOpcode(one, {"Noop", "Explain"})) kept.push_back(one);
  }
  addresses.push_back(static_cast<int>(kept.size()));
  for (Instruction& one : kept) {
    if (IsKnownJump(one)) one.p2 = addresses[std::min<size_t>(one.p2, program.size())];
  }
  return kept;
}

// The search for a parent ends with the violation of the foreign key, and closes its cursor.
bool SeeksParent(Instructions rest) {
  const size_t end = rest[0].opcode == "NotExists" ? 3 : 2;
  return end < rest.size() && HasOpcode(rest[end - 1], {"FkCounter", "Halt"}) &&
         rest[end].opcode == "Close" && rest[end].p1 == rest[0].p1;
}

class ProgramReader {
 public:
  ProgramReader(Instructions program, bool is_insert) : program_(program), is_insert_(is_insert) {}

  // The part from Transaction on only loads constants and the counters of AUTOINCREMENT.
  bool IsByKey() {
    for (int at = 0; at < std::ssize(program_) && program_[at].opcode != "Transaction"; ++at) {
      if (!Admits(at)) return false;
      // What this jump passes runs only while a foreign key is violated.
      if (program_[at].opcode == "FkIfZero") at = std::max(at, program_[at].p2 - 1);
    }
    // An upsert that updates has not locked the other keys that it has found free.
    return unexplained_.empty() && (is_insert_ ? !is_upsert_ || probes_ == 1 : lookup_ != 0);
  }

 private:
  bool Admits(int at) {
    const Instruction& one = program_[at];
    if (HasOpcode(one, {"Next", "Prev", "SorterNext", "Goto"}) && one.p2 <= lookup_) return false;
    if (HasOpcode(one, {"OpenRead", "ReopenIdx"})) unexplained_.insert(one.p1);
    if (HasOpcode(one, {"OpenRead", "ReopenIdx", "OpenWrite"})) stored_.insert(one.p1);
    if (!stored_.contains(one.p1)) return true;
    if (one.opcode == "DeferredSeek") unexplained_.erase(one.p3);
    // A seek without a jump goes from an entry of an index to its row.
    if (HasOpcode(one, {"SeekRowid", "SeekGE", "SeekLE"}) && one.p2 != 0) {
      if (is_insert_ || lookup_ != 0) return false;
      lookup_ = at;
      unexplained_.erase(one.p1);
    } else if (HasOpcode(one, {"NotExists", "Found"}) && SeeksParent(program_.subspan(at))) {
      unexplained_.erase(one.p1);
    } else if (HasOpcode(one, {"NotExists", "NoConflict"})) {
      return FailsOrWrites(at);
    }
    return !HasOpcode(one, {"Rewind", "Last", "Next", "Prev"});
  }

  // Follows the branch in which a key is taken. IGNORE, and an upsert whose WHERE is false, leave
  // that branch without a lock on the row that has the key.
  bool FailsOrWrites(int at) {
    const int last = program_[at].p2 - 1;
    if (last < at) return !is_insert_;  // The loop over the rows that were found goes on.
    const Instructions branch = program_.subspan(at + 1, last - at);
    const bool updates = is_insert_ && program_[last].opcode == "Goto";
    ++probes_;
    is_upsert_ |= updates;
    for (const Instruction& one : branch) {
      if (one.opcode == "Halt" && !updates) return true;
      if (HasOpcode(one, {"Delete", "Insert", "IdxInsert"}) && stored_.contains(one.p1))
        return true;
      if (updates && IsKnownJump(one) && one.p2 >= last) return false;
    }
    return false;
  }

  const Instructions program_;
  const bool is_insert_;
  std::set<int> stored_;       // These cursors are on tables and indexes of the database.
  std::set<int> unexplained_;  // These only read, and are not known to stay on a locked row.
  int lookup_ = 0;             // This is the address of the lookup by key, once it is passed.
  int probes_ = 0;
  bool is_upsert_ = false;
};

}  // namespace

bool IsProgramByKey(std::span<const Instruction> program, bool is_insert) {
  const std::vector<Instruction> plain = WithoutComments(program);
  const auto is_known = [](const Instruction& one) { return IsKnownJump(one) || IsKnownStep(one); };
  return std::ranges::all_of(plain, is_known) && ProgramReader(plain, is_insert).IsByKey();
}

}  // namespace sextant::sql
