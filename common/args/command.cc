// See command.h.
#include "common/args/command.h"

#include <CLI/CLI.hpp>
#include <iostream>
#include <map>
#include <set>
#include <sstream>
#include <utility>

namespace sextant::args {
namespace {

Check Share(CLI::Validator validator) {
  return std::make_shared<const CLI::Validator>(std::move(validator));
}

class SettingsFormat : public CLI::Config {
 public:
  explicit SettingsFormat(ReadSettings read) : read_(std::move(read)) {}

  std::vector<CLI::ConfigItem> from_config(std::istream& in) const override {
    std::ostringstream text;
    text << in.rdbuf();
    const absl::StatusOr<std::vector<Setting>> settings = read_(text.str());
    if (!settings.ok()) {
      throw CLI::ConfigError("config file: " + std::string(settings.status().message()));
    }
    std::vector<CLI::ConfigItem> items;
    for (const Setting& setting : *settings) {
      items.push_back({.name = setting.name, .inputs = setting.values});
    }
    return items;
  }

  std::string to_config(const CLI::App*, bool, bool, std::string) const override { return ""; }

 private:
  const ReadSettings read_;
};

}  // namespace

// --- checks

Check CheckBy(std::function<std::string(std::string&)> complaint, std::string label) {
  return Share(CLI::Validator(std::move(complaint), std::move(label)));
}
template <typename Number>
Check Range(Number least, Number most) {
  return Share(CLI::Range(least, most));
}
Check IsMember(std::vector<std::string> words) { return Share(CLI::IsMember(std::move(words))); }
Check IsMemberInAnyCase(std::vector<std::string> words) {
  return Share(CLI::IsMember(std::move(words), CLI::ignore_case));
}
Check IsMemberOfNumbers(std::vector<int> numbers) {
  return Share(CLI::IsMember(std::move(numbers)));
}
Check ExistingDirectory() { return Share(CLI::ExistingDirectory); }

void Reject(const std::string& message) { throw CLI::ValidationError(message); }
void Reject(const std::string& option, const std::string& message) {
  throw CLI::ValidationError(option, message);
}

// --- Option

Option* Option::allow_extra_args(bool is_allowed) {
  option_->allow_extra_args(is_allowed);
  return this;
}
Option* Option::capture_default_str() {
  option_->capture_default_str();
  return this;
}
Option* Option::check(const Check& check) {
  option_->check(*check);
  return this;
}
Option* Option::configurable(bool is_configurable) {
  option_->configurable(is_configurable);
  return this;
}
Option* Option::default_str(const std::string& text) {
  option_->default_str(text);
  return this;
}
Option* Option::delimiter(char separator) {
  option_->delimiter(separator);
  return this;
}
Option* Option::envname(const std::string& name) {
  option_->envname(name);
  return this;
}
Option* Option::excludes(Option* other) {
  option_->excludes(other->option_);
  return this;
}
Option* Option::needs(Option* other) {
  option_->needs(other->option_);
  return this;
}
Option* Option::required(bool is_required) {
  option_->required(is_required);
  return this;
}
Option* Option::transform(const Check& check) {
  option_->transform(*check);
  return this;
}
Option* Option::type_name(const std::string& name) {
  option_->type_name(name);
  return this;
}
Option* Option::TakeOneEachTime() {
  option_->multi_option_policy(CLI::MultiOptionPolicy::TakeAll)->expected(1);
  return allow_extra_args(false);
}

size_t Option::count() const { return option_->count(); }
bool Option::get_configurable() const { return option_->get_configurable(); }
std::string Option::get_envname() const { return option_->get_envname(); }
const std::vector<std::string>& Option::get_lnames() const { return option_->get_lnames(); }
std::string Option::get_type_name() const { return option_->get_type_name(); }
std::vector<std::string> Option::reduced_results() const { return option_->reduced_results(); }

// --- Command

struct Command::Program {
  Program(const std::string& description, const std::string& name) : app(description, name) {}
  CLI::App app;
  std::map<CLI::App*, std::unique_ptr<Command>> commands;
  std::map<CLI::Option*, Option> options;
};

Command::Command(const std::string& description, const std::string& name)
    : own_program_(std::make_unique<Program>(description, name)),
      program_(*own_program_),
      app_(program_.app) {}
Command::Command(Program* program, CLI::App* app) : program_(*program), app_(*app) {}
Command::~Command() = default;

Command* Command::Wrap(CLI::App* app) const {
  std::unique_ptr<Command>& command = program_.commands[app];
  if (command == nullptr) command.reset(new Command(&program_, app));
  return command.get();
}
Option* Command::Wrap(CLI::Option* option) const {
  return option == nullptr ? nullptr : &program_.options.try_emplace(option, option).first->second;
}

Command* Command::add_subcommand(const std::string& name, const std::string& help) {
  return Wrap(app_.add_subcommand(name, help)->group(heading_));
}
template <typename Value>
Option* Command::add_option(const std::string& name, Value& value, const std::string& help) {
  return Wrap(app_.add_option(name, value, help));
}
template <typename Value>
Option* Command::add_option_function(const std::string& name,
                                     const std::function<void(const Value&)>& take,
                                     const std::string& help) {
  return Wrap(app_.add_option_function<Value>(name, take, help));
}
Option* Command::add_flag(const std::string& name, bool& value, const std::string& help) {
  return Wrap(app_.add_flag(name, value, help));
}
Option* Command::add_flag_function(const std::string& name, std::function<void(int64_t)> take,
                                   const std::string& help) {
  return Wrap(app_.add_flag_function(name, std::move(take), help));
}
Option* Command::AddAnswer(const std::string& name, const std::string& answer,
                           const std::string& help) {
  const auto print = [answer] { throw CLI::CallForVersion(answer, 0); };
  return Wrap(app_.add_flag_callback(name, print, help)->configurable(false));
}
void Command::AddConfig(const std::string& help, ReadSettings read) {
  app_.set_config("--config", "", help)->configurable(false);
  app_.config_formatter(std::make_shared<SettingsFormat>(std::move(read)));
  app_.allow_config_extras(CLI::config_extras_mode::error);
}
void Command::set_version_flag(const std::string& name, const std::string& version) {
  app_.set_version_flag(name, version)->configurable(false);
}

Command* Command::allow_extras() {
  app_.allow_extras();
  return this;
}
Command* Command::callback(std::function<void()> call) {
  app_.callback(std::move(call));
  return this;
}
Command* Command::final_callback(std::function<void()> call) {
  app_.final_callback(std::move(call));
  return this;
}
Command* Command::footer(const std::string& text) {
  app_.footer(text);
  return this;
}
Command* Command::immediate_callback() {
  app_.immediate_callback();
  return this;
}
Command* Command::preparse_callback(std::function<void(size_t)> call) {
  app_.preparse_callback(std::move(call));
  return this;
}
Command* Command::require_subcommand(int count) {
  app_.require_subcommand(count);
  return this;
}

std::optional<Stop> Command::Parse(int argc, const char* const* argv) {
  try {
    app_.parse(argc, argv);
  } catch (const CLI::Success& success) {
    app_.exit(success);
    return Stop{.kind = Stop::kAnswered};
  } catch (const CLI::RequiredError& error) {
    return Stop{Stop::kIncomplete, error.what()};
  } catch (const CLI::ParseError& error) {
    return Stop{Stop::kWrong, error.what()};
  }
  return std::nullopt;
}

std::optional<int> Command::ParseOrExplain(int argc, const char* const* argv) {
  const std::optional<Stop> stop = Parse(argc, argv);
  if (!stop.has_value()) return std::nullopt;
  if (stop->kind == Stop::kAnswered) return 0;
  std::cerr << get_name() << ": " << stop->message << "\n";
  return kExitUsage;
}

std::string Command::ConfigFile() const { return app_.get_config_ptr()->as<std::string>(); }
const std::string& Command::get_name() const { return app_.get_name(); }
Option* Command::get_option(const std::string& name) const { return Wrap(app_.get_option(name)); }
Option* Command::get_option_no_throw(const std::string& name) const {
  return Wrap(app_.get_option_no_throw(name));
}
std::vector<Option*> Command::get_options() const {
  std::vector<Option*> options;
  for (CLI::Option* option : app_.get_options()) options.push_back(Wrap(option));
  return options;
}
std::vector<Command*> Command::get_subcommands() const {
  std::vector<Command*> commands;
  for (CLI::App* app : app_.get_subcommands()) commands.push_back(Wrap(app));
  return commands;
}
std::vector<Command*> Command::AllSubcommands() const {
  std::vector<Command*> commands;
  for (CLI::App* app : app_.get_subcommands([](CLI::App*) { return true; })) {
    commands.push_back(Wrap(app));
  }
  return commands;
}
bool Command::got_subcommand(const std::string& name) const { return app_.got_subcommand(name); }
std::string Command::help() const { return app_.help(); }
std::vector<std::string> Command::remaining() const { return app_.remaining(); }

// --- the types of values; a program that needs another one does not link

using Name = const std::string&;
using Words = std::vector<std::string>;
template Option* Command::add_option(Name, bool&, Name);
template Option* Command::add_option(Name, std::optional<int>&, Name);
template Option* Command::add_option(Name, double&, Name);
template Option* Command::add_option(Name, int&, Name);
template Option* Command::add_option(Name, int64_t&, Name);
template Option* Command::add_option(Name, uint32_t&, Name);
template Option* Command::add_option(Name, uint64_t&, Name);
template Option* Command::add_option(Name, std::string&, Name);
template Option* Command::add_option(Name, Words&, Name);
template Option* Command::add_option(Name, std::set<std::string>&, Name);
template Option* Command::add_option(Name, std::optional<uint32_t>&, Name);
template Option* Command::add_option(Name, std::optional<uint64_t>&, Name);
template Option* Command::add_option(Name, std::optional<std::string>&, Name);
template Option* Command::add_option_function(Name, const std::function<void(Name)>&, Name);
template Option* Command::add_option_function(Name, const std::function<void(const Words&)>&, Name);
template Check Range(double, double);
template Check Range(int, int);
template Check Range(uint32_t, uint32_t);
template Check Range(uint64_t, uint64_t);

}  // namespace sextant::args
