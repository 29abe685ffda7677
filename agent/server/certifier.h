// Certifier: renews the certificate of a machine, and signs for others if the machine has the key
// of the authority. It does nothing without TLS, or with the operator's own certificates.
//
// Thread-safety: all methods from any thread.
#pragma once

#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "agent/server/server_plan.h"
#include "common/auth/revocation.h"

namespace sextant::fleet {

class Certifier {
 public:
  explicit Certifier(const MachineSetup* setup) : setup_(*setup) {}

  // Those that the machine's files trust now, as MachineReport has them.
  uint32_t authorities() const;
  // Fills in `certificate`, `certificate_names_cluster` and `can_sign`.
  void Describe(MachineReport* machine) const;

  // `host`: at which others reach the machine. It may block.
  bool IsDue(const std::string& host) const;
  // UNAVAILABLE: no machine that has the key answers.
  absl::Status Renew(const FleetState& state, const std::string& machine, const std::string& host);
  // For an agent that may become a signer of a cluster which release 0.4.0 has set up.
  void TakeKeyFromCatalog(const FleetState& state);
  void DeleteKey() const;

  // See AgentService. `stamp` is that of this agent's catalog.
  absl::StatusOr<v1::SignResponse> Sign(const CatalogStamp& stamp, const auth::Holder& caller,
                                        const v1::SignRequest& request) const;
  absl::Status UseAuthority(const v1::UseAuthorityRequest& request);

 private:
  bool is_used() const { return !setup_.flags.is_insecure && setup_.flags.tls_cert.empty(); }
  std::string signer_path() const { return setup_.dir + "/tls/signer.pem"; }
  // The certificate of the authority and its key; empty if this machine cannot sign.
  std::string Signer() const;
  bool FitsAuthority(const std::string& signer) const;
  std::vector<std::string> Hosts(const std::string& host) const;
  absl::StatusOr<v1::SignResponse> AskSigner(const FleetState& state,
                                             const v1::SignRequest& request) const;

  const MachineSetup& setup_;
  std::mutex mutex_;  // held while files are replaced
};

}  // namespace sextant::fleet
