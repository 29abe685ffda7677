// Whom a certificate of a cluster with agents stands for, and which ones are revoked. Pure.
//
// A machine's certificate changes every month, so its holder is revoked and not its serial number.
// Tokens are made without the cluster, which therefore knows them only by the time that each names.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace sextant::auth {

inline constexpr char kTokenName[] = "join-token";
// A certificate names its holder as holder-ID.sextant.invalid, its token as token-TIME and its
// cluster as cluster-ID, with the same ending. No host has such a name.
inline constexpr char kMarkSuffix[] = ".sextant.invalid";
inline constexpr char kHolderPrefix[] = "holder-";
inline constexpr char kTokenPrefix[] = "token-";
inline constexpr char kClusterPrefix[] = "cluster-";

struct Holder {
  enum class Kind { kOther, kToken, kMachine };  // kMachine: an agent has issued it with an id

  Kind kind = Kind::kOther;
  std::string name;  // the certificate's common name
  // kTokenName, or holder-ID, which renewals keep. Without an id, a member's certificate has
  // IdOfName, and any other has serial-NUMBER.
  std::string id;
  // When the token was made that it is or comes from, in Unix microseconds; 0 for release 0.4.0.
  std::optional<int64_t> token_time;
  std::string cluster;  // empty: it is valid in every cluster of its authority
};

inline std::string IdOfName(const std::string& name) { return "name-" + name; }

struct Revocations {
  std::vector<std::string> holders;  // ids of removed and replaced machines
  // Earlier tokens are revoked, and so are the certificates that were obtained with them, except
  // those of the machines that the cluster had then.
  int64_t tokens_before = 0;
  std::vector<std::string> kept_holders;
  // These are the ids of this cluster and its other regions. It is empty until all are known.
  std::vector<std::string> clusters;
  bool operator==(const Revocations&) const = default;

  // UNAUTHENTICATED: why it is refused.
  absl::Status Check(const Holder& holder) const {
    if (!holder.cluster.empty() && !clusters.empty() &&
        std::ranges::count(clusters, holder.cluster) == 0) {
      return absl::UnauthenticatedError("the certificate of " + holder.name +
                                        " is for another cluster, " + holder.cluster +
                                        ": check the addresses");
    }
    if (std::ranges::count(holders, holder.id) > 0) {
      return absl::UnauthenticatedError("the certificate of " + holder.name +
                                        " is revoked, because its machine was removed or replaced");
    }
    if (holder.token_time.value_or(tokens_before) >= tokens_before ||
        std::ranges::count(kept_holders, holder.id) > 0) {
      return absl::OkStatus();
    }
    return absl::UnauthenticatedError(
        holder.kind == Holder::Kind::kToken
            ? "the token is revoked: make a new one with `sextant token create`"
            : "the certificate of " + holder.name + " is revoked, together with its token");
  }
};

}  // namespace sextant::auth
