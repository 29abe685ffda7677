// See security.h.
#include "local-cluster/security.h"

#include <filesystem>
#include <utility>
#include <vector>

#include "common/auth/certificate.h"
#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/atomic_file.h"
#include "local-cluster/regions.h"

namespace sextant::cli {
namespace {

constexpr char kOperator[] = "operator";
constexpr absl::Duration kRenewBefore = absl::Hours(24 * 90);

std::string Folder(const std::string& dir) { return dir + "/tls"; }

absl::Status Ensure(const std::string& folder, const std::string& name,
                    const std::vector<std::string>& hosts) {
  if (auth::IsCertificateGood(folder, name, hosts, kRenewBefore)) return absl::OkStatus();
  return auth::MakeCertificate(folder, name, hosts);
}

// All regions of a database have one authority: that of the first one that has any. A named
// database has that of its cluster.
absl::Status ShareAuthority(const std::string& dir, const ClusterState& state) {
  std::vector<Region> regions = {{.dir = ClusterFolder(dir, state)}};
  if (!state.region.empty()) {
    ASSIGN_OR_RETURN(regions, LoadRegions(std::filesystem::path(dir).parent_path().string()));
  }
  std::error_code error;
  if (std::filesystem::exists(AuthorityPath(dir), error)) return absl::OkStatus();
  std::filesystem::create_directories(Folder(dir), error);
  for (const Region& region : regions) {
    if (!std::filesystem::exists(AuthorityPath(region.dir), error)) continue;
    // The certificate comes last and whole: an interrupted copy is repeated.
    for (const auto& [name, mode] :
         {std::pair("/ca-key.pem", file::kPrivate), std::pair("/ca.pem", file::kPublic)}) {
      ASSIGN_OR_RETURN(const std::string pem, file::Read(Folder(region.dir) + name));
      RETURN_IF_ERROR(file::WriteAtomically(Folder(dir) + name, pem, mode));
    }
    break;
  }
  return absl::OkStatus();
}

}  // namespace

std::string AuthorityPath(const std::string& dir) { return Folder(dir) + "/ca.pem"; }
std::string CertificatePath(const std::string& dir, const std::string& node) {
  return Text(Folder(dir), "/", node, ".pem");
}
std::string OperatorPath(const std::string& dir) { return CertificatePath(dir, kOperator); }

absl::Status EnsureCertificates(const std::string& dir, const ClusterState& state) {
  const std::string folder = Folder(dir);
  std::error_code error;  // the data is no less of a secret than the keys
  std::filesystem::permissions(dir, std::filesystem::perms::owner_all, error);
  if (error) return CannotUse("restrict access to", dir, error);
  if (!state.region.empty() || state.database.has_value()) {
    RETURN_IF_ERROR(ShareAuthority(dir, state));
  }
  RETURN_IF_ERROR(auth::MakeAuthority(folder));
  RETURN_IF_ERROR(Ensure(folder, kOperator, {}));
  for (const NodeState* node : state.servers()) {
    std::vector<std::string> hosts = {HostOf(node->listen), "localhost", "127.0.0.1"};
    // Programs and browsers come in by HTTP at another address of this host.
    if (!node->http.empty()) hosts.push_back(HostOf(node->http));
    if (node->is_edge()) hosts.push_back(HostOf(node->mysql));
    RETURN_IF_ERROR(Ensure(folder, node->name, hosts));
  }
  return absl::OkStatus();
}

}  // namespace sextant::cli
