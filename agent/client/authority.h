// How a command gives a cluster the key of its certificate authority, and replaces that authority.
//
// The key is not in the catalog, which every certificate and every token can read. One machine in
// each zone gets it from the operator's folder, and signs for the others.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "agent/client/founding.h"
#include "agent/client/remote_cluster.h"

namespace sextant::fleet {

// MachineReport.authorities for the text of a ca.pem. It is never 0.
uint32_t ChecksumOfAuthorities(const std::string& text);

// The folder of the ca.pem that the command uses; empty without TLS.
std::string AuthorityFolderOf(const RemoteCluster& cluster);

// Notes in that folder, if it is writable, that the cluster `id` uses it. A rotation refuses a
// folder that another cluster uses, whose operator it would lock out.
void NoteUseOfAuthority(const RemoteCluster& cluster, uint64_t id);
// `dir` is the command's --dir, and the first of `regions` names the folder.
absl::Status CheckAuthorityIsUnshared(const std::vector<RemoteCluster*>& regions,
                                      const std::string& dir);

// Gives the key to SignersToAdd, if that folder has it.
absl::Status ShareAuthority(const RemoteCluster& cluster);

// The two steps of `sextant certificate rotate`, each of which can be repeated. The first of
// `regions` names the folder.
struct Rotation {
  std::vector<RemoteCluster*> regions;
  run::Deadline deadline;
  Progress progress;
  Progress announce;  // called before a key is replaced
};
// Makes an authority in FOLDER/next. All machines and FOLDER/ca.pem then trust both.
absl::Status BeginRotation(const Rotation& rotation);
// The machines and the folder get certificates of the new one, and trust the old one no longer.
absl::Status FinishRotation(const Rotation& rotation);

}  // namespace sextant::fleet
