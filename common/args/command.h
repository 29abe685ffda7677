// Command and Option: the command lines of the servers and of `sextant`, parsed by CLI11.
//
// CLI11 takes seconds to compile, so only command.cc includes it. A method with a name in snake
// case does what CLI11's method of that name does. command.cc lists the types that values may have.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace CLI {
class App;
class Option;
class Validator;
}  // namespace CLI

namespace sextant::args {

inline constexpr int kExitUsage = 2;

// A rule for the values of an option.
using Check = std::shared_ptr<const CLI::Validator>;
// `complaint` returns what is wrong with a value, or nothing. The help shows `label`.
Check CheckBy(std::function<std::string(std::string& value)> complaint, std::string label = "");
template <typename Number>
Check Range(Number least, Number most);
Check IsMember(std::vector<std::string> words);
// Given to Option::transform, it replaces a value by the word as it is spelled here.
Check IsMemberInAnyCase(std::vector<std::string> words);
Check IsMemberOfNumbers(std::vector<int> numbers);
Check ExistingDirectory();

// Ends the parsing with a usage error. Only callbacks of options and commands may call it.
[[noreturn]] void Reject(const std::string& message);
[[noreturn]] void Reject(const std::string& option, const std::string& message);

class Option {
 public:
  explicit Option(CLI::Option* option) : option_(option) {}

  Option* allow_extra_args(bool is_allowed);
  Option* capture_default_str();
  Option* check(const Check& check);
  Option* configurable(bool is_configurable);
  Option* default_str(const std::string& text);
  Option* delimiter(char separator);
  Option* envname(const std::string& name);
  Option* excludes(Option* other);
  Option* needs(Option* other);
  Option* required(bool is_required = true);
  Option* transform(const Check& check);
  Option* type_name(const std::string& name);
  // The option may be repeated, and takes one value each time.
  Option* TakeOneEachTime();

  size_t count() const;
  bool get_configurable() const;
  std::string get_envname() const;
  const std::vector<std::string>& get_lnames() const;
  std::string get_type_name() const;
  std::vector<std::string> reduced_results() const;

 private:
  CLI::Option* const option_;
};

// Why a program does not go on after its command line was parsed.
struct Stop {
  enum Kind { kAnswered, kIncomplete, kWrong };  // kAnswered: the help or the version is printed
  Kind kind = kWrong;
  std::string message;
};

// The values that a file gives to one option.
struct Setting {
  std::string name;
  std::vector<std::string> values;
};
using ReadSettings = std::function<absl::StatusOr<std::vector<Setting>>(const std::string& text)>;

// A program, or one of its commands. The program owns all commands and options.
class Command {
 public:
  explicit Command(const std::string& description, const std::string& name = "");
  ~Command();
  Command(const Command&) = delete;

  // The help lists the subcommands that are added from now on under `heading`.
  void BeginGroup(const std::string& heading) { heading_ = heading; }
  Command* add_subcommand(const std::string& name, const std::string& help);
  template <typename Value>
  Option* add_option(const std::string& name, Value& value, const std::string& help);
  template <typename Value>
  Option* add_option_function(const std::string& name,
                              const std::function<void(const Value&)>& take,
                              const std::string& help);
  Option* add_flag(const std::string& name, bool& value, const std::string& help);
  Option* add_flag_function(const std::string& name, std::function<void(int64_t)> take,
                            const std::string& help);
  // Adds a flag that prints `answer` and ends the program, as --version does.
  Option* AddAnswer(const std::string& name, const std::string& answer, const std::string& help);
  // Adds --config, which names a file of settings.
  void AddConfig(const std::string& help, ReadSettings read);
  void set_version_flag(const std::string& name, const std::string& version);

  Command* allow_extras();
  Command* callback(std::function<void()> call);
  Command* final_callback(std::function<void()> call);
  Command* footer(const std::string& text);
  Command* immediate_callback();
  Command* preparse_callback(std::function<void(size_t arguments)> call);
  Command* require_subcommand(int count);

  // Empty: the program goes on.
  std::optional<Stop> Parse(int argc, const char* const* argv);
  // The same, but it prints a usage error itself, and returns the exit code.
  std::optional<int> ParseOrExplain(int argc, const char* const* argv);

  std::string ConfigFile() const;
  const std::string& get_name() const;
  Option* get_option(const std::string& name) const;
  Option* get_option_no_throw(const std::string& name) const;
  std::vector<Option*> get_options() const;
  std::vector<Command*> get_subcommands() const;  // those that the command line names
  std::vector<Command*> AllSubcommands() const;
  bool got_subcommand(const std::string& name) const;
  std::string help() const;
  std::vector<std::string> remaining() const;

 private:
  struct Program;
  Command(Program* program, CLI::App* app);
  Command* Wrap(CLI::App* app) const;
  Option* Wrap(CLI::Option* option) const;

  const std::unique_ptr<Program> own_program_;  // null in a subcommand
  Program& program_;
  CLI::App& app_;
  std::string heading_ = "Subcommands";
};

}  // namespace sextant::args
