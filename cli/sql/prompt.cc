// Prompt over libedit's own interface: that of readline leaves no way to take Ctrl-C as a key.
#include "cli/sql/prompt.h"

#include <fcntl.h>
#include <histedit.h>
#include <langinfo.h>
#include <sys/stat.h>

#include <clocale>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <iostream>

#include "cli/sql/completion.h"

namespace sextant::cli {
namespace {

constexpr int kHistoryEntries = 2000;

// Empty: none. libedit makes the file private, which must not happen to a device like /dev/null.
std::string HistoryFile() {
  const char* const named = std::getenv("SEXTANT_HISTORY");
  const char* const home = std::getenv("HOME");
  if (named == nullptr && home == nullptr) return "";
  const std::string path = named != nullptr ? named : std::string(home) + "/.sextant_history";
  struct stat info {};
  return stat(path.c_str(), &info) == 0 && !S_ISREG(info.st_mode) ? "" : path;
}

// libedit drops every character that the locale does not know, and containers are often left in
// that of C, which knows ASCII alone. What a session takes and gives is UTF-8 whatever the locale.
bool SetUtf8Locale() {
  for (const char* locale : {"", "C.UTF-8", "en_US.UTF-8"}) {
    if (std::setlocale(LC_CTYPE, locale) != nullptr &&
        std::strcmp(nl_langinfo(CODESET), "UTF-8") == 0) {
      return true;
    }
  }
  return false;
}

}  // namespace

struct Prompt::Editor {
  explicit Editor(Complete complete);
  ~Editor();
  static Editor* Of(EditLine* line);
  static unsigned char OnInterrupt(EditLine* line, int key);
  static unsigned char OnTab(EditLine* line, int key);

  const Complete complete;
  const std::string history_file = HistoryFile();
  std::string prompt;
  bool is_interrupted = false;
  History* const history = history_init();
  EditLine* const line = el_init("sextant", stdin, stdout, stderr);
};

Prompt::Editor::Editor(Complete on_tab) : complete(std::move(on_tab)) {
  HistEvent event;
  ::history(history, &event, H_SETSIZE, kHistoryEntries);
  ::history(history, &event, H_SETUNIQUE, 1);
  const char* const file = history_file.c_str();
  // Shells append to the file: it is cut down to the newest entries now and then.
  if (::history(history, &event, H_LOAD, file) > 2 * kHistoryEntries) {
    ::history(history, &event, H_SAVE, file);
  }
  el_set(line, EL_CLIENTDATA, this);
  el_set(line, EL_HIST, ::history, history);
  el_set(
      line, EL_PROMPT, +[](EditLine* of) { return Of(of)->prompt.data(); });
  el_set(line, EL_SIGNAL, 1);  // for Ctrl-Z and a terminal that changes its size
  el_set(line, EL_EDITOR, "emacs");
  el_set(line, EL_ADDFN, "sextant-interrupt", "Forgets what was typed", &OnInterrupt);
  el_set(line, EL_ADDFN, "sextant-complete", "Completes a word", &OnTab);
  el_set(line, EL_SETTY, "-d", "-intr", nullptr);  // Ctrl-C is a key
  el_set(line, EL_BIND, "^C", "sextant-interrupt", nullptr);
  el_set(line, EL_BIND, "^I", "sextant-complete", nullptr);
  el_set(line, EL_BIND, "^R", "em-inc-search-prev", nullptr);
  el_source(line, nullptr);
}

Prompt::Editor::~Editor() {
  el_end(line);
  history_end(history);
}

Prompt::Editor* Prompt::Editor::Of(EditLine* line) {
  void* editor = nullptr;
  el_get(line, EL_CLIENTDATA, &editor);
  return static_cast<Editor*>(editor);
}

unsigned char Prompt::Editor::OnInterrupt(EditLine* line, int) {
  Of(line)->is_interrupted = true;
  return CC_EOF;
}

unsigned char Prompt::Editor::OnTab(EditLine* line, int) {
  const LineInfo* info = el_line(line);
  const std::string before(info->buffer, info->cursor);
  el_set(line, EL_PREP_TERM, 0);  // Ctrl-C ends a question to a cluster that does not answer
  const Completion completion = CompletionOf(before, Of(line)->complete(before));
  el_set(line, EL_PREP_TERM, 1);
  if (!completion.rest.empty()) {
    el_insertstr(line, completion.rest.c_str());
    return CC_REFRESH;
  }
  if (completion.choices.empty()) return CC_REFRESH_BEEP;
  std::cout << "\n";
  PrintInColumns(completion.choices, &std::cout);
  std::cout.flush();
  return CC_REDISPLAY;
}

Prompt::Prompt(Complete complete)
    : editor_(SetUtf8Locale() ? std::make_unique<Editor>(std::move(complete)) : nullptr) {}

Prompt::~Prompt() = default;

Prompt::Input Prompt::ReadLine(const std::string& prompt, std::string* line) {
  std::cout.flush();
  if (editor_ == nullptr) {
    std::cout << prompt << std::flush;
    return std::getline(std::cin, *line) ? Input::kLine : Input::kEnd;
  }
  editor_->prompt = prompt;
  editor_->is_interrupted = false;
  int length = 0;
  // libedit shows the prompt first: a Ctrl-C between the two would be a signal, and lost.
  el_set(editor_->line, EL_PREP_TERM, 1);
  const char* text = el_gets(editor_->line, &length);
  if (text == nullptr || length <= 0) {
    std::cout << (editor_->is_interrupted ? "^C" : "") << std::endl;
    return editor_->is_interrupted ? Input::kInterrupted : Input::kEnd;
  }
  line->assign(text, static_cast<size_t>(length));
  if (line->back() == '\n') line->pop_back();
  return Input::kLine;
}

void Prompt::Remember(const std::string& statement) {
  if (editor_ == nullptr) return;
  HistEvent event;
  if (history(editor_->history, &event, H_ENTER, statement.c_str()) < 1) return;  // as the last one
  const char* const path = editor_->history_file.c_str();
  const int fd = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
  if (fd < 0) return;
  FILE* const file = fdopen(fd, "a");
  fseek(file, 0, SEEK_END);                // a new file gets its first line
  History* const newest = history_init();  // for libedit's way to write a single entry
  history(newest, &event, H_SETSIZE, 1);
  history(newest, &event, H_ENTER, statement.c_str());
  history(newest, &event, H_SAVE_FP, file);
  history_end(newest);
  fclose(file);
}

}  // namespace sextant::cli
