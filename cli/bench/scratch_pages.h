// Keeps `bench log` away from other engines' pages, and its own pages recognisable
// (common/page/scratch.h).
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "client/volume_types.h"

namespace sextant::cli {

// FAILED_PRECONDITION: one of the `count` pages from `first` on holds somebody's data.
absl::Status CheckPagesAreScratch(const std::string& endpoint, uint64_t first, uint64_t count);

// `edit` has one range of random bytes. If that is too short to identify a scratch page, this adds
// the mark at the start of the page and moves the range behind it.
void MarkShortEdit(client::PageEdit* edit);

}  // namespace sextant::cli
