// See prover.h.
#include "shards/router/prover.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/numbers.h"
#include "common/base/text.h"
#include "shards/router/opcodes.h"

namespace sextant::shard {
namespace {

constexpr size_t kMaxAtoms = 256;         // a register with more may hold anything
constexpr int64_t kMaxWork = 20'000'000;  // in registers, copied or merged
constexpr int kOnlyTellsHook = 0x40;      // OPFLAG_ISNOOP
constexpr char kRealAffinity = 'E';

// One thing that a register may hold.
struct Atom {
  enum Kind { kAny, kFoundKey, kInteger, kText, kParameter, kRecord };
  Kind kind = kAny;
  int64_t value = 0;  // of kText and kRecord: the address that made it

  auto operator<=>(const Atom&) const = default;
};
// Sorted. NULL is the empty set.
using Atoms = absl::InlinedVector<Atom, 1>;
using Registers = std::vector<Atoms>;

Atoms Anything() { return {Atom()}; }
bool IsAnything(const Atoms& atoms) { return !atoms.empty() && atoms[0].kind == Atom::kAny; }

// Returns whether `into` has grown.
bool Widen(Atoms* into, const Atoms& more) {
  if (IsAnything(*into) || std::ranges::includes(*into, more)) return false;
  Atoms all;
  std::set_union(into->begin(), into->end(), more.begin(), more.end(), std::back_inserter(all));
  *into = IsAnything(all) || all.size() > kMaxAtoms ? Anything() : std::move(all);
  return true;
}

// The first and the last register that it writes.
std::pair<int, int> Written(const Instruction& in, Opcode opcode) {
  switch (opcode.writes) {
    case Opcode::kNothing:
    case Opcode::kAffinity:
      if (opcode.flow != Opcode::kGosub && opcode.flow != Opcode::kYield &&
          opcode.flow != Opcode::kInitCoroutine) {
        return {0, -1};
      }
      [[fallthrough]];
    case Opcode::kP1:
    case Opcode::kSoftNull:
      return {in.p1, in.p1};
    case Opcode::kP3:
    case Opcode::kRecord:
    case Opcode::kColumn:
      return {in.p3, in.p3};
    case Opcode::kNulls:
      return {in.p2, std::max(in.p2, in.p3)};
    case Opcode::kCopy:
      return {in.p2, in.p2 + in.p3};
    case Opcode::kMove:
      return {in.p2, in.p2 + in.p3 - 1};
    default:
      return {in.p2, in.p2};
  }
}

// Finds what each register may hold at each address, until nothing grows.
class Analysis {
 public:
  Analysis(const Program& program, const std::set<int>& roots, const std::set<int>& row_keys)
      : program_(program), roots_(roots), row_keys_(row_keys) {}

  absl::StatusOr<KeysByCursor> Run() {
    Decode();
    states_[0];
    while (problem_.empty() && std::exchange(have_records_grown_, false)) {
      for (const auto& [address, state] : states_) pending_.insert(address);
      while (problem_.empty() && !pending_.empty()) {
        Follow(pending_.extract(pending_.begin()).value());
      }
    }
    if (!problem_.empty()) return absl::UnimplementedError(problem_);
    // SQLite would draw an id for a NULL, or take the default.
    for (const auto& [address, key] : inserted_) {
      if (key.empty()) touched_[program_[address].p1] = Anything();
    }
    KeysByCursor keys;
    for (const auto& [cursor, atoms] : touched_) keys[cursor] = KeysOf(atoms);
    return keys;
  }

 private:
  int size() const { return static_cast<int>(program_.size()); }

  void Decode() {
    std::set<int> others;
    for (const Instruction& in : program_) {
      const std::optional<Opcode> known = FindOpcode(in.opcode);
      if (!known.has_value()) problem_ = Text("the opcode ", in.opcode, " is not known");
      const bool is_idle = in.opcode == "Insert" && (in.p5 & kOnlyTellsHook) != 0;
      const Opcode opcode = opcodes_.emplace_back(is_idle ? Opcode() : known.value_or(Opcode()));
      if (opcode.flow != Opcode::kNext) labels_.insert(in.p2);
      if (opcode.use < Opcode::kOpenStored || opcode.use > Opcode::kOpenOther) continue;
      const bool is_stored = opcode.use == Opcode::kOpenStored;
      (is_stored && in.p3 == 0 && roots_.contains(in.p2) ? sharded_ : others).insert(in.p1);
      if (is_stored) stored_.insert(in.p1);
      if (opcode.use == Opcode::kOpenPseudo) pseudo_.emplace(in.p1, in.p2);
      if (opcode.use == Opcode::kOpenDup) original_[in.p1] = Original(in.p2);
    }
    if (std::ranges::any_of(sharded_, [&](int cursor) { return others.contains(cursor); })) {
      problem_ = "a cursor has two uses";
    }
  }

  int Original(int cursor) const {
    const auto found = original_.find(cursor);
    return found != original_.end() ? found->second : cursor;
  }

  Atoms Get(int index) const {
    return index >= 0 && index < std::ssize(registers_) ? registers_[index] : Atoms();
  }
  void Set(int index, Atoms atoms) {
    if (index >= std::ssize(registers_)) registers_.resize(index + 1);
    if (index >= 0) registers_[index] = std::move(atoms);
  }

  Atoms Field(const Atoms& records, int index) {
    Atoms field;
    for (const Atom& record : records) {
      Widen(&field, record.kind == Atom::kRecord ? fields_[{record.value, index}] : Anything());
    }
    return field;
  }

  // From a label up to the next one.
  void Follow(int address) {
    registers_ = states_[address];
    while (address < size()) {
      if (sharded_.contains(program_[address].p1)) NoteKey(address);
      NoteStore(address);
      Write(address);
      if (!Branch(address)) return;
      if (labels_.contains(++address)) return JumpTo(address);
    }
  }

  void JumpTo(int64_t address) {
    if (address < 0 || address >= size()) return;
    work_ += std::ssize(registers_) + 1;
    if (work_ > kMaxWork) problem_ = "the statement is too large";
    auto [state, has_grown] = states_.try_emplace(static_cast<int>(address));
    state->second.resize(std::max(state->second.size(), registers_.size()));
    for (size_t i = 0; i < registers_.size(); ++i)
      has_grown |= Widen(&state->second[i], registers_[i]);
    if (has_grown) pending_.insert(static_cast<int>(address));
  }

  std::vector<int64_t> Addresses(int index) {
    std::vector<int64_t> addresses;
    for (const Atom& atom : Get(index)) {
      if (atom.kind != Atom::kInteger) problem_ = "a jump is computed";
      if (atom.value >= 0 && atom.value < size()) addresses.push_back(atom.value);
    }
    return addresses;
  }

  // Returns whether the next instruction may follow.
  bool Branch(int address) {
    const Instruction& in = program_[address];
    const Opcode::Flow flow = opcodes_[address].flow;
    const bool has_p2 = in.p2 != 0;
    switch (flow) {
      case Opcode::kNext:
        return true;
      case Opcode::kHalt:
        return false;
      case Opcode::kJump:
        for (const int to : {in.p1, in.p2, in.p3}) JumpTo(to);
        return false;
      case Opcode::kReturn:
        for (const int64_t from : Addresses(in.p1)) JumpTo(from + 1);
        return in.p3 != 0;
      case Opcode::kYield: {
        const std::vector<int64_t> resumed = Addresses(in.p1);
        Set(in.p1, {{Atom::kInteger, address}});
        for (const int64_t from : resumed) JumpTo(from + 1);
        if (has_p2) JumpTo(in.p2);  // the coroutine may have ended before
        return false;
      }
      case Opcode::kEndCoroutine:
        for (const int64_t from : Addresses(in.p1)) {
          const bool is_caller = opcodes_[from].flow == Opcode::kYield && program_[from].p2 != 0;
          if (is_caller) JumpTo(program_[from].p2);
        }
        return false;
      default:
        if (flow == Opcode::kGosub) Set(in.p1, {{Atom::kInteger, address}});
        if (flow == Opcode::kInitCoroutine) Set(in.p1, {{Atom::kInteger, in.p3 - 1}});
        if (has_p2) JumpTo(in.p2);
        return flow == Opcode::kBranch || !has_p2;
    }
  }

  // A range begins with the same seek as an equality. The loop of an equality ends where the first
  // column differs from the very register that was sought.
  bool IsEquality(int seek) const {
    const int cursor = program_[seek].p1;
    const int sought = program_[seek].p3;
    const auto is_bound = [&](int at) {
      return at < size() && opcodes_[at].use == Opcode::kBound && program_[at].p1 == cursor &&
             program_[at].p3 == sought;
    };
    int at = seek + 1;
    for (; at < size() && !is_bound(at); ++at) {
      const Opcode opcode = opcodes_[at];
      const bool uses_cursor = opcode.use != Opcode::kNoCursor && opcode.use != Opcode::kHint &&
                               program_[at].p1 == cursor;
      const auto [first, last] = Written(program_[at], opcode);
      if (uses_cursor || (first <= sought && sought <= last)) return false;
    }
    for (int step = 0; step < size(); ++step) {
      const bool moves = opcodes_[step].use == Opcode::kStep && program_[step].p1 == cursor;
      if (moves && !is_bound(program_[step].p2)) return false;
    }
    return at < size();
  }

  // Of an instruction whose P1 may be a cursor on a sharded b-tree.
  void NoteKey(int address) {
    const Instruction& in = program_[address];
    Atoms key;
    switch (opcodes_[address].use) {
      case Opcode::kSeek:
        key = IsEquality(address) ? Get(in.p3) : Anything();
        break;
      case Opcode::kProbe:
        key = in.p4.empty() || in.p4 == "0" ? Field(Get(in.p3), 0) : Get(in.p3);
        break;
      case Opcode::kInsert:
        key = Field(Get(in.p2), 0);
        Widen(&inserted_[address], key);
        break;
      case Opcode::kDelete:
        key = Get(in.p2);
        break;
      case Opcode::kScan:
        key = Anything();
        break;
      default:
        return;
    }
    Widen(&touched_[in.p1], key);
  }

  void NoteStore(int address) {
    const Instruction& in = program_[address];
    const Opcode::Use use = opcodes_[address].use;
    if (use == Opcode::kInsert) have_records_grown_ |= Widen(&rows_[Original(in.p1)], Get(in.p2));
    if (use == Opcode::kClear && in.p2 == 0 && roots_.contains(in.p1)) touched_[-1] = Anything();
  }

  Atoms ReadColumn(const Instruction& in) {
    if (stored_.contains(in.p1)) {
      return sharded_.contains(in.p1) && in.p2 == 0 ? Atoms{{Atom::kFoundKey}} : Anything();
    }
    Atoms records = rows_[Original(in.p1)];
    const auto [begin, end] = pseudo_.equal_range(in.p1);
    for (auto one = begin; one != end; ++one) Widen(&records, Get(one->second));
    return Field(records, in.p2);
  }

  // The slot of a key is blind to every affinity but REAL, which rounds large integers.
  void ApplyAffinity(const Instruction& in) {
    for (int i = 0; i < in.p2 && i < std::ssize(in.p4); ++i) {
      if (in.p4[i] == kRealAffinity) Set(in.p1 + i, Anything());
    }
  }

  // Of the `offset`th register that the instruction writes.
  Atoms ValueWritten(int address, int offset) {
    const Instruction& in = program_[address];
    switch (opcodes_[address].writes) {
      case Opcode::kInteger:
        return {{Atom::kInteger, in.p1}};
      case Opcode::kInt64: {
        int64_t value = 0;
        return absl::SimpleAtoi(in.p4, &value) ? Atoms{{Atom::kInteger, value}} : Anything();
      }
      case Opcode::kString:
        return {{Atom::kText, address}};
      case Opcode::kVariable:
        return {{Atom::kParameter, in.p1}};
      case Opcode::kParam:
        return row_keys_.contains(in.p1) ? Atoms{{Atom::kFoundKey}} : Anything();
      case Opcode::kNulls:
      case Opcode::kSoftNull:
        return {};
      case Opcode::kCopyOne:
      case Opcode::kCopy:
      case Opcode::kMove:
        return Get(in.p1 + offset);
      case Opcode::kRecord:
        for (int i = 0; i < in.p2; ++i) {
          have_records_grown_ |= Widen(&fields_[{address, i}], Get(in.p1 + i));
        }
        return {{Atom::kRecord, address}};
      case Opcode::kColumn:
        return ReadColumn(in);
      case Opcode::kRowData:
        return stored_.contains(in.p1) ? Anything() : rows_[Original(in.p1)];
      default:
        return Anything();
    }
  }

  void Write(int address) {
    const Opcode opcode = opcodes_[address];
    if (opcode.writes == Opcode::kAffinity || opcode.writes == Opcode::kRecord) {
      ApplyAffinity(program_[address]);
    }
    if (opcode.writes == Opcode::kNothing || opcode.writes == Opcode::kAffinity) return;
    const auto [first, last] = Written(program_[address], opcode);
    for (int index = first; index <= last; ++index)
      Set(index, ValueWritten(address, index - first));
  }

  Keys KeysOf(const Atoms& atoms) const {
    Keys keys;
    for (const auto& [kind, value] : atoms) {
      keys.is_any |= kind == Atom::kAny || kind == Atom::kRecord;
      if (kind == Atom::kInteger) keys.constants.emplace_back(value);
      if (kind == Atom::kText) keys.constants.emplace_back(program_[value].p4);
      if (kind == Atom::kParameter) keys.parameters.insert(static_cast<int>(value));
    }
    return keys;
  }

  const Program& program_;
  const std::set<int>& roots_;
  const std::set<int>& row_keys_;
  std::vector<Opcode> opcodes_;
  std::set<int> labels_;
  std::set<int> stored_, sharded_;  // cursors
  std::multimap<int, int> pseudo_;  // cursor -> the register with its row
  std::map<int, int> original_;     // of a duplicated cursor

  Registers registers_;
  std::map<int, Registers> states_;
  std::set<int> pending_;
  std::map<std::pair<int64_t, int>, Atoms> fields_;  // by record and index
  std::map<int, Atoms> rows_;                        // of temporary b-trees, by cursor
  bool have_records_grown_ = true;
  std::map<int, Atoms> touched_;   // by cursor
  std::map<int, Atoms> inserted_;  // by address
  int64_t work_ = 0;
  std::string problem_;
};

}  // namespace

void Keys::Add(const Keys& more) {
  is_any |= more.is_any;
  collation = std::max(collation, more.collation);
  constants.insert(constants.end(), more.constants.begin(), more.constants.end());
  parameters.insert(more.parameters.begin(), more.parameters.end());
}

absl::StatusOr<KeysByCursor> Prove(const Program& program, const std::set<int>& roots,
                                   const std::set<int>& row_keys) {
  return Analysis(program, roots, row_keys).Run();
}

std::optional<int> CursorOfFirstPass(const Program& program, int last_own) {
  const auto second_pass = std::ranges::adjacent_find(program, [&](const auto& a, const auto& b) {
    return a.opcode == "RowData" && b.opcode == "NotFound" && b.p1 <= last_own && b.p3 == a.p2;
  });
  if (second_pass == program.end()) return std::nullopt;
  const auto adds = [&](const Instruction& in) {
    return in.opcode == "IdxInsert" && in.p1 == second_pass->p1;
  };
  const auto add = std::ranges::find_if(program, adds);
  const bool is_understood = std::ranges::count_if(program, adds) == 1 &&
                             add - program.begin() >= 2 && add[-1].opcode == "MakeRecord" &&
                             add[-2].opcode == "Column";
  return is_understood ? std::optional(add[-2].p1) : std::nullopt;
}

bool ListsRowsWithinLoop(const Program& program, int cursor, int last_own) {
  const auto second_pass = std::ranges::adjacent_find(program, [&](const auto& a, const auto& b) {
    return a.opcode == "Column" && b.opcode == "NotFound" && b.p1 <= last_own;
  });
  if (second_pass == program.end()) return false;
  const auto adds = [&](const Instruction& in) {
    return in.opcode == "IdxInsert" && in.p1 == second_pass->p1;
  };
  if (std::ranges::count_if(program, adds) != 1) return false;
  const auto add = std::ranges::find_if(program, adds) - program.begin();
  for (int at = 0; at < std::ssize(program); ++at) {
    const Instruction& in = program[at];
    const Opcode opcode = FindOpcode(in.opcode).value_or(Opcode());
    const bool begins_loop = opcode.use == Opcode::kSeek || opcode.use == Opcode::kScan;
    if (in.p1 != cursor || (!begins_loop && opcode.use != Opcode::kProbe)) continue;
    // Without a row, it jumps to the end of its loop.
    if (!begins_loop || opcode.flow != Opcode::kBranch || at > add || in.p2 <= add) return false;
  }
  return true;
}

bool OpensAny(const Program& program, const std::set<int>& roots) {
  return std::ranges::any_of(program, [&](const Instruction& in) {
    const Opcode::Use use = FindOpcode(in.opcode).value_or(Opcode()).use;
    return (use == Opcode::kOpenStored && in.p3 == 0 && roots.contains(in.p2)) ||
           (use == Opcode::kClear && in.p2 == 0 && roots.contains(in.p1));
  });
}

}  // namespace sextant::shard
