// See directory.h.
#include "client/directory.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_join.h"
#include "common/base/text.h"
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

Directory::Directory(std::vector<std::string> endpoints, uint64_t seed, Transport* transport)
    : transport_(*transport), book_(endpoints), prng_(seed) {}

std::optional<std::string> Directory::Pick(Preference preference) {
  const std::vector<std::string> choices = book_.Choices(preference, book_.login_target());
  if (choices.empty()) return std::nullopt;
  return choices[prng_.Below(choices.size())];
}

bool Directory::MustAskFirst(Preference preference) const {
  return (preference == Preference::kAny || preference == Preference::kReader) &&
         book_.has_unasked();
}

void Directory::Ask(Preference preference) {
  std::vector<std::string> addresses;
  {
    std::lock_guard lock(mutex_);
    addresses = book_.addresses();
  }
  std::set<std::string> pending(addresses.begin(), addresses.end());
  const auto is_pending = [&](const std::string& address) { return pending.contains(address); };
  transport_.Ask(addresses, [&](const NodeReport& report) {
    std::lock_guard lock(mutex_);
    book_.Heard(report);
    said_[report.address] = said_[report.NodeAddress()] = report.said;
    pending.erase(report.address);
    // A node that has answered is not waited for at its other addresses.
    if (std::ranges::none_of(book_.addresses(), is_pending)) return true;
    // Readers may still answer; for the writer alone nothing better can come.
    return preference == Preference::kWriter && Pick(preference).has_value() &&
           !book_.has_unasked_region();
  });
}

absl::StatusOr<std::string> Directory::Find(Preference preference, Instant deadline,
                                            const std::function<bool()>& is_cancelled) {
  std::optional<RetryDelays> backoff;
  for (;;) {
    std::string what;
    {
      std::lock_guard lock(mutex_);
      const auto picked = MustAskFirst(preference) ? std::nullopt : Pick(preference);
      if (picked.has_value()) return *picked;
      if (!backoff.has_value()) backoff.emplace(prng_.Next());
    }
    Ask(preference);
    {
      std::lock_guard lock(mutex_);
      const auto picked = MustAskFirst(preference) ? std::nullopt : Pick(preference);
      if (picked.has_value()) return *picked;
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
  for (const std::string& address : book_.addresses()) {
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

// The node may have followed the promotion since it last answered, so it is asked once more.
bool Directory::IsOutdated(const std::string& address) {
  const auto is_outdated = [&] {
    std::lock_guard lock(mutex_);
    return book_.IsOutdated(address);
  };
  if (!is_outdated()) return false;
  transport_.Ask({address}, [this](const NodeReport& report) {
    std::lock_guard lock(mutex_);
    book_.Heard(report);
    return false;
  });
  return is_outdated();
}

void Directory::Hint(const std::string& node, const std::string& address) {
  std::lock_guard lock(mutex_);
  book_.Hint(node, address);
}

}  // namespace sextant::client
