// sextant-bench-doors: the same read through each door, by turns, and what idle connections take.
#include <arpa/inet.h>
#include <mariadb/mysql.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include "absl/time/clock.h"
#include "client/session.h"
#include "client/sql_stream.h"
#include "common/base/check.h"
#include "common/base/host_port.h"
#include "common/base/prng.h"
#include "common/base/text.h"

namespace sextant::bench {
namespace {

using Clock = std::chrono::steady_clock;
using Json = nlohmann::json;

constexpr int kRows = 10'000;
constexpr char kSelect[] = "SELECT value FROM door_bench WHERE id = ?";

struct Options {
  std::string grpc, http, mysql;
  std::string edge_http, edge_mysql;  // of an edge in front of the node; empty: there is none
  int pid = 0;
  int rounds = 5, reads = 5000, idle = 10'000;
};

// Reads one row; true: its value came.
using Read = std::function<bool(int64_t row)>;

// As C++ programs do it, over the SQL channel.
Read ByLibrary(const std::shared_ptr<client::Session>& session) {
  return [session](int64_t row) { return session->QueryOne(kSelect, {row}).ok(); };
}

Read ByGrpc(const std::string& address) {
  auto opened = client::SqlStream::Open(address, absl::Now() + absl::Seconds(10));
  SEXTANT_CHECK(opened.ok()) << opened.status();
  const std::shared_ptr<client::SqlStream> stream = *std::move(opened);
  return [stream](int64_t row) {
    v1::SqlRequest request;
    v1::SqlStatement* const statement = request.add_statements();
    statement->set_sql(kSelect);
    statement->add_parameters()->set_integer(row);
    v1::SqlResponse response;
    return stream->Send(request) && stream->Receive(&response) &&
           response.results(0).rows_size() == 1;
  };
}

// Sends a request with one write; httplib's own client sends headers and body apart.
class HttpSocket {
 public:
  explicit HttpSocket(const std::string& address) {
    const HostPort at = ParseHostPort(address).value_or(HostPort());
    sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(at.port)};
    const int on = 1;
    ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    SEXTANT_CHECK(::inet_pton(AF_INET, at.host.c_str(), &to.sin_addr) == 1 &&
                  ::connect(socket_, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0)
        << "cannot connect to " << address;
  }
  HttpSocket(const HttpSocket&) = delete;
  ~HttpSocket() { ::close(socket_); }

  // The answer ends with `end`; empty: it did not come.
  std::string Post(const char* path, const std::string& body, const char* end) const {
    const std::string request = Text(
        "POST ", path, " HTTP/1.1\r\nHost: a\r\nContent-Length: ", body.size(), "\r\n\r\n", body);
    if (::send(socket_, request.data(), request.size(), MSG_NOSIGNAL) < 0) return "";
    std::string answer;
    while (!answer.ends_with(end)) {
      char part[4096];
      const ssize_t size = ::recv(socket_, part, sizeof part, 0);
      if (size <= 0) return "";
      answer.append(part, size);
    }
    return answer;
  }

 private:
  const int socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
};

Read ByHttp(const std::string& address) {
  auto client = std::make_shared<HttpSocket>(address);
  return [client](int64_t row) {
    const std::string body =
        Text(R"({"requests":[{"type":"execute","stmt":{"sql":")", kSelect,
             R"(","args":[{"type":"integer","value":")", row, R"("}]}},{"type":"close"}]})");
    return client->Post("/v2/pipeline", body, "\"}}]}").find("xxxxxxxx") != std::string::npos;
  };
}

// PlanetScale's API, whose client puts the values into the text.
Read ByPlanetscale(const std::string& address) {
  auto client = std::make_shared<HttpSocket>(address);
  return [client](int64_t row) {
    const std::string sql = Text(std::string(kSelect, sizeof kSelect - 2), row);  // without "?"
    const std::string body = Text(R"({"query":")", sql, R"(","session":null})");
    const std::string answer = client->Post("/psdb.v1alpha1.Database/Execute", body, "\"}]}}");
    return answer.find("eHh4eHh4") != std::string::npos;  // "xxxxxx"
  };
}

Read ByMysql(const std::string& address) {
  const HostPort at = ParseHostPort(address).value_or(HostPort());
  SEXTANT_CHECK(at.port != 0) << address << " is not HOST:PORT";
  const std::shared_ptr<MYSQL> mysql(mysql_init(nullptr), mysql_close);
  const unsigned protocol = MYSQL_PROTOCOL_TCP;
  mysql_options(mysql.get(), MYSQL_OPT_PROTOCOL, &protocol);
  SEXTANT_CHECK(mysql_real_connect(mysql.get(), at.host.c_str(), "bench", "", nullptr, at.port,
                                   nullptr, 0) != nullptr)
      << mysql_error(mysql.get());
  // The deleter keeps the connection until the statement is closed.
  const std::shared_ptr<MYSQL_STMT> statement(
      mysql_stmt_init(mysql.get()), [mysql](MYSQL_STMT* done) { mysql_stmt_close(done); });
  SEXTANT_CHECK(mysql_stmt_prepare(statement.get(), kSelect, sizeof kSelect - 1) == 0)
      << mysql_stmt_error(statement.get());
  return [statement](int64_t row) {
    MYSQL_BIND id{.buffer = &row, .buffer_type = MYSQL_TYPE_LONGLONG};
    MYSQL_STMT* const select = statement.get();
    return mysql_stmt_bind_param(select, &id) == 0 && mysql_stmt_execute(select) == 0 &&
           mysql_stmt_store_result(select) == 0 && mysql_stmt_num_rows(select) == 1;
  };
}

double MedianMicros(const Read& read, int reads, uint64_t seed) {
  Prng prng(seed);
  std::vector<double> micros;
  for (int i = -reads / 10; i < reads; ++i) {  // the first ones do not count
    const auto row = static_cast<int64_t>(1 + prng.Below(kRows));
    const auto begin = Clock::now();
    SEXTANT_CHECK(read(row)) << "no row " << row;
    const std::chrono::duration<double, std::micro> took = Clock::now() - begin;
    if (i >= 0) micros.push_back(took.count());
  }
  std::nth_element(micros.begin(), micros.begin() + reads / 2, micros.end());
  return micros[reads / 2];
}

double Median(std::vector<double> values) {
  std::sort(values.begin(), values.end());
  return values[values.size() / 2];
}

Json MeasureReads(const Options& options, const std::map<std::string, Read>& doors) {
  std::map<std::string, std::vector<double>> micros, ratios;
  for (int round = 0; round < options.rounds; ++round) {
    for (const auto& [name, read] : doors) {
      micros[name].push_back(MedianMicros(read, options.reads, round));
    }
    for (const auto& [name, read] : doors) {
      ratios[name].push_back(micros[name].back() / micros["grpc"].back());
    }
  }
  Json json;
  for (const auto& [name, read] : doors) {
    json[name] = {{"read_us", Median(micros[name])}, {"beside_grpc", Median(ratios[name])}};
  }
  return json;
}

double ResidentMib(int pid) {
  std::ifstream status(Text("/proc/", pid, "/status"));
  std::string word;
  double kib = 0;
  while (status >> word) {
    if (word == "VmRSS:") status >> kib;
  }
  return kib / 1024;
}

// What the node's memory grows by while so many are connected, each of which has read once.
template <typename Connect>
double IdleMib(const Options& options, Connect connect) {
  const double before = ResidentMib(options.pid);
  std::vector<decltype(connect())> clients;
  for (int i = 0; i < options.idle; ++i) clients.push_back(connect());
  std::this_thread::sleep_for(std::chrono::seconds(1));
  return ResidentMib(options.pid) - before;
}

int Main(int argc, char** argv) {
  CLI::App app("Reads rows through each door of a compute node, and opens idle connections.");
  Options options;
  app.add_option("--grpc", options.grpc, "HOST:PORT.")->required();
  app.add_option("--http", options.http, "HOST:PORT.")->required();
  app.add_option("--mysql", options.mysql, "HOST:PORT.")->required();
  app.add_option("--edge-http", options.edge_http, "HOST:PORT.");
  app.add_option("--edge-mysql", options.edge_mysql, "HOST:PORT.");
  app.add_option("--pid", options.pid, "The node's process.")->required();
  app.add_option("--rounds", options.rounds, "Rounds, in each of which every door has its turn.");
  app.add_option("--reads", options.reads, "Reads of a turn.");
  app.add_option("--idle", options.idle, "Idle connections.");
  CLI11_PARSE(app, argc, argv);
  client::Client cluster({options.grpc});
  const std::shared_ptr<client::Session> session = cluster.NewSession();
  const auto filled = session->Batch(
      {{"CREATE TABLE door_bench(id INTEGER PRIMARY KEY, value TEXT)"},
       {Text("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ", kRows,
             ") INSERT INTO door_bench SELECT i, '", std::string(100, 'x'), "' FROM n")}});
  SEXTANT_CHECK(filled.ok()) << filled.status();
  std::map<std::string, Read> doors = {{"library", ByLibrary(session)},
                                       {"grpc", ByGrpc(options.grpc)},
                                       {"http", ByHttp(options.http)},
                                       {"planetscale", ByPlanetscale(options.http)},
                                       {"mysql", ByMysql(options.mysql)}};
  if (!options.edge_http.empty()) doors["edge_http"] = ByHttp(options.edge_http);
  if (!options.edge_mysql.empty()) doors["edge_mysql"] = ByMysql(options.edge_mysql);
  Json json = MeasureReads(options, doors);
  const auto idle = [](const Read& read) {
    SEXTANT_CHECK(read(1));
    return read;
  };
  if (options.idle == 0) {
    std::cout << json.dump(2) << "\n";
    return 0;
  }
  json["mysql"]["idle_mib"] = IdleMib(options, [&] { return idle(ByMysql(options.mysql)); });
  json["idle_connections"] = options.idle;
  std::cout << json.dump(2) << "\n";
  return 0;
}

}  // namespace
}  // namespace sextant::bench

// NOLINTNEXTLINE(bugprone-exception-escape): it then ends, and says why.
int main(int argc, char** argv) { return sextant::bench::Main(argc, argv); }
