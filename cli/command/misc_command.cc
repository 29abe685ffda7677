// `sextant version` and `sextant completion bash`.
#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/strings/str_join.h"
#include "cli/operations/cluster/cluster.h"
#include "common/base/status.h"
#include "common/rpc/flags.h"
#include "sql/sqlite/version.h"

namespace sextant::cli {
namespace {

constexpr char kScriptBegin[] =
    R"sh(# Completion of `sextant` for bash. Use: source <(sextant completion bash)
_sextant() {
  local word path=sextant words="" folder=() i
  local current="${COMP_WORDS[COMP_CWORD]}" before="${COMP_WORDS[COMP_CWORD-1]}"
  for ((i = 1; i < COMP_CWORD; i++)); do
    word="${COMP_WORDS[i]}"
    [[ "${COMP_WORDS[i-1]}" == --dir ]] && folder=(--dir "$word")
    [[ "$word" == [a-z]* && "${COMP_WORDS[i-1]}" != --* ]] && path+=" $word"
  done
  nodes() { sextant completion nodes "${folder[@]}" "$@" 2>/dev/null; }
  case "$path" in
)sh";
constexpr char kScriptMiddle[] = R"sh(  esac
  case "$path" in
    "sextant cluster kill"* | "sextant cluster start"* | "sextant cluster pause"* | "sextant cluster resume"* | \
    "sextant node restart"* | "sextant node remove"*)
      words+=" $(nodes)" ;;
    "sextant promote") words+=" $(nodes --compute)" ;;
    "sextant fault run") words+=" all $(sextant fault list | cut -d' ' -f1)" ;;
  esac
  case "$path $before" in
    "sextant sql --node") words="$(nodes --compute)" ;;
    "sextant segment "*" --from" | "sextant segment "*" --to") words="$(nodes --storage)" ;;
    *" --dir" | *" --config") COMPREPLY=($(compgen -f -- "$current")); return ;;
)sh";
constexpr char kScriptEnd[] = R"sh(  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _sextant sextant
)sh";

// One case per command path: its verbs, or its flags.
void PrintWords(args::Command* app, const std::string& path) {
  std::vector<std::string> words;
  for (args::Command* child : app->AllSubcommands()) words.push_back(child->get_name());
  for (const args::Option* option : app->get_options()) {
    for (const std::string& name : option->get_lnames()) words.push_back("--" + name);
  }
  std::cout << "    \"" << path << "\") words=\"" << absl::StrJoin(words, " ") << "\" ;;\n";
  for (args::Command* child : app->AllSubcommands())
    PrintWords(child, path + " " + child->get_name());
}

// One case per flag that takes one of a few values: CLI11 shows them as "TEXT:{table,json}".
void PrintValues(args::Command* app, const std::string& path) {
  for (const args::Option* option : app->get_options()) {
    const std::string type = option->get_type_name();
    const size_t begin = type.find('{'), end = type.find('}');
    if (end == std::string::npos || option->get_lnames().empty()) continue;
    std::string values = type.substr(begin + 1, end - begin - 1);
    std::replace(values.begin(), values.end(), ',', ' ');
    std::cout << "    \"" << path << " --" << option->get_lnames().front() << "\") words=\""
              << values << "\" ;;\n";
  }
  for (args::Command* child : app->AllSubcommands())
    PrintValues(child, path + " " + child->get_name());
}

int PrintBashCompletion(args::Command* app) {
  std::cout << kScriptBegin;
  PrintWords(app, "sextant");
  std::cout << kScriptMiddle;
  PrintValues(app, "sextant");
  std::cout << kScriptEnd;
  return kExitOk;
}

// What a verb may be given as a target in the cluster of --dir.
absl::Status PrintNodes(const GlobalOptions& options, const NodeKinds& only) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ClusterOf(options)->NodeNames(only));
  for (const std::string& name : names) std::cout << name << "\n";
  return absl::OkStatus();
}

}  // namespace

void AddMiscCommands(args::Command* app, Cli* cli) {
  AddVerb(app, cli, "version", "Prints the version.", Target::kNone, [](const GlobalOptions&) {
    std::cout << sql::WithSqliteVersion(rpc::VersionLine("sextant")) << "\n";
    return kExitOk;
  });
  args::Command* completion = AddNoun(app, "completion", "Prints a completion script for a shell.");
  AddVerb(completion, cli, "bash", "For bash: source <(sextant completion bash).", Target::kNone,
          [app](const GlobalOptions&) { return PrintBashCompletion(app); });
  auto only = std::make_shared<NodeKinds>();
  args::Command* const nodes =
      AddVerb(completion, cli, "nodes", "Prints the node names of the cluster in --dir.",
              Target::kDatabaseInDir, PrintNodes, only);
  args::Option* const compute =
      nodes->add_flag("--compute", only->compute, "Prints compute nodes only.");
  nodes->add_flag("--storage", only->storage, "Prints storage nodes only.")->excludes(compute);
}

}  // namespace sextant::cli
