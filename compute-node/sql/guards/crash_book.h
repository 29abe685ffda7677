// CrashBook: the statements that SQLite crashed on, remembered while the process begins anew.
//
// SQLite is a library in this process, so a fault in it is one of the process. The server starts
// itself anew then (compute-node/server/crash_restart.h). A statement that ended it once is
// compiled without the optimiser from then on, where nearly all such faults lie; one that ended it
// twice is refused. The book lies in memory that outlives the program's image, not the process.
//
// Thread-safety: all functions from any thread; Note from a signal handler, too.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace sextant::sql {

// While it lives, a crash of this thread is taken for one of this statement.
class RunningSql {
 public:
  explicit RunningSql(std::string_view sql);
  ~RunningSql();
  RunningSql(const RunningSql&) = delete;
  // The statement that this thread compiles or runs; empty: none.
  static std::string_view Now();
  RunningSql& operator=(const RunningSql&) = delete;

 private:
  const std::string_view outer_;
};

class CrashBook {
 public:
  struct Entry {
    std::string sql;  // its beginning
    uint32_t times = 0;
  };

  // Opens the book that `file` holds, or a new one where it is negative. Without a book, as in a
  // program that embeds the database, nothing is remembered. Returns false if there is no memory.
  static bool Open(int file);
  // The file of the open book: to be kept open for the next image, and given to Open there.
  static int file();

  // How often SQLite crashed on this statement.
  static uint32_t TimesOf(std::string_view sql);
  // All there is, the last crash first.
  static std::vector<Entry> Entries();

  // Counts a crash of this thread. False: it ran no SQL, or no book is open.
  static bool Note();
};

}  // namespace sextant::sql
