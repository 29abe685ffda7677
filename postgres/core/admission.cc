// See admission.h.
#include "postgres/core/admission.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "postgres/core/wal_decoder.h"

namespace sextant::postgres {
namespace {

constexpr size_t kMaxServerNameBytes = 40;

constexpr char kVerdictPayload[] = "sextant.postgres/verdict";

absl::Status Verdict(const char* verdict, std::string_view why) {
  absl::Status status = absl::PermissionDeniedError(Text(why));
  status.SetPayload(kVerdictPayload, absl::Cord(verdict));
  return status;
}

// pg_upgrade gives the server a new system identifier, and keeps its position in the WAL.
bool IsUpgrade(const ServerCatalog& catalog, const WalChunk& last, const ServerFacts& server) {
  return server.major_version > catalog.current().major_version && server.flushed >= last.end() &&
         last.timeline >= catalog.restored_timeline &&
         std::ranges::count(catalog.generations, server.system_id, &Generation::system_id) == 0;
}

absl::Status CheckSystem(const ServerCatalog& catalog, const std::optional<WalChunk>& last,
                         const ServerFacts& server) {
  const Generation& current = catalog.current();
  if (server.system_id == current.system_id) return absl::OkStatus();
  if (last.has_value() && IsUpgrade(catalog, *last, server)) {
    return WalGap(Text("PostgreSQL was upgraded from version ", current.major_version, " to ",
                       server.major_version));
  }
  return Refusal(Text("this name belongs to another server: its system identifier is ",
                      current.system_id, ", and this server's is ", server.system_id,
                      ". Give each server a --name of its own"));
}

// `stored` is the newest timeline whose WAL is stored.
absl::Status CheckNotFenced(const ServerCatalog& catalog, Timeline stored,
                            const ServerFacts& server) {
  const Timeline timeline = server.history.back().timeline;
  if (timeline < catalog.restored_timeline) {
    return Refusal(Text("this server is fenced: it is on timeline ", timeline,
                        ", and a restore has replaced it with timeline ", catalog.restored_timeline,
                        ". Stop it, and attach the restored server"));
  }
  if (timeline <= catalog.fenced_timeline) {
    return Refusal(Text("this server is fenced: it is on timeline ", timeline,
                        ", and a standby is taking over. Make it a standby of the new primary"));
  }
  // Settings do not replicate, so a standby has no id, or that of an earlier restore.
  const bool may_be_standby =
      stored >= catalog.restored_timeline &&
      (server.restore_id.empty() || server.restore_id.starts_with(kRestoredPrefix));
  if (server.restore_id == catalog.restore_id || may_be_standby) return absl::OkStatus();
  return Refusal(
      Text("this server is a test copy, or descends from a fenced server: its setting "
           "sextant.restore_id is '",
           server.restore_id, "', not '", catalog.restore_id, "'"));
}

// A fork after the stored timelines is not binding: its server never had a commit acknowledged.
absl::Status CheckForks(const ServerCatalog& catalog, Timeline stored, const ServerFacts& server) {
  for (const Span& span : server.history) {
    const auto known = catalog.current().forks.find(span.timeline);
    if (known == catalog.current().forks.end() || known->second.lsn == span.begin) continue;
    if (span.timeline == catalog.restored_timeline && stored < span.timeline) {
      return Refusal(Text("the server's replay has ended at ", LsnText(span.begin),
                          ", and the restore's target is ", LsnText(known->second.lsn),
                          ". It may lack acknowledged commits. Repeat the restore"));
    }
    if (span.timeline <= stored) {
      return Diverged(Text("its timeline ", span.timeline, " begins at ", LsnText(span.begin),
                           ", and the stored one at ", LsnText(known->second.lsn)));
    }
  }
  return absl::OkStatus();
}

// A restored server has all earlier WAL from the volume. It may leave out what came after its fork.
absl::StatusOr<Admission> BeginRestored(ServerCatalog catalog, const ServerFacts& server) {
  const Span* const span = FindSpan(server.history, catalog.restored_timeline);
  if (span == nullptr) {
    return Diverged(Text("it lacks timeline ", catalog.restored_timeline, " of the last restore"));
  }
  return Admission{Admission::kRestored, std::move(catalog), span->timeline, span->begin,
                   span->end};
}

// A promoted standby forks after its last whole record, which may be before the stored end.
absl::StatusOr<Admission> Continue(ServerCatalog catalog, const WalChunk& last,
                                   const ServerFacts& server) {
  const Span* span = FindSpan(server.history, last.timeline);
  if (server.history.back().timeline < last.timeline) {
    return Refusal(Text("this server is fenced: it lacks the stored timeline ", last.timeline,
                        " of a promoted standby. Stop it, or make it a standby of that server"));
  }
  if (span == nullptr) return Diverged(Text("it lacks the stored timeline ", last.timeline));
  const WalLsn lsn = std::min(span->end, last.end());
  if (server.flushed < lsn) {
    return Diverged(Text("its timeline ", last.timeline, " ends at ", LsnText(server.flushed),
                         ", and the stored one at ", LsnText(last.end())));
  }
  while (span->end == lsn) ++span;
  return Admission{Admission::kContinues, std::move(catalog), span->timeline, lsn, span->end};
}

Admission BeginWithSegment(ServerCatalog catalog, const ServerFacts& server) {
  return {Admission::kNewGeneration, std::move(catalog), server.history.back().timeline,
          SegmentStart(server.flushed, server.segment_bytes)};
}

// The words and names of synchronous_standby_names in lower case, and "(" for each parenthesis.
std::vector<std::string> StandbyWords(std::string_view setting) {
  std::vector<std::string> words(1);
  bool is_quoted = false;
  for (const char c : setting) {
    if (c == '"') {
      is_quoted = !is_quoted;
    } else if (is_quoted || !(absl::ascii_isspace(c) || c == ',' || c == '(' || c == ')')) {
      words.back() += absl::ascii_tolower(c);
    } else {
      if (c == '(') words.emplace_back("(");
      words.emplace_back();
    }
  }
  std::erase(words, "");
  return words;
}

// Whether the setting asks for as many standbys as it names, and `standby` is one of them.
bool IsRequired(std::string_view standby, std::string_view setting) {
  std::vector<std::string> names = StandbyWords(setting);
  size_t wanted = 1;
  if (const auto list = std::ranges::find(names, "("); list != names.end()) {
    if (list == names.begin() || !absl::SimpleAtoi(*(list - 1), &wanted)) return false;
    names.erase(names.begin(), list + 1);
  }
  return wanted >= names.size() && std::ranges::count(names, standby) > 0 &&
         std::ranges::count(names, "*") == 0;
}

}  // namespace

absl::StatusOr<std::string> CheckVersion(const Stored& stored, const ServerFacts& server) {
  if (server.major_version <= kNewestVersion) return "";
  const std::string unknown = Text("the server is PostgreSQL ", server.major_version,
                                   ", and this release knows the WAL only up to version ",
                                   kNewestVersion, ": use a newer release of sextant");
  if (stored.catalog.has_value() && stored.catalog->current().system_id == server.system_id) {
    return Text(unknown, ". Until then, commits may stop after a crash of the server");
  }
  return absl::UnimplementedError(
      Text(unknown, ". Until then, keep Sextant out of synchronous_standby_names"));
}

absl::StatusOr<Admission> Admit(const Stored& stored, const ServerFacts& server) {
  if (!stored.catalog.has_value()) return AdmitAsNewGeneration(stored, server);
  ServerCatalog catalog = *stored.catalog;
  const Timeline newest = stored.last.has_value() ? stored.last->timeline : 0;
  RETURN_IF_ERROR(CheckSystem(catalog, stored.last, server));
  RETURN_IF_ERROR(CheckNotFenced(catalog, newest, server));
  RETURN_IF_ERROR(CheckForks(catalog, newest, server));
  AddHistory(server.history, &catalog.current());
  if (!stored.last.has_value()) return BeginWithSegment(std::move(catalog), server);
  if (newest < catalog.restored_timeline) return BeginRestored(std::move(catalog), server);
  return Continue(std::move(catalog), *stored.last, server);
}

Admission AdmitAsNewGeneration(const Stored& stored, const ServerFacts& server) {
  ServerCatalog catalog = stored.catalog.value_or(ServerCatalog());
  Generation next{server.system_id, server.major_version, server.segment_bytes};
  AddHistory(server.history, &next);
  BeginGeneration(std::move(next), stored.wal_end, &catalog);
  catalog.restore_id = server.restore_id;
  catalog.restored_timeline = 0;
  if (stored.catalog.has_value()) catalog.fenced_timeline = server.history.back().timeline - 1;
  return BeginWithSegment(std::move(catalog), server);
}

absl::Status Refusal(std::string_view why) { return Verdict("refusal", why); }

absl::Status Diverged(std::string_view how) {
  return Refusal(Text("the server's history diverges from the stored WAL: ", how,
                      ". It may lack acknowledged commits. Replace it with `sextant postgres "
                      "restore`"));
}

bool IsRefusal(const absl::Status& status) {
  return status.GetPayload(kVerdictPayload) == absl::Cord("refusal");
}

absl::Status WalGap(std::string_view why) { return Verdict("gap", why); }

bool IsWalGap(const absl::Status& status) {
  return status.GetPayload(kVerdictPayload) == absl::Cord("gap");
}

std::string StandbyName(std::string_view name) { return Text("sextant_", name); }

absl::Status CheckServerName(std::string_view name) {
  const auto is_allowed = [](char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '_';
  };
  if (!name.empty() && name.size() <= kMaxServerNameBytes &&
      std::ranges::all_of(name, is_allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(Text("\"", name,
                                         "\" cannot be the name of a server: use up to ",
                                         kMaxServerNameBytes, " lower case letters, digits and _"));
}

std::string WhyCommitsDoNotWait(std::string_view standby,
                                std::string_view synchronous_standby_names,
                                std::string_view synchronous_commit) {
  const auto explain = [](const char* setting, std::string_view is, std::string_view should_be) {
    return Text("commits need not wait for Sextant, because ", setting, " is '", is,
                "'. Run ALTER SYSTEM SET ", setting, " = '", should_be,
                "' and SELECT pg_reload_conf()");
  };
  if (!IsRequired(standby, synchronous_standby_names)) {
    return explain("synchronous_standby_names", synchronous_standby_names, standby);
  }
  const bool waits = synchronous_commit == "on" || synchronous_commit.starts_with("remote_");
  return waits ? "" : explain("synchronous_commit", synchronous_commit, "on");
}

}  // namespace sextant::postgres
