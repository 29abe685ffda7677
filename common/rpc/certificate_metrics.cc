// See certificate_metrics.h.
#include "common/rpc/certificate_metrics.h"

#include <optional>

#include "common/rpc/checked_tls.h"
#include "common/rpc/metric_values.h"

namespace sextant::rpc {

std::vector<prometheus::MetricFamily> CertificateMetrics::Collect() const {
  const std::optional<absl::Time> expiry = ExpiryOfTlsInUse();
  if (!expiry.has_value()) return {};
  return {Gauge("sextant_certificate_expiry_timestamp_seconds",
                "Expiry time of this node's certificate or its authority's, whichever is earlier",
                static_cast<uint64_t>(absl::ToUnixSeconds(*expiry))),
          Gauge("sextant_certificate_is_refused",
                "1 while this node's TLS files fail its checks, so that it uses the previous ones",
                TlsFilesRefusal().ok() ? 0 : 1)};
}

}  // namespace sextant::rpc
