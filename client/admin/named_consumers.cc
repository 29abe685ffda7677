// See named_consumers.h.
#include "client/admin/named_consumers.h"

#include <nlohmann/json.hpp>

#include "absl/time/time.h"
#include "common/base/byte_size.h"
#include "common/base/format.h"
#include "common/base/message_parts.h"
#include "common/base/text.h"
#include "common/volume/branch_origin.h"

namespace sextant::admin {

std::string NamedConsumerText(const v1::NamedConsumers::Consumer& consumer) {
  const std::string kept = Text(
      "keeps ", consumer.has_kept_bytes() ? SizeText(consumer.kept_bytes()) + " of " : "up to ",
      FormatByteSize(consumer.max_bytes()));
  if (consumer.name().starts_with(volume::kBranchHoldPrefix)) {
    return Text(consumer.name(), "  ", consumer.is_lost() ? "lost: drop the branch" : kept);
  }
  const std::string lag = consumer.is_lost() ? "lost: it needs a new first copy"
                          : !consumer.has_lag_bytes()
                              ? "lag not known yet"
                              : Text("lag ", WholeSeconds(absl::Seconds(consumer.lag_seconds())),
                                     ", ", SizeText(consumer.lag_bytes()));
  return Text(consumer.name(), "  LSN ", consumer.lsn(), "  ", lag, "  ", kept, " for ",
              WholeSeconds(absl::Seconds(static_cast<double>(consumer.keep_seconds()))));
}

nlohmann::ordered_json NamedConsumersJson(const v1::ComputeStatus& writer) {
  using Json = nlohmann::ordered_json;
  if (!writer.has_named_consumers()) return nullptr;
  Json list = Json::array();
  for (const v1::NamedConsumers::Consumer& consumer : writer.named_consumers().consumers()) {
    const auto lag = [&](const Json& value) { return consumer.has_lag_bytes() ? value : Json(); };
    list.push_back(
        {{"name", consumer.name()},
         {"keep_seconds", consumer.keep_seconds()},
         {"max_bytes", consumer.max_bytes()},
         {"lsn", consumer.lsn()},
         {"kept_lsn", consumer.kept_lsn()},
         {"lost", consumer.is_lost()},
         {"kept_bytes", consumer.has_kept_bytes() ? Json(consumer.kept_bytes()) : Json()},
         {"lag_bytes", lag(consumer.lag_bytes())},
         {"lag_seconds", lag(consumer.lag_seconds())}});
  }
  return list;
}

}  // namespace sextant::admin
