// See usage_error.h.
#include "cli/command/usage_error.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "common/base/text.h"

namespace sextant::cli {
namespace {

constexpr size_t kNear = 2;  // letters added, left out or replaced

size_t Distance(const std::string& a, const std::string& b) {
  std::vector<size_t> row(b.size() + 1);  // from the letters of `a` so far to each beginning of `b`
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = std::exchange(row[0], i);
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = std::exchange(row[j], std::min({replaced, row[j] + 1, row[j - 1] + 1}));
    }
  }
  return row.back();
}

// As far as the line names nouns and verbs: "sextant cluster".
struct Named {
  const args::Command* command;
  std::string path;
};

Named FollowNames(const args::Command& app) {
  Named named{&app, app.get_name()};
  while (!named.command->get_subcommands().empty()) {
    named.command = named.command->get_subcommands().back();
    named.path += " " + named.command->get_name();
  }
  return named;
}

std::vector<std::string> CommandsOf(const args::Command& app) {
  std::vector<std::string> names;
  for (const args::Command* command : app.AllSubcommands()) {
    names.push_back(command->get_name());
  }
  return names;
}

// The first path on which a command of this name lies one step further down: "cluster status".
std::string FindBelow(const args::Command& app, const std::string& name) {
  for (const args::Command* noun : app.AllSubcommands()) {
    for (const std::string& verb : CommandsOf(*noun)) {
      if (verb == name) return Text(noun->get_name(), " ", verb);
    }
  }
  return "";
}

// What other programs call so is no misspelling, and the nearest word would mislead.
std::string AdviceFor(const std::string& command) {
  if (command == "sextant cluster stop") return "`down` stops all nodes, and `kill` some of them";
  if (command == "sextant cluster restart") return "run `down` and `up`, or `kill` and `start`";
  return "";
}

// The one of `words` that `word` was probably meant to be; empty: none is near.
std::string NearestWord(const std::string& word, const std::vector<std::string>& words) {
  const auto nearest = std::ranges::min_element(words, {}, std::bind_front(Distance, word));
  return nearest != words.end() && Distance(word, *nearest) <= kNear ? *nearest : "";
}

}  // namespace

std::string ExplainUsageError(const args::Command& app, const args::Stop& error) {
  const Named named = FollowNames(app);
  const std::vector<std::string> before = app.remaining(), unknown = named.command->remaining();
  if (named.command != &app && !before.empty()) {
    return Text(before.front(), " goes after the verb: ", named.path, " ",
                absl::StrJoin(before, " "));
  }
  const std::vector<std::string> commands = CommandsOf(*named.command);
  const bool lacks_command = !commands.empty() && error.kind == args::Stop::kIncomplete;
  if (lacks_command && unknown.empty()) return Text("specify a command:\n", named.command->help());
  if (lacks_command) {  // CLI11 finds that one is missing before it looks at what stands there
    if (const std::string advice = AdviceFor(Text(named.path, " ", unknown.front()));
        !advice.empty()) {
      return Text("there is no command '", unknown.front(), "': ", advice);
    }
    const std::string below = FindBelow(*named.command, unknown.front());
    const std::string meant = below.empty() ? NearestWord(unknown.front(), commands) : below;
    return Text("there is no command '", unknown.front(), "'",
                meant.empty() ? "" : Text(": did you mean '", meant, "'?"));
  }
  if (unknown.empty()) return error.message;
  return Text("`", named.path, "` does not take ", absl::StrJoin(unknown, " "));
}

}  // namespace sextant::cli
