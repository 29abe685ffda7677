// See branch_trial.h.
#include "fault/operations/branch_trial.h"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "common/base/status.h"
#include "common/base/text.h"
#include "fault/operations/change_consumer.h"

namespace sextant::fault {
namespace {

constexpr char kBranchName[] = "trial";
// The copy of these 10 MB outlasts the first faults.
constexpr int kTrialRows = 500, kTrialRowBytes = 20'000;

// The table `trial` of one database, and what it must hold.
class TrialSide {
 public:
  TrialSide(Deployment* deployment, std::string volume)
      : deployment_(deployment), volume_(std::move(volume)) {}

  TrialSide BranchAt(std::string volume) const {
    TrialSide branch = *this;
    branch.volume_ = std::move(volume);
    return branch;
  }
  const std::string& volume() const { return volume_; }

  // A fault may leave the outcome unknown, so every statement can be repeated.
  absl::Status Run(const std::string& sql) {
    return deployment_->Await([&] { return Output(sql).status(); });
  }

  // Fills rows with a letter or with zeros, or deletes them, which frees their pages.
  absl::Status Change(int first, int last, char fill) {
    for (int key = first; key <= last; ++key) {
      if (fill == kDeleted) {
        fills_.erase(key);
      } else {
        fills_[key] = fill;
      }
    }
    if (fill == kDeleted)
      return Run(Text("DELETE FROM trial WHERE k BETWEEN ", first, " AND ", last));
    return Run(Text("WITH RECURSIVE n(i) AS (SELECT ", first, " UNION ALL SELECT i + 1 FROM n ",
                    "WHERE i < ", last, ") REPLACE INTO trial SELECT i, ", BlobOf(Text(int{fill})),
                    " FROM n"));
  }

  absl::Status ChangeAtRandom(Prng* prng) {
    for (const char fill : {kDeleted, '\0', static_cast<char>('b' + prng->Below(20))}) {
      const auto first = static_cast<int>(prng->Between(1, kTrialRows));
      RETURN_IF_ERROR(Change(first, first + static_cast<int>(prng->Below(40)), fill));
    }
    return absl::OkStatus();
  }

  absl::Status Check() {
    std::string expected;
    for (const auto& [key, fill] : fills_) expected += Text(key, "|", int{fill}, "|1\n");
    const std::string fill =
        "iif(substr(v, 1, 1) = x'00', 0, unicode(CAST(substr(v, 1, 1) AS TEXT)))";
    std::string found;
    RETURN_IF_ERROR(deployment_->Await([&]() -> absl::Status {
      ASSIGN_OR_RETURN(found, Output(Text("SELECT k, ", fill, ", v = ", BlobOf(fill),
                                          " FROM trial ORDER BY k")));
      return absl::OkStatus();
    }));
    if (found == expected) return absl::OkStatus();
    const auto at = std::ranges::mismatch(found, expected).in1 - found.begin();
    return absl::DataLossError(Text(volume_, " has other rows than were written to it: ",
                                    found.substr(std::max<ptrdiff_t>(at - 12, 0), 40)));
  }

 private:
  static constexpr char kDeleted = '-';

  static std::string BlobOf(const std::string& code) {
    return Text("iif(", code, " = 0, zeroblob(", kTrialRowBytes, "), CAST(printf('%.*c', ",
                kTrialRowBytes, ", char(", code, ")) AS BLOB))");
  }
  absl::StatusOr<std::string> Output(const std::string& sql) {
    return deployment_->sextant().Output(
        deployment_->On(volume_, {"sql", "--mode", "list", "-e", sql}));
  }

  Deployment* deployment_;
  std::string volume_;
  std::map<int, char> fills_;
};

absl::StatusOr<nlohmann::json> DescribeBranch(Deployment* deployment, const Words& command) {
  ASSIGN_OR_RETURN(const nlohmann::json said,
                   deployment->sextant().Json(Joined(command, {"--dir", deployment->root()})));
  return said.at("branches").at(0).at("branch");
}

}  // namespace

absl::Status TryBranch(Deployment* deployment, CopyLog* copies, const BranchFaults& faults,
                       Prng* prng) {
  CommandLine& sextant = deployment->sextant();
  TrialSide parent(deployment, deployment->primary());
  RETURN_IF_ERROR(parent.Run("CREATE TABLE IF NOT EXISTS trial(k INTEGER PRIMARY KEY, v)"));
  RETURN_IF_ERROR(parent.Change(1, kTrialRows, 'a'));
  RETURN_IF_ERROR(parent.ChangeAtRandom(prng));
  ASSIGN_OR_RETURN(const nlohmann::json created,
                   DescribeBranch(deployment, {"branch", "create", kBranchName}));
  RETURN_IF_ERROR(deployment->FindNodes());
  TrialSide branch = parent.BranchAt(cli::DatabasePath(deployment->root(), kBranchName));
  const auto check = [&]() -> absl::Status {
    RETURN_IF_ERROR(parent.Check());
    RETURN_IF_ERROR(branch.Check());
    const std::string file = copies->NewFile();
    RETURN_IF_ERROR(sextant.Run(deployment->On(branch.volume(), {"volume", "export", file})));
    return copies->Add(file,
                       {.name = "a branch", .as_of_lsn = Lsn(created.at("lsn").get<uint64_t>())});
  };

  std::vector<std::function<absl::Status()>> steps = {
      [&] { return faults.kill_writer(branch.volume()); },
      [&] { return faults.kill_writer(parent.volume()); }, [&] { return parent.Run("VACUUM"); },
      [&]() -> absl::Status {
        RETURN_IF_ERROR(faults.kill_zone());
        RETURN_IF_ERROR(branch.ChangeAtRandom(prng));
        RETURN_IF_ERROR(branch.Check());
        return faults.start_zone();
      }};
  if (faults.go_back != nullptr) {
    steps.emplace_back([&]() -> absl::Status {
      RETURN_IF_ERROR(faults.go_back());
      RETURN_IF_ERROR(branch.ChangeAtRandom(prng));
      RETURN_IF_ERROR(parent.ChangeAtRandom(prng));
      RETURN_IF_ERROR(check());
      return faults.upgrade();
    });
  }
  for (size_t i = steps.size(); i > 1; --i) std::swap(steps[i - 1], steps[prng->Below(i)]);
  // A VACUUM writes every page, and so leaves the copy nothing to do for the later steps.
  steps.insert(steps.begin() + static_cast<ptrdiff_t>(prng->Between(2, steps.size())),
               [&] { return branch.Run("VACUUM"); });
  for (const auto& step : steps) {
    RETURN_IF_ERROR(branch.ChangeAtRandom(prng));
    RETURN_IF_ERROR(step());
    RETURN_IF_ERROR(parent.ChangeAtRandom(prng));
    if (&step != &steps.front()) continue;
    RETURN_IF_ERROR(check());
    // The name is dormant in the branch, and can be removed there without harm to the parent.
    RETURN_IF_ERROR(
        sextant.Run(deployment->On(branch.volume(), {"consumer", "remove", kConsumerName})));
  }
  RETURN_IF_ERROR(deployment->Await([deployment]() -> absl::Status {
    ASSIGN_OR_RETURN(const nlohmann::json now, DescribeBranch(deployment, {"branch", "list"}));
    if (now.at("state") == "copied") return absl::OkStatus();
    return absl::UnavailableError(Text("the branch is ", now.at("state").get<std::string>(), " ",
                                       now.at("trouble").get<std::string>()));
  }));
  // The next writer has no page from before the end of the copy in its cache.
  RETURN_IF_ERROR(faults.kill_readers(branch.volume()));
  RETURN_IF_ERROR(faults.kill_writer(branch.volume()));
  RETURN_IF_ERROR(check());
  RETURN_IF_ERROR(parent.Run("DROP TABLE IF EXISTS trial"));
  return sextant.Run({"database", "drop", kBranchName, "--yes", "--dir", deployment->root()});
}

}  // namespace sextant::fault
