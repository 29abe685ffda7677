// See statement_chance.h.
#include "sql/sqlite/statement_chance.h"

#include <openssl/evp.h>

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/check.h"

namespace sextant::sql {
namespace {

thread_local RepeatableRun* current_run = nullptr;

// Never the smallest integer, of which abs() fails.
void SqlRandom(sqlite3_context* context, int /*count*/, sqlite3_value** /*arguments*/) {
  int64_t value = 0;
  RandomBytes(&value, sizeof(value));
  sqlite3_result_int64(context, std::max(value, -INT64_MAX));
}

void SqlRandomBlob(sqlite3_context* context, int /*count*/, sqlite3_value** arguments) {
  const int64_t wanted = std::max<int64_t>(sqlite3_value_int64(arguments[0]), 1);
  if (wanted > sqlite3_limit(sqlite3_context_db_handle(context), SQLITE_LIMIT_LENGTH, -1)) {
    return sqlite3_result_error_toobig(context);
  }
  const int bytes = static_cast<int>(wanted);
  void* const blob = sqlite3_malloc(bytes);
  if (blob == nullptr) return sqlite3_result_error_nomem(context);
  RandomBytes(blob, bytes);
  sqlite3_result_blob(context, blob, bytes, sqlite3_free);
}

}  // namespace

RepeatableRun::Scope::Scope(RepeatableRun* run) : outer_(std::exchange(current_run, run)) {}

RepeatableRun::Scope::~Scope() { current_run = outer_; }

void RepeatableRun::FreeCipher::operator()(evp_cipher_ctx_st* cipher) const {
  EVP_CIPHER_CTX_free(cipher);
}

void RepeatableRun::Fill(unsigned char* to, int bytes) {
  if (!inputs_.seed.has_value()) {
    auto& seed = inputs_.seed.emplace();
    sqlite3_randomness(static_cast<int>(seed.size()), seed.data());
  }
  if (stream_ == nullptr) {
    constexpr unsigned char kCounterAndNonce[16] = {};  // every statement has a key of its own
    stream_.reset(EVP_CIPHER_CTX_new());
    SEXTANT_CHECK(stream_ != nullptr && EVP_EncryptInit(stream_.get(), EVP_chacha20(),
                                                        inputs_.seed->data(), kCounterAndNonce));
  }
  std::memset(to, 0, bytes);
  int filled = 0;
  SEXTANT_CHECK(EVP_EncryptUpdate(stream_.get(), to, &filled, to, bytes) && filled == bytes);
}

int64_t RepeatableRun::Time(int64_t now) {
  if (!inputs_.time.has_value()) inputs_.time = now;
  return *inputs_.time;
}

RepeatableRun* CurrentRun() { return current_run; }

void RandomBytes(void* to, int bytes) {
  if (current_run == nullptr) return sqlite3_randomness(bytes, to);
  current_run->Fill(static_cast<unsigned char*>(to), bytes);
}

int StatementClock(sqlite3_vfs* /*vfs*/, sqlite3_int64* time) {
  static sqlite3_vfs* const system = sqlite3_vfs_find("unix");
  const int rc = system->xCurrentTimeInt64(system, time);
  if (current_run != nullptr) *time = current_run->Time(*time);
  return rc;
}

void DefineRandomFunctions(sqlite3* db) {
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_INNOCUOUS;
  sqlite3_create_function(db, "random", 0, kFlags, nullptr, SqlRandom, nullptr, nullptr);
  sqlite3_create_function(db, "randomblob", 1, kFlags, nullptr, SqlRandomBlob, nullptr, nullptr);
}

}  // namespace sextant::sql
