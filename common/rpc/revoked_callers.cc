// See revoked_callers.h. gRPC cannot close one connection of a server, so its socket is shut down.
#include "common/rpc/revoked_callers.h"

#include <grpcpp/security/auth_metadata_processor.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_context.h>
#include <netdb.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <map>
#include <mutex>

#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "common/base/text.h"
#include "common/channel/peer_certificate.h"
#include "common/rpc/status.h"

namespace sextant::rpc {
namespace {

constexpr size_t kCallersBetweenSweeps = 1000;

struct WatchedCallers {
  std::atomic<bool> is_on = false;
  std::mutex mutex;                                // of what follows
  std::map<std::string, auth::Holder> by_address;  // as PlainAddress writes it
  size_t sweep_at = kCallersBetweenSweeps;
};
WatchedCallers& Callers() {
  static auto* const callers = new WatchedCallers;  // gRPC's threads may outlive main()
  return *callers;
}

// The same text for gRPC's name of a peer, such as ipv6:%5B::1%5D:7000, and for its HOST:PORT.
std::string PlainAddress(const std::string& address) {
  return absl::StrReplaceAll(address, {{"ipv4:", ""},
                                       {"ipv6:", ""},
                                       {"%5B", ""},
                                       {"%5D", ""},
                                       {"[", ""},
                                       {"]", ""},
                                       {"::ffff:", ""}});
}

// Empty if it is no connected socket.
std::string PeerOfSocket(int fd) {
  sockaddr_storage peer{};
  socklen_t size = sizeof peer;
  auto* const name = reinterpret_cast<sockaddr*>(&peer);
  std::array<char, NI_MAXHOST> host{};
  std::array<char, NI_MAXSERV> port{};
  const bool is_known = getpeername(fd, name, &size) == 0 &&
                        getnameinfo(name, size, host.data(), host.size(), port.data(), port.size(),
                                    NI_NUMERICHOST | NI_NUMERICSERV) == 0;
  return is_known ? PlainAddress(Text(host.data(), ":", port.data())) : "";
}

// With the mutex. Ends the connections of revoked callers, and forgets those that have ended.
void SweepCallers(WatchedCallers* callers) {
  std::map<std::string, auth::Holder> open;
  std::error_code error;
  for (std::filesystem::directory_iterator file("/proc/self/fd", error), end; !error && file != end;
       file.increment(error)) {
    int fd = -1;
    if (!absl::SimpleAtoi(file->path().filename().string(), &fd)) continue;
    const auto caller = callers->by_address.find(PeerOfSocket(fd));
    if (caller == callers->by_address.end()) continue;
    open.insert(*caller);
    if (!channel::CheckNotRevoked(caller->second).ok()) shutdown(fd, SHUT_RDWR);
  }
  callers->by_address = std::move(open);
  callers->sweep_at = callers->by_address.size() + kCallersBetweenSweeps;
}

auth::Holder HolderIn(const grpc::AuthContext* peer) {
  if (peer == nullptr) return {};
  const std::vector<grpc::string_ref> pem =
      peer->FindPropertyValues(GRPC_X509_PEM_CERT_PROPERTY_NAME);
  return pem.empty() ? auth::Holder() : channel::HolderOf({pem[0].data(), pem[0].size()});
}

class CallerCheck final : public grpc::AuthMetadataProcessor {
 public:
  bool IsBlocking() const override { return false; }
  grpc::Status Process(const InputMetadata& /*metadata*/, grpc::AuthContext* peer,
                       OutputMetadata* /*consumed*/, OutputMetadata* /*response*/) override {
    return ToGrpc(channel::CheckNotRevoked(HolderIn(peer)));
  }
};

}  // namespace

void UseRevocations(const auth::Revocations& revocations) {
  Callers().is_on = true;
  const std::lock_guard lock(Callers().mutex);
  if (channel::UseRevocations(revocations)) SweepCallers(&Callers());
}

auth::Holder HolderOfCaller(const grpc::ServerContextBase& context) {
  return HolderIn(context.auth_context().get());
}

void WatchCaller(const grpc::ServerContextBase& context) {
  WatchedCallers& callers = Callers();
  if (!callers.is_on) return;
  const auth::Holder holder = HolderOfCaller(context);
  if (holder.id.empty()) return;
  const std::string address = PlainAddress(context.peer());
  const std::lock_guard lock(callers.mutex);
  callers.by_address[address] = holder;
  // The revocation may have come since the call was admitted.
  if (callers.by_address.size() >= callers.sweep_at || !channel::CheckNotRevoked(holder).ok()) {
    SweepCallers(&callers);
  }
}

void CheckCallersOf(grpc::ServerCredentials* credentials) {
  if (Callers().is_on) credentials->SetAuthMetadataProcessor(std::make_shared<CallerCheck>());
}

}  // namespace sextant::rpc
