// See admission.h.
#include "cli/postgres/core/admission.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::postgres {
namespace {

constexpr size_t kMaxServerNameBytes = 40;

absl::Status CheckIdentity(const Catalog& catalog, const ServerFacts& server) {
  if (server.system_id != catalog.system_id) {
    return absl::PermissionDeniedError(
        Text("this name belongs to another server: its system identifier is ", catalog.system_id,
             ", and this server's is ", server.system_id, ". Choose another --name"));
  }
  const Timeline timeline = server.history.back().timeline;
  if (timeline < catalog.restored_timeline) {
    return absl::PermissionDeniedError(Text("this server is fenced: it is on timeline ", timeline,
                                            ", and a restore has replaced it with timeline ",
                                            catalog.restored_timeline,
                                            ". Stop it, and attach the restored server"));
  }
  if (server.restore_id != catalog.restore_id) {
    return absl::PermissionDeniedError(Text(
        "this server is a test copy, or descends from a fenced server: its setting "
        "sextant.restore_id is '",
        server.restore_id, "', not '", catalog.restore_id, "'. Attach it under another --name"));
  }
  for (const Span& span : server.history) {
    const auto known = catalog.forks.find(span.timeline);
    if (known != catalog.forks.end() && known->second.lsn != span.begin) {
      return Diverged(Text("its timeline ", span.timeline, " begins at ", LsnText(span.begin),
                           ", and the stored one at ", LsnText(known->second.lsn)));
    }
  }
  return absl::OkStatus();
}

// A restored server has all earlier WAL from the volume. It may leave out what came after its fork.
absl::StatusOr<Admission> BeginRestored(Catalog catalog, const ServerFacts& server) {
  const Span* const span = FindSpan(server.history, catalog.restored_timeline);
  if (span == nullptr) {
    return Diverged(Text("it lacks timeline ", catalog.restored_timeline, " of the last restore"));
  }
  return Admission{std::move(catalog), span->timeline, span->begin};
}

// Any other server must have every stored byte, because each may belong to an acknowledged commit.
absl::StatusOr<Admission> Continue(Catalog catalog, const WalChunk& last,
                                   const ServerFacts& server) {
  const Span* span = FindSpan(server.history, last.timeline);
  if (span == nullptr) return Diverged(Text("it lacks the stored timeline ", last.timeline));
  if (const WalLsn end = std::min(span->end, server.flushed); end < last.end()) {
    return Diverged(Text("its timeline ", last.timeline, " ends at ", LsnText(end),
                         ", and the stored one at ", LsnText(last.end())));
  }
  while (span->end == last.end()) ++span;
  Admission admission{std::move(catalog), span->timeline, last.end()};
  // The slot keeps no earlier segment.
  const WalLsn from = std::max(last.lsn, SegmentStart(last.end(), server.segment_bytes));
  admission.overlap = last.bytes.substr(from - last.lsn);
  return admission;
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

absl::StatusOr<Admission> Admit(const Stored& stored, const ServerFacts& server) {
  Catalog catalog = stored.catalog.value_or(
      Catalog{server.system_id, server.major_version, server.segment_bytes, server.restore_id});
  RETURN_IF_ERROR(CheckIdentity(catalog, server));
  AddHistory(server.history, &catalog);
  if (!stored.last.has_value()) {
    return Admission{std::move(catalog), server.history.back().timeline,
                     SegmentStart(server.flushed, server.segment_bytes)};
  }
  if (stored.last->timeline < catalog.restored_timeline) {
    return BeginRestored(std::move(catalog), server);
  }
  return Continue(std::move(catalog), *stored.last, server);
}

absl::Status Diverged(std::string_view how) {
  return absl::PermissionDeniedError(
      Text("the server's history diverges from the stored WAL: ", how,
           ". It may lack acknowledged commits. Replace it with `sextant postgres restore`, or "
           "keep it and attach it under another --name"));
}

absl::Status WalIsGone(WalLsn lsn, std::string_view slot) {
  return absl::PermissionDeniedError(
      Text("the stored WAL would have a gap: the server has removed its WAL at ", LsnText(lsn),
           ". Attach it under another --name, which begins with a new base backup, and run SELECT "
           "pg_drop_replication_slot('",
           slot, "')"));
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
