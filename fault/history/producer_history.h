// Whether a shared log has the records of each producer once and in order. Core.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "fault/history/history.h"

namespace sextant::fault {

// The record that a producer sends after `number` others. It names both.
std::string ProducedRecord(size_t producer, uint64_t number);

struct ProducerCounts {
  uint64_t sent = 0;          // records, by the end of the read
  uint64_t acknowledged = 0;  // the end of the last append that was, before the read began
};

// `log` is the whole log. The anomaly has the kind record-producer.
std::optional<Anomaly> CheckProducers(const std::vector<ProducerCounts>& producers,
                                      const std::vector<std::string>& log);

}  // namespace sextant::fault
