// See producer_history.h.
#include "fault/history/producer_history.h"

#include "absl/strings/numbers.h"
#include "common/base/text.h"

namespace sextant::fault {

std::string ProducedRecord(size_t producer, uint64_t number) {
  return Text(producer, "/", number, " ", std::string(number * 37 % 200, '.'));
}

std::optional<Anomaly> CheckProducers(const std::vector<ProducerCounts>& producers,
                                      const std::vector<std::string>& log) {
  constexpr char kKind[] = "record-producer";
  std::vector<uint64_t> stored(producers.size());
  for (size_t position = 0; position < log.size(); ++position) {
    const std::string& record = log[position];
    const auto found = [&] {
      return Text("position ", position, " has record ", record.substr(0, record.find(' ')));
    };
    size_t producer = 0;
    if (!absl::SimpleAtoi(record.substr(0, record.find('/')), &producer) ||
        producer >= producers.size()) {
      return Anomaly{kKind, found() + ", which is of no producer"};
    }
    if (record != ProducedRecord(producer, stored[producer])) {
      return Anomaly{kKind, Text(found(), ", and ", producer, "/", stored[producer], " is next")};
    }
    ++stored[producer];
  }
  for (size_t producer = 0; producer < producers.size(); ++producer) {
    const ProducerCounts& counts = producers[producer];
    if (counts.acknowledged <= stored[producer] && stored[producer] <= counts.sent) continue;
    return Anomaly{kKind, Text("the log has ", stored[producer], " records of producer ", producer,
                               ", which has sent ", counts.sent, ", and ", counts.acknowledged,
                               " were acknowledged")};
  }
  return std::nullopt;
}

}  // namespace sextant::fault
