// See accounts.h.
#include "local-cluster/accounts.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "common/base/text.h"
#include "common/channel/peer_account.h"
#include "common/file/atomic_file.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

std::string OwnerOnlyPath(const std::string& dir) { return Text(dir, "/", kOwnerOnlyFile); }

bool HasOwnerOnlyFile(const std::string& dir) {
  std::error_code unknown;
  const bool exists = std::filesystem::exists(OwnerOnlyPath(dir), unknown);
  return exists || unknown;
}

}  // namespace

bool AdmitsOnlyOwner(const std::string& dir) {
  return HasOwnerOnlyFile(dir) ||
         std::ranges::any_of(LoadRegions(dir).value_or(std::vector<Region>()), HasOwnerOnlyFile,
                             &Region::dir);
}

absl::Status CloseToOtherAccounts(const std::string& dir) {
  return file::WriteAtomically(
      OwnerOnlyPath(dir),
      "Without TLS, this cluster admits only its own account and root. `sextant cluster up "
      "--insecure` ends that.\n");
}

absl::Status OpenToOtherAccounts(const std::string& dir, bool is_secure, bool runs) {
  if (is_secure) {
    return absl::InvalidArgumentError(
        Text("the cluster in ", dir,
             " has TLS: leave --insecure out, or name another folder with --dir"));
  }
  if (!HasOwnerOnlyFile(dir)) return absl::OkStatus();
  if (runs) {
    return absl::FailedPreconditionError(
        Text("the nodes in ", dir,
             " admit other accounts only after a restart: run `sextant cluster down` first"));
  }
  std::error_code error;
  std::filesystem::remove(OwnerOnlyPath(dir), error);
  return error ? CannotUse("write in", dir, error) : absl::OkStatus();
}

void SetOwnerOnly(bool is_owner_only, LaunchOptions* launch) {
  launch->drop_environment.emplace_back(channel::kOwnerOnlyVariable);
  if (is_owner_only) launch->add_environment.push_back(Text(channel::kOwnerOnlyVariable, "=1"));
}

}  // namespace sextant::cli
