// See accept_loss.h.
#include "cli/command/accept_loss.h"

#include <unistd.h>

#include <iostream>
#include <string>

#include "cli/operations/backup/storage_export.h"
#include "common/base/status.h"

namespace sextant::cli {
namespace {

void PrintPossibleLoss(const LastResort& left) {
  const compute::PossibleLoss& loss = left.loss;
  std::cerr << "The best state that is left ends at LSN " << left.lsn
            << ". Acknowledged commits after it may be missing.\n";
  if (loss.durable > left.lsn) {
    std::cerr << "The commits from there through LSN " << loss.durable
              << " were durable, and are missing.\n";
  }
  if (!loss.doubtful.empty()) {
    std::cerr << "may have had more  " << compute::JoinNames(loss.doubtful) << "\n";
  }
  if (!loss.absent.empty()) {
    std::cerr << "no copy answers    " << compute::JoinNames(loss.absent) << "\n";
  }
  if (loss.unproven.empty()) return;
  std::cerr << "Nothing shows that " << loss.unproven.size() << " protection group(s), first group "
            << loss.unproven.front() << ", are as new as the others. They may also lack earlier "
            << "commits, so run PRAGMA integrity_check afterwards.\n";
}

absl::Status AskToAcceptLoss() {
  if (isatty(STDIN_FILENO) != 1) {
    return absl::InvalidArgumentError("this may lose acknowledged commits: confirm with --yes");
  }
  std::cerr << "Continue without them? [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "yes") return absl::OkStatus();
  return absl::FailedPreconditionError("the loss was not accepted, so nothing was done");
}

}  // namespace

args::Option* AddLossFlags(args::Command* verb, LossFlags* flags) {
  args::Option* const accept = verb->add_flag(
      "--accept-loss", flags->accepts_loss,
      "Takes the best state that is left, down to one copy. It first says which commits may be "
      "missing, and asks.");
  verb->add_flag("--yes", flags->is_confirmed, "Answers the question of --accept-loss.")
      ->needs(accept);
  return accept;
}

absl::StatusOr<std::optional<Lsn>> AcceptLoss(const GlobalOptions& options, const LossFlags& flags,
                                              LossUse use) {
  if (!flags.accepts_loss) return std::nullopt;
  ASSIGN_OR_RETURN(const StoredVolume stored, ClusterOf(options)->Storage());
  ASSIGN_OR_RETURN(const std::optional<LastResort> left, FindLastResort(stored));
  if (!left) {
    std::cerr << "note: the copies that answer have every acknowledged commit\n";
    return std::nullopt;
  }
  PrintPossibleLoss(*left);
  if (use == LossUse::kRepair) {
    if (left->loss.durable > left->lsn) {
      return absl::FailedPreconditionError(
          "the storage nodes cannot take back commits that they know to be durable: save this "
          "state with `sextant volume export FILE --accept-loss --keep-collations`, and import it "
          "into a new database");
    }
    std::cerr << "A repair gives these commits up for good. Lost storage nodes may only return "
                 "with empty data directories. Restart the other compute nodes afterwards.\n";
  }
  if (!flags.is_confirmed) RETURN_IF_ERROR(AskToAcceptLoss());
  return left->lsn;
}

}  // namespace sextant::cli
