// See directory.h.
#include "client/directory.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
#include "common/rpc/database_address.h"
#include "common/run/thread.h"

namespace sextant::client {
namespace {

std::string Outdated(const NodeBook& book, const std::string& address) {
  if (!book.IsOutdated(address)) return "";
  VolumeEpoch newest;
  for (const auto& [volume, claim] : book.claims().all()) newest = std::max(newest, claim.epoch);
  return Text(", but a promotion has reached epoch ", newest);
}

}  // namespace

Directory::Directory(std::vector<std::string> endpoints, uint64_t seed, Transport* transport,
                     absl::Duration refresh_interval)
    : transport_(*transport),
      refresh_interval_(refresh_interval),
      database_addresses_(rpc::DatabaseAddressesIn(endpoints)),
      book_(rpc::NodeAddressesIn(std::move(endpoints))),
      prng_(seed) {}

std::optional<std::string> Directory::Pick(Preference preference) {
  if (preference == Preference::kOnly && book_.addresses().empty()) return std::nullopt;
  const std::vector<std::string> choices = book_.Choices(preference, book_.login_target());
  if (choices.empty()) return std::nullopt;
  return choices[prng_.Below(choices.size())];
}

std::optional<std::string> Directory::PickIfInformed(Preference preference) {
  std::lock_guard lock(mutex_);
  std::optional<std::string> picked = Pick(preference);
  if (!picked.has_value() || preference == Preference::kOnly) return picked;
  const bool is_best = preference == Preference::kWriter && book_.IsFit(*picked);
  return is_best || !book_.has_unasked() ? picked : std::nullopt;
}

bool Directory::IsInDoubt(const std::string& address) const {
  return doubted_.contains(address) || !book_.IsFit(address);
}

// A name can pass to a new database or to a copy, in which the client's positions mean nothing.
bool Directory::IsOfOtherVolume(const NodeReport& report) {
  if (database_addresses_.empty() || report.volume == VolumeId()) return false;
  if (report.phase == NodePhase::kOpen) volumes_.try_emplace(report.region, report.volume);
  const auto first = volumes_.find(report.region);
  return first != volumes_.end() && first->second != report.volume;
}

void Directory::Hear(const NodeReport& report) {
  if (IsOfOtherVolume(report)) {
    book_.Heard({.address = report.address});
    said_[report.address] = "serves another volume than before: restart the client to use that";
    return;
  }
  if (rpc::NamesDatabase(report.address)) {
    for (const NodeReport::Named& named : report.compute_nodes) book_.Hint("", named.address);
  } else {
    book_.Heard(report);
  }
  said_[report.address] = said_[report.NodeAddress()] = report.said;
  refresh_at_[report.NodeAddress()] = run::Now() + refresh_interval_;
}

void Directory::Poll(const std::vector<std::string>& addresses) {
  transport_.Ask(addresses, [this](const NodeReport& report) {
    std::lock_guard lock(mutex_);
    Hear(report);
    return false;
  });
}

void Directory::Refresh(const std::string& address, Preference preference, bool is_stream) {
  std::unique_lock lock(mutex_);
  if (preference == Preference::kOnly || run::Now() < refresh_at_[address]) return;
  std::vector<std::string> watched = book_.CutOffReaders();
  const bool awaits_reader = preference != Preference::kWriter && !watched.empty();
  if (!is_stream && !awaits_reader && !IsInDoubt(address) && address == book_.Writer()) return;
  refresh_at_[address] = run::Now() + refresh_interval_;  // Other threads need not poll as well.
  if (!IsInDoubt(address)) {
    watched.push_back(address);
    lock.unlock();
    Poll(watched);
    lock.lock();
    if (!IsInDoubt(address)) return;
  }
  lock.unlock();
  Ask(preference);
}

void Directory::Ask(Preference preference) {
  while (AskOnce(preference)) {
  }
  std::lock_guard lock(mutex_);
  doubted_.clear();
}

bool Directory::AskOnce(Preference preference) {
  std::vector<std::string> addresses;
  {
    std::lock_guard lock(mutex_);
    addresses = book_.addresses();
    // Nodes that were given beside the name have just been resolved.
    if (addresses.empty() || !said_.empty()) {
      addresses.insert(addresses.end(), database_addresses_.begin(), database_addresses_.end());
    }
  }
  bool has_new_nodes = false;
  size_t resolved = 0;
  std::set<std::string> pending(addresses.begin(), addresses.end());
  const auto is_pending = [&](const std::string& address) { return pending.contains(address); };
  transport_.Ask(addresses, [&](const NodeReport& report) {
    std::lock_guard lock(mutex_);
    const size_t known = book_.addresses().size();
    Hear(report);
    pending.erase(report.address);
    if (report.answers && report.region.empty() && rpc::NamesDatabase(report.address)) ++resolved;
    if (rpc::NamesDatabase(report.address) && book_.addresses().size() > known) {
      has_new_nodes = true;
      return report.region.empty();  // The agents of other regions know other nodes.
    }
    // A node that has answered is not waited for at its other addresses.
    if (std::ranges::none_of(book_.addresses(), is_pending)) {
      // An agent that is cut off names former nodes, so a search that finds none hears a majority.
      if (std::ranges::none_of(database_addresses_, is_pending)) return true;
      if (2 * resolved > database_addresses_.size()) return true;
      const std::optional<std::string> found = Pick(preference);
      return found.has_value() && book_.IsFit(*found);
    }
    // Readers may still answer; for the writer alone nothing better can come.
    const auto picked = preference == Preference::kWriter ? Pick(preference) : std::nullopt;
    return picked.has_value() && !IsInDoubt(*picked) && !book_.has_unasked_region();
  });
  return has_new_nodes;
}

absl::StatusOr<std::string> Directory::Find(Preference preference, Instant deadline,
                                            const std::function<bool()>& is_cancelled) {
  std::optional<RetryDelays> backoff;
  for (;;) {
    if (const auto known = PickIfInformed(preference)) {
      if (!ShouldLeave(*known, preference, /*holds_state=*/false)) return *known;
    } else {
      Ask(preference);
    }
    if (const auto picked = PickIfInformed(preference)) return *picked;
    std::string what;
    {
      std::lock_guard lock(mutex_);
      if (!backoff.has_value()) backoff.emplace(prng_.Next());
      const auth::Target target = book_.login_target();
      what = auth::OnlyReads(target)
                 ? Text(auth::NodeOfTarget(target), ", which the login's target requires")
                 : "an open writer";
      what += ": " + WhatTheySay();
    }
    const absl::Duration pause = backoff->Next();
    const bool is_over = run::Now() + pause >= deadline;
    if (is_over && !is_cancelled()) {  // who is late is not waited for any longer
      std::lock_guard lock(mutex_);
      if (const auto picked = Pick(preference); picked.has_value()) return *picked;
    }
    if (is_over || is_cancelled()) {
      return absl::UnavailableError(Text("no compute node is ", what));
    }
    run::Pause(pause);
  }
}

absl::StatusOr<std::string> Directory::FindWriter(absl::Duration patience) {
  return Find(Preference::kWriter, run::Now() + patience, [] { return false; });
}

std::string Directory::WhatTheySay() const {
  std::vector<std::string> parts;
  std::vector<std::string> addresses = book_.addresses();
  addresses.insert(addresses.end(), database_addresses_.begin(), database_addresses_.end());
  for (const std::string& address : addresses) {
    const auto said = said_.find(address);
    parts.push_back(Text(address, " (", said == said_.end() ? "not asked yet" : said->second,
                         Outdated(book_, address), ")"));
  }
  return absl::StrJoin(parts, ", ");
}

void Directory::Suspect(const std::string& address) {
  std::lock_guard lock(mutex_);
  book_.Suspect(address);
}

void Directory::Doubt(const std::string& address) {
  std::lock_guard lock(mutex_);
  doubted_.insert(address);
  refresh_at_[address] = run::Now();
}

bool Directory::ShouldLeave(const std::string& address, Preference preference, bool holds_state) {
  Refresh(address, preference);
  std::lock_guard lock(mutex_);
  return book_.ShouldLeave(address, preference, holds_state);
}

bool Directory::IsReplaced(const std::string& writer) {
  Refresh(writer, Preference::kWriter, /*is_stream=*/true);
  std::lock_guard lock(mutex_);
  return book_.ShouldLeave(writer, Preference::kWriter, /*holds_state=*/true);
}

// The node may have followed the promotion since it last answered, so it is asked once more.
bool Directory::IsOutdated(const std::string& address) {
  const auto is_outdated = [&] {
    std::lock_guard lock(mutex_);
    return book_.IsOutdated(address);
  };
  if (!is_outdated()) return false;
  Poll({address});
  return is_outdated();
}

void Directory::Hint(const std::string& node, const std::string& address) {
  std::lock_guard lock(mutex_);
  book_.Hint(node, address);
}

}  // namespace sextant::client
