// Code by code and message by message between Abseil and gRPC. See status.h.
#include "common/rpc/status.h"

#include <grpcpp/support/status.h>

#include "absl/strings/cord.h"
#include "common/rpc/tls.h"
#include "common/rpc/wrong_host_name.h"

namespace sextant::rpc {
namespace {

// gRPC carries the message in a header, percent-encoded (up to three bytes for one), and refuses
// headers beyond 8 KiB: a longer message would turn any error into RESOURCE_EXHAUSTED.
constexpr size_t kMaxErrorBytes = 2000;

std::string_view CutAtCharacter(std::string_view text, size_t limit) {
  if (text.size() <= limit) return text;
  auto continues = [&](size_t i) { return (static_cast<unsigned char>(text[i]) & 0xc0) == 0x80; };
  while (limit > 0 && continues(limit)) --limit;
  return text.substr(0, limit);
}

constexpr char kUnknownCall[] =
    "the server does not have this call: it is of another kind, such as an edge, or of an older "
    "release";
constexpr char kTlsMismatch[] = "tls_mismatch";

// gRPC reports a failed TLS handshake, or one side without TLS, as UNAVAILABLE like any other
// failure to connect. Only its message tells them apart, and this is the only place that reads it.
bool IsFailedHandshake(const grpc::Status& status) {
  const std::string& message = status.error_message();
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         message.find("failed to connect") != std::string::npos &&
         (message.find("Socket closed") != std::string::npos ||
          message.find("andshake") != std::string::npos);
}

bool IsFailedHostCheck(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         status.error_message().find("Hostname Verification") != std::string::npos;
}

}  // namespace

grpc::Status ToGrpc(const absl::Status& status) {
  if (status.ok()) return grpc::Status::OK;
  // The two enumerations have the same numbers
  // (https://grpc.github.io/grpc/core/md_doc_statuscodes.html).
  return grpc::Status(static_cast<grpc::StatusCode>(status.code()),
                      std::string(CutAtCharacter(View(status.message()), kMaxErrorBytes)));
}

absl::Status FromGrpc(const grpc::Status& status, std::string_view peer) {
  if (status.ok()) return absl::OkStatus();
  const int code = static_cast<int>(status.error_code());
  const bool is_known = code > 0 && code <= static_cast<int>(absl::StatusCode::kUnauthenticated);
  // gRPC gives no words to a call that the server does not know.
  const bool is_unknown_call =
      status.error_code() == grpc::StatusCode::UNIMPLEMENTED && status.error_message().empty();
  const std::string message =
      Text(peer, ": ", is_unknown_call ? kUnknownCall : status.error_message());
  if (IsFailedHostCheck(status)) return absl::UnavailableError(Text(peer, ": ", kWrongHostName));
  if (!IsFailedHandshake(status)) {
    return {is_known ? static_cast<absl::StatusCode>(code) : absl::StatusCode::kUnknown, message};
  }
  absl::Status mismatch = absl::UnavailableError(Text(
      message, IsTlsOn()
                   ? " (does it speak TLS, and do both sides know each other's authority?)"
                   : " (does it speak TLS? That requires --tls-ca. A local cluster without TLS "
                     "admits only its own account and root)"));
  mismatch.SetPayload(kTlsMismatch, absl::Cord("possible"));
  return mismatch;
}

bool MayBeTlsMismatch(const absl::Status& status) {
  return status.GetPayload(kTlsMismatch).has_value();
}

}  // namespace sextant::rpc
