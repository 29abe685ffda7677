// PagedOutput: what is printed at a terminal's prompt. What fits the screen is shown there, more
// goes through a pager, as psql does.
#pragma once

#include <atomic>
#include <memory>
#include <streambuf>
#include <string>
#include <string_view>

#include "common/process/system_command.h"

namespace sextant::cli {

// How much of a screen text takes. Pure.
class ScreenMeter {
 public:
  ScreenMeter(int rows, int columns) : rows_(rows), columns_(columns) {}
  void Add(std::string_view text);
  // Whether its first line would be gone, once a prompt stands below.
  bool IsBeyond() const { return rows_ > 0 && lines_ >= rows_; }

 private:
  const int rows_, columns_;  // 0: unknown
  int lines_ = 0;
  int column_ = 0;
};

// $PAGER, or `less`, or `more`; empty where that is none.
std::string DefaultPager();

class PagedOutput : public std::streambuf {
 public:
  explicit PagedOutput(std::string pager) : pager_(std::move(pager)) {}
  ~PagedOutput() override { Show(); }
  // The command that pages from now on; empty: everything goes to the screen.
  void set_pager(std::string pager) { pager_ = std::move(pager); }
  const std::string& pager() const { return pager_; }
  // While it is, the keyboard belongs to the pager. From any thread.
  bool is_paging() const { return is_paging_; }

 protected:
  std::streamsize xsputn(const char* data, std::streamsize size) override;
  int_type overflow(int_type character) override;
  // Shows what was printed since the last time, and waits until the user has left the pager.
  int sync() override { return Show(), 0; }

 private:
  void Show();
  void StartPager();
  void Write(std::string_view text);

  std::string pager_;
  std::string held_;  // until it is known whether it fits
  std::unique_ptr<ScreenMeter> meter_;
  std::unique_ptr<SystemCommand> command_;
  std::atomic<bool> is_paging_ = false;
};

}  // namespace sextant::cli
