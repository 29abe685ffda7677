// See certificate_metrics.h.
#include "common/rpc/certificate_metrics.h"

#include <openssl/bio.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <optional>
#include <string>

#include "common/rpc/checked_tls.h"
#include "common/rpc/metric_values.h"
#include "common/rpc/tls.h"

namespace sextant::rpc {
namespace {

std::optional<time_t> EndOf(const std::string& path) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "r"), &BIO_free);
  if (file == nullptr) return std::nullopt;
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(file.get(), nullptr, nullptr, nullptr), &X509_free);
  tm end{};
  if (certificate == nullptr || ASN1_TIME_to_tm(X509_get0_notAfter(certificate.get()), &end) != 1) {
    return std::nullopt;
  }
  return timegm(&end);
}

}  // namespace

std::vector<prometheus::MetricFamily> CertificateMetrics::Collect() const {
  if (!IsTlsOn()) return {};
  const std::optional<time_t> own = EndOf(TlsInUse().cert), authority = EndOf(TlsInUse().ca);
  if (!own || !authority) return {};  // being replaced
  return {Gauge("sextant_certificate_expiry_timestamp_seconds",
                "Expiry time of this node's certificate or its authority's, whichever is earlier",
                static_cast<uint64_t>(std::min(*own, *authority))),
          Gauge("sextant_certificate_is_refused",
                "1 while this node's TLS files fail its checks, so that it uses the previous ones",
                AreTlsFilesRefused() ? 1 : 0)};
}

}  // namespace sextant::rpc
