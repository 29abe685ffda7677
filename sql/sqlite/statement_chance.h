// The random numbers and the time that a statement sees. They can be recorded, so that the
// statement gives the same result when a concurrent transaction is replayed.
#pragma once

#include <sqlite3.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

struct evp_cipher_ctx_st;

namespace sextant::sql {

// Each is set when a run first asks for it.
struct StatementInputs {
  std::optional<std::array<unsigned char, 32>> seed;  // a ChaCha20 key
  std::optional<int64_t> time;
};

// One run of a statement. Runs with the same inputs see the same numbers and the same time.
class RepeatableRun {
 public:
  // `inputs` outlives the run.
  explicit RepeatableRun(StatementInputs* inputs) : inputs_(*inputs) {}

  // While a scope lives, its thread works for `run`; null: for no repeatable run.
  class Scope {
   public:
    explicit Scope(RepeatableRun* run);
    ~Scope();
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    RepeatableRun* const outer_;
  };

  void Fill(unsigned char* to, int bytes);
  int64_t Time(int64_t now);

 private:
  struct FreeCipher {
    void operator()(evp_cipher_ctx_st* cipher) const;
  };

  StatementInputs& inputs_;
  std::unique_ptr<evp_cipher_ctx_st, FreeCipher> stream_;
};

// The thread's run, or null.
RepeatableRun* CurrentRun();
// For SQL functions: bytes that are fit for secrets, from the thread's run if there is one.
void RandomBytes(void* to, int bytes);
// xCurrentTimeInt64 of a VFS: the time of the thread's run, or else the present.
int StatementClock(sqlite3_vfs* vfs, sqlite3_int64* time);

// Replaces random() and randomblob() by functions that use RandomBytes.
void DefineRandomFunctions(sqlite3* db);

}  // namespace sextant::sql
