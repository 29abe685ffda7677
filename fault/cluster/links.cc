// See links.h.
#include "fault/cluster/links.h"

#include <arpa/inet.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>

#include "common/base/host_port.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/file.h"
#include "common/process/process.h"
#include "common/run/clock.h"
#include "common/run/process_limits.h"
#include "fault/cluster/preload_control.h"

namespace sextant::fault {

Links::~Links() {
  redirects_.Stop();
  if (listener_ >= 0) close(listener_);
}

std::string Links::EndOf(const std::string& address) const {
  return by_host_ ? HostOf(address) : address;
}

absl::StatusOr<int> Links::PortOf(const std::string& from, const std::string& to) {
  const std::string end = EndOf(from);
  if (end == EndOf(to)) return 0;
  const std::lock_guard lock(mutex_);
  int& port = ports_[{end, to}];
  if (port != 0) return port;
  ASSIGN_OR_RETURN(port, relay_->AddLink(end, to, to));
  RETURN_IF_ERROR(relay_->Set(end, to, faults_[{end, EndOf(to)}]));
  return port;
}

absl::Status Links::Set(const std::string& one, const std::string& other, const LinkFault& fault) {
  const std::lock_guard lock(mutex_);
  faults_[{EndOf(one), EndOf(other)}] = fault;
  faults_[{EndOf(other), EndOf(one)}] = {fault.back, fault.there, fault.is_cut};
  for (const auto& [link, port] : ports_) {
    const auto& [end, to] = link;
    const Pair ends(end, EndOf(to));
    if (ends != Pair(EndOf(one), EndOf(other)) && ends != Pair(EndOf(other), EndOf(one))) continue;
    RETURN_IF_ERROR(relay_->Set(end, to, faults_[ends]));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> Links::ServeRedirects() {
  // The relay needs two descriptors for each connection, which exceeds the usual limit of 1,024.
  run::RaiseOpenFileLimit();
  const std::string name = Text("sextant-fault-", run::Random64());
  const sockaddr_un address = RedirectAddress(name.c_str());
  listener_ = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      listen(listener_, SOMAXCONN) != 0) {
    return file::Error("listen at", name, errno);
  }
  redirects_.Start("redirects", [this] {
    pollfd waiting{.fd = listener_, .events = POLLIN};
    const int caller =
        poll(&waiting, 1, /*ms=*/100) > 0 ? accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC) : -1;
    if (caller >= 0) {
      AnswerRedirect(caller);
      close(caller);
    }
    return absl::ZeroDuration();
  });
  return Text(kRedirectVariable, "=", name);
}

// A caller that gets no answer cannot connect, so no connection bypasses its link.
void Links::AnswerRedirect(int caller) {
  ucred process{};
  socklen_t size = sizeof process;
  sockaddr_in to{};
  char host[INET_ADDRSTRLEN];
  if (getsockopt(caller, SOL_SOCKET, SO_PEERCRED, &process, &size) != 0 ||
      process.uid != geteuid() || read(caller, &to, sizeof to) != sizeof to) {
    return;
  }
  inet_ntop(AF_INET, &to.sin_addr, host, sizeof host);
  // The operator's commands load the library too. They do not listen, and need no links.
  const std::string from = cli::ValueOfFlag(cli::CommandOf(process.pid), "--listen");
  const absl::StatusOr<int> port =
      from.empty() ? 0 : PortOf(from, Text(host, ":", ntohs(to.sin_port)));
  if (!port.ok()) return;
  if (*port != 0) {
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    to.sin_port = htons(static_cast<uint16_t>(*port));
  }
  send(caller, &to, sizeof to, MSG_NOSIGNAL);
}

}  // namespace sextant::fault
