// CertificateMetrics: when the certificates of this process end (tls.h). Its nodes refuse each
// other then.
#pragma once

#include <prometheus/collectable.h>

#include <vector>

namespace sextant::rpc {

// By the files in use; nothing where there is no TLS. Thread-safe.
class CertificateMetrics : public prometheus::Collectable {
 public:
  std::vector<prometheus::MetricFamily> Collect() const override;
};

}  // namespace sextant::rpc
