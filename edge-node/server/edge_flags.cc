// See edge_flags.h.
#include "edge-node/server/edge_flags.h"

#include <map>
#include <set>

#include "absl/strings/str_split.h"
#include "client/access.h"
#include "common/args/command.h"
#include "common/auth/authorization.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/rpc/channel.h"
#include "common/rpc/flag_checks.h"
#include "edge-node/server/edge_tls.h"

namespace sextant::edge {
namespace {

absl::StatusOr<NamedRegion> ParseRegion(const std::string& text) {
  const size_t equals = text.find('=');
  NamedRegion region{.name = text.substr(0, equals)};
  bool is_whole = equals != std::string::npos && equals > 0;
  if (is_whole) region.addresses = absl::StrSplit(text.substr(equals + 1), ',');
  for (std::string& address : region.addresses) {
    is_whole &= rpc::FaultOfAddress(address).empty();
  }
  if (is_whole) return region;
  return absl::InvalidArgumentError(
      Text("--region ", text,
           " is not NAME=HOST:PORT,HOST:PORT, for example eu=10.1.0.1:7010,10.1.0.2:7010"));
}

void AddReadsFrom(args::Command* app, ReadsFrom* from) {
  app->add_option_function<std::string>(
         "--reads-from",
         [from](const std::string& name) {
           *from = name == "nearest" ? ReadsFrom::kNearest : ReadsFrom::kWriter;
         },
         "Where the reads of a login go that has neither a target nor a route of its own. writer: "
         "they see every acknowledged commit. nearest: a reader of the nearest region answers, "
         "which may lack the commits of other connections.")
      ->check(args::IsMember({"nearest", "writer"}))
      ->default_str("writer");
}

void AddReadYourWrites(args::Command* app, ReadYourWrites* scope) {
  const std::map<std::string, ReadYourWrites> scopes = {{"address", ReadYourWrites::kAddress},
                                                        {"user", ReadYourWrites::kUser},
                                                        {"all", ReadYourWrites::kAll}};
  app->add_option_function<std::string>(
         "--http-read-your-writes",
         [scope, scopes](const std::string& name) { *scope = scopes.at(name); },
         "Which writes a read over HTTP is sure to see if it may go to a reader. address: those of "
         "its user from its address, through this edge. user: the same from any address. all: "
         "every write, because the read goes to the writer unless the login's target forbids it.")
      ->check(args::IsMember({"address", "all", "user"}))
      ->default_str("address");
}

}  // namespace

void AddEdgeFlags(args::Command* app, EdgeFlags* flags) {
  rpc::AddCommonFlags(app, &flags->common);
  app->final_callback(nullptr);  // the other servers' rule for TLS; the edge's is SetUpTls
  app->add_option("--node-name", flags->node, "Name of this node.")->capture_default_str();
  app->add_option("--region", flags->region_texts,
                  "A region and its compute nodes, NAME=HOST:PORT,HOST:PORT; may be repeated. List "
                  "the nearest first.");
  app->add_option(
         "--databases", flags->databases_file,
         "JSON file with the compute nodes of the databases. Its entry for main is used "
         "if there is no --region, --fleet-file or --etcd. It is reloaded when it changes.")
      ->type_name("FILE");
  app->add_option("--fleet-file", flags->fleet_file,
                  "File in which an agent lists the regions and main's compute nodes, in place of "
                  "--region. It is reloaded when it changes.")
      ->type_name("FILE");
  AddEtcdFlags(app, &flags->etcd,
               "Members of the etcd that holds the user routes and additional regions that "
               "`sextant route` writes. Without it every user's route has all regions.");
  AddReadsFrom(app, &flags->reads.from);
  app->add_option("--http-listen", flags->http_listen,
                  "Serves SQL over HTTP, for libSQL's and PlanetScale's clients, at HOST:PORT.");
  app->add_flag("--no-console", flags->has_no_console,
                "Does not serve the console at --http-listen.");
  frontend::AddHttpFlags(app, &flags->http);
  AddReadYourWrites(app, &flags->reads.over_http);
  app->add_option("--mysql-listen", flags->mysql_listen,
                  "Serves SQL over the MySQL wire protocol, at HOST:PORT.");
  frontend::AddListenerTlsFlags(app, &flags->listener_tls);
  app->add_option("--login-file", flags->login_file,
                  "File whose first line is the login of an admin, USER:PASSWORD, for a database "
                  "with users; SEXTANT_LOGIN in the environment does the same. No login is needed "
                  "with a certificate from the cluster's certificate authority (--tls-cert).");
  app->add_flag("--require-login", flags->needs_login,
                "Requires a login even while there are no users. Always on with --tls-ca.");
  rpc::AddNumber(
      app, "--order-margin-ms", &flags->margin_ms,
      "How much lower a region's round-trip time must be for it to be preferred over another.",
      rpc::kNotNegative);
  rpc::AddNumber(app, "--catch-up-ms", &flags->catch_up_ms,
                 "How long a read waits for a region to catch up with what the client wrote or "
                 "read, before it tries the next region.",
                 rpc::kAboveZero);
  // The former name is an option of its own, because only a first name gets a SEXTANT_ variable.
  rpc::AddNumber(app, "--patience-ms", &flags->patience_ms,
                 "Former name of --retry-timeout-ms. Set only one of them.", rpc::kAboveZero);
  rpc::AddNumber(app, "--retry-timeout-ms", &flags->patience_ms,
                 "How long a query waits for a node that can serve it during a failover.",
                 rpc::kAboveZero);
  app->add_option("--sql-threads", flags->sql_threads,
                  "Number of threads that wait for compute nodes; more are started when responses "
                  "are slow. 0: four per core, at least eight.")
      ->check(args::Range(0, 1024));
  rpc::AddByteSize(app, "--sql-memory", &flags->sql_memory_bytes,
                   "Memory for the requests, prepared statements and buffered results of all "
                   "clients. By default 4GiB, or the edge's share of the machine if that is less.",
                   rpc::UpToMemory(sql::kMinHeapBytes));
  rpc::AddByteSize(app, "--sql-temp-space", &flags->sql_temp_bytes,
                   "Disk space for the sorts and joins of queries across shards.");
}

absl::StatusOr<std::vector<NamedRegion>> ParseRegions(const std::vector<std::string>& texts) {
  std::vector<NamedRegion> regions;
  std::set<std::string> names;
  for (const std::string& text : texts) {
    ASSIGN_OR_RETURN(NamedRegion region, ParseRegion(text));
    if (!names.insert(region.name).second) {
      return absl::InvalidArgumentError(Text("--region ", region.name, " is given twice"));
    }
    regions.push_back(std::move(region));
  }
  return regions;
}

absl::Status CheckEdgeFlags(EdgeFlags* flags) {
  ASSIGN_OR_RETURN(flags->regions, ParseRegions(flags->region_texts));
  RETURN_IF_ERROR(CheckEtcdOptions(flags->etcd));
  if (!flags->fleet_file.empty() && !flags->regions.empty()) {
    return absl::InvalidArgumentError("--fleet-file names the regions: leave --region out");
  }
  const bool has_file = !flags->fleet_file.empty() || !flags->databases_file.empty();
  if (flags->regions.empty() && flags->etcd.members.empty() && !has_file) {
    return absl::InvalidArgumentError(
        "no region: specify --region NAME=HOST:PORT,HOST:PORT, or an --etcd that lists regions, or "
        "--databases");
  }
  if (flags->http_listen.empty() && flags->mysql_listen.empty()) {
    return absl::InvalidArgumentError("no listener: specify --http-listen, --mysql-listen or both");
  }
  ASSIGN_OR_RETURN(const client::Access access, client::ReadLogin(flags->login_file));
  RETURN_IF_ERROR(SetUpTls(flags->common.tls, !access.login.empty(), &flags->listener_tls));
  if (access.login.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::string header, auth::HeaderOf(access.login));
  rpc::UseLogin(std::move(header));
  return absl::OkStatus();
}

}  // namespace sextant::edge
