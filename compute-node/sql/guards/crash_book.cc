// See crash_book.h.
#include "compute-node/sql/guards/crash_book.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstring>

namespace sextant::sql {
namespace {

constexpr size_t kMaxEntries = 64;  // the oldest makes room
constexpr size_t kShownBytes = 1000;

struct Record {
  uint64_t key;
  uint32_t times;
  uint32_t shown_bytes;
  char shown[kShownBytes];
};
struct Pages {
  std::atomic<uint32_t> crashes;  // in all; the last one is at (crashes - 1) % kMaxEntries
  Record records[kMaxEntries];
};
static_assert(std::atomic<uint32_t>::is_always_lock_free);

thread_local std::string_view running;
std::atomic<Pages*> book{nullptr};
int book_file = -1;

// What SQLite says of a statement ends with its semicolon, what a client sent may not.
std::string_view WithoutEnd(std::string_view sql) {
  const size_t last = sql.find_last_not_of(std::string_view("\0 \t\r\n;", 6));
  return sql.substr(0, last == std::string_view::npos ? 0 : last + 1);
}

// FNV-1a, which is fit for a signal handler, over the size and the beginning: the text may be the
// rest of a long script, and is looked up for each of its statements.
uint64_t KeyOf(std::string_view sql) {
  sql = WithoutEnd(sql);
  uint64_t key = 0xcbf29ce484222325 ^ sql.size();
  for (const char c : sql.substr(0, 4096)) key = (key ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  return key;
}

size_t EntryCount(const Pages& pages) {
  return std::min<size_t>(pages.crashes.load(std::memory_order_acquire), kMaxEntries);
}

}  // namespace

RunningSql::RunningSql(std::string_view sql) : outer_(running) { running = sql; }
RunningSql::~RunningSql() { running = outer_; }
std::string_view RunningSql::Now() { return running; }

bool CrashBook::Open(int file) {
  const bool is_new = file < 0;
  if (is_new) file = ::memfd_create("sextant-crash-book", MFD_CLOEXEC);
  if (file < 0 || (is_new && ::ftruncate(file, sizeof(Pages)) != 0)) return false;
  void* const memory = ::mmap(nullptr, sizeof(Pages), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) return false;
  book_file = file;
  book.store(static_cast<Pages*>(memory), std::memory_order_release);
  return true;
}

int CrashBook::file() { return book_file; }

uint32_t CrashBook::TimesOf(std::string_view sql) {
  const Pages* const pages = book.load(std::memory_order_acquire);
  if (pages == nullptr) return 0;
  const size_t size = EntryCount(*pages);
  if (size == 0) return 0;  // as ever
  const uint64_t key = KeyOf(sql);
  uint32_t times = 0;
  for (size_t i = 0; i < size; ++i) {
    if (pages->records[i].key == key) times = std::max(times, pages->records[i].times);
  }
  return times;
}

std::vector<CrashBook::Entry> CrashBook::Entries() {
  std::vector<Entry> entries;
  const Pages* const pages = book.load(std::memory_order_acquire);
  if (pages == nullptr) return entries;
  const uint32_t crashes = pages->crashes.load(std::memory_order_acquire);
  for (size_t i = 1; i <= EntryCount(*pages); ++i) {
    const Record& record = pages->records[(crashes - i) % kMaxEntries];
    entries.push_back({std::string(record.shown, record.shown_bytes), record.times});
  }
  return entries;
}

bool CrashBook::Note() {
  Pages* const pages = book.load(std::memory_order_acquire);
  if (pages == nullptr || running.empty()) return false;
  const std::string_view sql = WithoutEnd(running);
  const uint32_t times = TimesOf(sql) + 1;
  const uint32_t crashes = pages->crashes.load(std::memory_order_relaxed);
  Record& record = pages->records[crashes % kMaxEntries];
  record.key = KeyOf(sql);
  record.times = times;
  record.shown_bytes = static_cast<uint32_t>(std::min(sql.size(), kShownBytes));
  std::memcpy(record.shown, sql.data(), record.shown_bytes);
  pages->crashes.store(crashes + 1, std::memory_order_release);
  return true;
}

}  // namespace sextant::sql
