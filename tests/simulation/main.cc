// sextant-simulator: the deterministic simulator's command line. tests/simulation/README.md
// describes it.
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <set>
#include <string>

#include "common/base/text.h"
#include "tests/simulation/run/build_info.h"
#include "tests/simulation/run/runner.h"

namespace sextant::simulation {
namespace {

// Situations that so many seeds must have met.
constexpr uint64_t kSeedsThatMeetAll = 5000;
// With --distant-zones, overlapping batches are frequent enough to require of a short sweep.
constexpr uint64_t kSeedsThatOverlap = 6;

struct Flags {
  uint64_t seed = 0;
  std::string seeds;
  uint64_t fresh = 0;
  std::string mutant;
  RunOptions run;
};

// "7-20" or "7".
bool ParseRange(const std::string& text, RunOptions* run) {
  const size_t dash = text.find('-');
  try {
    run->first_seed = std::stoull(text.substr(0, dash));
    run->last_seed =
        dash == std::string::npos ? run->first_seed : std::stoull(text.substr(dash + 1));
  } catch (const std::exception&) {
    return false;
  }
  return run->first_seed <= run->last_seed;
}

// Becomes the mutant's own binary, which lies beside this one.
int ExecMutant(const std::string& mutant, char** argv) {
  const std::filesystem::path self = std::filesystem::read_symlink("/proc/self/exe");
  const std::string path =
      (self.parent_path() / "mutants" / ("sextant-simulator-" + mutant)).string();
  std::vector<char*> arguments = {const_cast<char*>(path.c_str())};
  for (char** arg = argv + 1; *arg != nullptr; ++arg) {
    const std::string_view text = *arg;
    if (text == "--mutant" && arg[1] != nullptr) {
      ++arg;
    } else if (!text.starts_with("--mutant=")) {
      arguments.push_back(*arg);
    }
  }
  arguments.push_back(nullptr);
  execv(path.c_str(), arguments.data());
  std::fprintf(stderr,
               "mutant %s is not built: %s is missing. Build it with\n"
               "  cmake --build build --target sextant-simulator-mutants\n"
               "The mutants there are: tests/simulation/mutants/mutants.json\n",
               mutant.c_str(), path.c_str());
  return 2;
}

// Situations that a sweep of `seeds` seeds need not meet.
std::set<Rare> NotWanted(const RunOptions& run, uint64_t seeds) {
  const RegionChoice& regions = run.regions;
  // That an evening could not be judged in full is told, not wanted.
  std::set<Rare> rares = {Rare::kTooFewForDrill, Rare::kRemovedNodeHadJoined};
  if (!regions.changes_members) rares.insert(Rare::kMirrorChangedMembers);
  if (regions.changes_members) rares.insert(Rare::kMirrorMissedGrowth);
  if (run.has_no_journal) rares.insert({Rare::kJournalFileReused, Rare::kBatchMoved});
  if (!run.has_distant_zones) rares.insert(Rare::kFourBatchesInFlight);
  if (!run.drills_stalls) rares.insert(Rare::kBlockedByHungDisks);
  if (!run.repairs) {
    rares.insert({Rare::kExportedFromThree, Rare::kRepairInterrupted, Rare::kLostNodeReturned,
                  Rare::kVolumeRepaired});
  }
  if (run.has_records) {
    rares.insert({Rare::kWaitedForGrowth, Rare::kVolumeFull});  // of the clients of pages
  } else {
    rares.insert({Rare::kLeaderFenced, Rare::kGapRefused, Rare::kRepetitionAcknowledged,
                  Rare::kRecordsAtReader, Rare::kTrimMetCursor, Rare::kChunkReclaimed});
  }
  if (!regions.copies_pages) rares.insert(Rare::kRegionCopiedPages);
  if (!regions.is_on) {
    rares.insert({Rare::kTwoMirrorsOpen, Rare::kMirrorMissedGrowth, Rare::kRegionPromoted,
                  Rare::kEdgePassedRegionOver});
  }
  for (size_t i = 0; i < kRares; ++i) {
    const auto rare = static_cast<Rare>(i);
    const bool is_of_shards = rare >= Rare::kCommitAcrossShards;
    const bool is_forced = !is_of_shards && rare >= Rare::kRegionPromotedByForce;
    const bool is_of_fleet = rare >= Rare::kMovedForRepair && rare < Rare::kRegionPromotedByForce;
    const bool is_frequent = rare == Rare::kFourBatchesInFlight;
    if (seeds < (is_frequent ? kSeedsThatOverlap : kSeedsThatMeetAll)) rares.insert(rare);
    if (run.has_copies || run.is_branch || is_of_shards != run.has_shards) rares.insert(rare);
    if (run.has_small_disks || run.cuts_off_writer || run.draws_worlds) rares.insert(rare);
    if (is_forced != regions.is_forced || is_of_fleet != run.has_fleet) rares.insert(rare);
  }
  return rares;
}

int Run(Flags* flags) {
  RunOptions& run = flags->run;
  run.commit = CommitOfSources();
  const std::string mutant = MutantName();
  run.replay = "build/bin/sextant-simulator" + (mutant.empty() ? "" : " --mutant " + mutant);
  if (run.repairs) run.replay += " --repair";
  if (run.drills_stalls) run.replay += " --stalls";
  if (run.has_small_disks) run.replay += " --small-disks";
  if (run.cuts_off_writer) run.replay += " --cut-off-writer";
  if (run.draws_worlds) run.replay += " --worlds";
  if (run.has_fleet) run.replay += " --placement";
  if (run.is_branch) run.replay += " --branches";
  if (run.has_copies) run.replay += " --copies";
  if (run.has_records) run.replay += " --records";
  if (run.has_shards) run.replay += " --shards";
  if (run.has_many_groups) run.replay += " --many-groups";
  if (run.has_distant_zones) run.replay += " --distant-zones";
  if (run.damages_ends) run.replay += " --damaged-ends";
  if (run.has_rebuilds) run.replay += " --rebuilds";
  if (run.has_rivals) run.replay += " --rivals";
  if (run.has_no_journal) run.replay += " --no-journal";
  if (run.sql_variant != 0) run.replay += " --sql-variant " + std::to_string(run.sql_variant);
  if (run.regions.is_on) run.replay += " --regions";
  if (run.regions.is_daily) run.replay += " --every-day";
  if (run.regions.changes_members) run.replay += " --changed-regions";
  if (run.regions.copies_pages) run.replay += " --copied-regions";
  if (run.regions.is_forced) run.replay += " --forced-promotions";
  if (flags->fresh > 0) {
    run.first_seed = static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch() /
                                           std::chrono::microseconds(1));
    run.last_seed = run.first_seed + flags->fresh - 1;
    std::printf("fresh seeds %llu-%llu\n", static_cast<unsigned long long>(run.first_seed),
                static_cast<unsigned long long>(run.last_seed));
  }
  const auto start = std::chrono::steady_clock::now();
  const RunResult result = RunSeeds(run);
  const double seconds =
      std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
  const std::string never = NeverMet(result.report, NotWanted(run, result.report.seeds));
  if (!never.empty()) std::printf("situations that were never met: %s\n", never.c_str());
  std::printf("%s: %s%s\n  %.1f seeds a second, %llu violations\n",
              result.failures == 0 && never.empty() ? "ok" : "FAILED",
              mutant.empty() ? "" : ("mutant " + mutant + ", ").c_str(),
              Summary(result.report).c_str(), static_cast<double>(result.report.seeds) / seconds,
              static_cast<unsigned long long>(result.failures));
  return result.failures == 0 && never.empty() ? 0 : 1;
}

void AddLastingFaults(CLI::App* app, RunOptions* run) {
  auto* disks =
      app->add_flag("--small-disks", run->has_small_disks,
                    "Writes more log than the disks hold, while one is full or a zone is down");
  auto* cut = app->add_flag("--cut-off-writer", run->cuts_off_writer,
                            "Cuts off the writer's zone, which clients still reach");
  cut->excludes(disks);
  auto* worlds =
      app->add_flag("--worlds", run->draws_worlds,
                    "Draws the state of every link and member, and reports the longest pause");
  worlds->excludes("--small-disks", "--cut-off-writer", "--records");
  for (auto* option : {disks, cut, worlds}) {
    option->excludes("--regions", "--repair", "--forced-promotions", "--placement", "--many-groups",
                     "--shards", "--stalls", "--branches", "--copies", "--damaged-ends",
                     "--rebuilds", "--rivals");
  }
}

int Main(int argc, char** argv) {
  CLI::App app(
      "Simulates days of a Sextant volume: the real state machines under faulty networks, disks "
      "and\n"
      "processes, judged by checkers. Exit status 0: no rule was broken. 1: one was, and the seed\n"
      "and the command that repeats it were printed. 2: the command line is wrong.");
  Flags flags;
  auto* seed = app.add_option("--seed", flags.seed, "Runs this one seed");
  auto* seeds =
      app.add_option("--seeds", flags.seeds, "Runs seeds FROM-TO, both included (default 1-100)");
  auto* fresh = app.add_option("--fresh", flags.fresh,
                               "Runs so many seeds from a first one that the time of day gives");
  seed->excludes(seeds);
  fresh->excludes(seed)->excludes(seeds);
  app.add_option(
      "--mutant", flags.mutant,
      "Runs the simulator with a rule of the code under test broken, for example M3; the\n"
      "table is tests/simulation/mutants/mutants.json");
  app.add_option("--jobs", flags.run.jobs, "Spreads the seeds over so many processes (default 1)")
      ->check(CLI::Range(1, 256));
  app.add_flag("--twice", flags.run.is_twice, "Runs each seed twice and compares the traces");
  app.add_flag("--keep-going", flags.run.keeps_going, "Goes on after a seed that broke a rule");
  app.add_flag("--regions", flags.run.regions.is_on,
               "Has a second region on one day in five, which keeps the log of the first");
  app.add_flag("--every-day", flags.run.regions.is_daily,
               "With --regions: has the second region on every day")
      ->needs("--regions");
  app.add_flag("--changed-regions", flags.run.regions.changes_members,
               "With --regions: the second region has spares, and replaces members")
      ->needs("--regions");
  app.add_flag("--copied-regions", flags.run.regions.copies_pages,
               "With --regions: the second region copies pages, where the log is collected")
      ->needs("--regions");
  app.add_flag("--many-groups", flags.run.has_many_groups,
               "Follows the rules for large volumes, with up to 300 protection groups");
  app.add_flag("--damaged-ends", flags.run.damages_ends,
               "Damages the last frames of journals often, and nothing else");
  app.add_flag("--rebuilds", flags.run.has_rebuilds,
               "Rebuilds members from pages often, on disks that lose page writes");
  app.add_flag("--rivals", flags.run.has_rivals,
               "Replaces writers that are cut off often, and nothing else");
  app.add_flag("--no-journal", flags.run.has_no_journal,
               "Runs all storage nodes without a journal, as a third of the seeds do");
  app.add_option("--sql-variant", flags.run.sql_variant,
                 "Draws other SQL transactions under the same plan of faults");
  app.add_flag("--repair", flags.run.repairs,
               "Loses three members after the faults of each run, and repairs the volume")
      ->excludes("--regions");
  app.add_flag("--forced-promotions", flags.run.regions.is_forced,
               "Runs three regions that are lost, cut off and promoted by force")
      ->excludes("--regions", "--repair", "--no-journal");
  app.add_flag("--placement", flags.run.has_fleet,
               "Runs 9 to 18 storage nodes, on which two controllers place the groups")
      ->excludes("--regions", "--repair", "--forced-promotions");
  app.add_flag("--records", flags.run.has_records,
               "Makes the volume raw, and runs rival leaders and consumers on its record logs")
      ->excludes("--regions", "--forced-promotions", "--placement", "--many-groups");
  app.add_flag("--shards", flags.run.has_shards,
               "Runs a sharded database with two routers, and splits its shards")
      ->excludes("--regions", "--repair", "--forced-promotions", "--placement", "--records",
                 "--many-groups", "--no-journal", "--sql-variant");
  app.add_flag("--stalls", flags.run.drills_stalls,
               "Silences connections and hangs disks after the faults of each run, and checks "
               "that each fault ends or shows")
      ->excludes("--forced-promotions", "--placement", "--shards");
  app.add_flag("--branches", flags.run.is_branch,
               "Makes the volume a branch, which reads and copies the pages of a parent")
      ->excludes("--regions", "--repair", "--forced-promotions", "--placement", "--records",
                 "--many-groups", "--no-journal", "--sql-variant", "--shards", "--stalls");
  app.add_flag("--copies", flags.run.has_copies,
               "Restores, clones or moves the data directories of storage nodes")
      ->excludes("--regions", "--repair", "--forced-promotions", "--placement", "--records",
                 "--many-groups", "--no-journal", "--sql-variant", "--shards", "--stalls");
  AddLastingFaults(&app, &flags.run);
  app.add_flag("--distant-zones", flags.run.has_distant_zones,
               "Delays messages between zones, and lets up to 32 small batches overlap")
      ->excludes("--regions", "--forced-promotions", "--placement", "--shards", "--branches",
                 "--copies", "--small-disks", "--cut-off-writer", "--damaged-ends", "--worlds");
  app.add_flag("--verbose", flags.run.is_verbose,
               "Tells the story of each seed, with simulated times");
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  if (!flags.mutant.empty()) return ExecMutant(flags.mutant, argv);
  flags.run.first_seed = 1;
  flags.run.last_seed = 100;
  if (seed->count() > 0) flags.run.first_seed = flags.run.last_seed = flags.seed;
  if (!flags.seeds.empty() && !ParseRange(flags.seeds, &flags.run)) {
    std::fprintf(stderr, "--seeds must be FROM-TO, as in 1-1000, not %s\n", flags.seeds.c_str());
    return 2;
  }
  return Run(&flags);
}

}  // namespace
}  // namespace sextant::simulation

int main(int argc, char** argv) { return sextant::simulation::Main(argc, argv); }
