// NameServer: a DNS server on loopback that knows one address, for channels to "dns://...".
#pragma once

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <string>
#include <thread>

#include "common/base/text.h"

namespace sextant::testing {

// Thread-safe.
class NameServer {
 public:
  NameServer() : socket_(::socket(AF_INET, SOCK_DGRAM, 0)) {
    sockaddr_in here{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof here;
    EXPECT_EQ(::bind(socket_, reinterpret_cast<sockaddr*>(&here), size), 0);
    EXPECT_EQ(::getsockname(socket_, reinterpret_cast<sockaddr*>(&here), &size), 0);
    port_ = ntohs(here.sin_port);
    thread_ = std::thread([this] { Serve(); });
  }
  ~NameServer() {
    is_over_ = true;
    ::shutdown(socket_, SHUT_RDWR);  // wakes the thread
    thread_.join();
    ::close(socket_);
  }
  NameServer(const NameServer&) = delete;

  // What every name stands for from now on, such as "127.0.0.2". At first there are no names.
  void Set(const std::string& address) { address_ = ::inet_addr(address.c_str()); }
  // How often it was asked for one.
  int questions() const { return questions_; }
  // What a channel is to be made to.
  std::string Target(const std::string& port) const {
    return Text("dns://127.0.0.1:", port_, "/az1-a.storage.test.:", port);
  }

 private:
  void Serve() {
    std::array<char, 512> question;
    while (!is_over_) {
      sockaddr_in from{};
      socklen_t size = sizeof from;
      const ssize_t length = ::recvfrom(socket_, question.data(), question.size(), 0,
                                        reinterpret_cast<sockaddr*>(&from), &size);
      if (length < 17) continue;
      const std::string answer = Answer(std::string(question.data(), length));
      ::sendto(socket_, answer.data(), answer.size(), 0, reinterpret_cast<sockaddr*>(&from), size);
    }
  }
  // RFC 1035: 12 bytes of header; then the name, which ends with a zero, its type and its class.
  std::string Answer(const std::string& question) {
    const size_t type_at = question.find('\0', 12) + 1;
    const bool wants_ipv4 = question.compare(type_at, 2, std::string("\0\1", 2)) == 0;
    questions_ += wants_ipv4 ? 1 : 0;
    std::string answer = question.substr(0, 2) + std::string("\x85\x80\0\1\0\0\0\0\0\0", 10) +
                         question.substr(12, type_at + 4 - 12);
    const in_addr_t address = address_;
    if (address == 0) answer[3] |= 3;  // no such name
    if (address == 0 || !wants_ipv4) return answer;
    answer[7] = 1;  // one record: the name as above, type and class, kept for 0 s, 4 bytes
    answer += std::string("\xc0\x0c\0\1\0\1\0\0\0\0\0\4", 12);
    return answer.append(reinterpret_cast<const char*>(&address), sizeof address);
  }

  const int socket_;
  int port_ = 0;
  std::atomic<in_addr_t> address_ = 0;
  std::atomic<int> questions_ = 0;
  std::atomic<bool> is_over_ = false;
  std::thread thread_;
};

}  // namespace sextant::testing
