// A key-value store on the log service, from the command line.
//
//   example_engine HOST:PORT[,HOST:PORT...] put KEY VALUE | get KEY | erase KEY | list [FROM]
//
// SEXTANT_LOGIN, SEXTANT_LOGIN_FILE, SEXTANT_TLS_CA and SEXTANT_TLS_CERT are as for `sextant`.
// FIRST_PAGE [0] is where the store lies in the volume; a volume that has a SQL database needs
// another place.
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "client/access.h"
#include "common/base/status.h"
#include "examples/engine/store/store.h"

namespace {

using sextant::example::Store;

std::string Environment(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

absl::Status Run(const std::string& endpoints, const std::vector<std::string>& words) {
  ASSIGN_OR_RETURN(sextant::client::Access access,
                   sextant::client::ReadLogin(Environment("SEXTANT_LOGIN_FILE")));
  access.tls_ca = Environment("SEXTANT_TLS_CA");
  access.tls_cert = Environment("SEXTANT_TLS_CERT");
  RETURN_IF_ERROR(sextant::client::UseAccess(access));
  sextant::client::Volume volume(absl::StrSplit(endpoints, ','));
  const uint64_t first = std::strtoull(Environment("FIRST_PAGE").c_str(), nullptr, 10);
  ASSIGN_OR_RETURN(const std::unique_ptr<Store> store, Store::Open(&volume, first));
  const std::string& verb = words[0];
  if (verb == "put" && words.size() == 3) return store->Put(words[1], words[2]);
  if (verb == "erase" && words.size() == 2) return store->Erase(words[1]);
  if (verb == "get" && words.size() == 2) {
    ASSIGN_OR_RETURN(const std::string value, store->Get(words[1]));
    std::cout << value << "\n";
    return absl::OkStatus();
  }
  if (verb == "list" && words.size() <= 2) {
    return store->List(words.size() == 2 ? words[1] : "",
                       [](const std::string& key, const std::string& value) {
                         std::cout << key << " = " << value << "\n";
                         return std::cout.good();
                       });
  }
  return absl::InvalidArgumentError("put KEY VALUE, get KEY, erase KEY or list [FROM]");
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3) {
    std::cerr
        << "usage: example_engine HOST:PORT put KEY VALUE | get KEY | erase KEY | list [FROM]\n";
    return 2;
  }
  const absl::Status status = Run(argv[1], {argv + 2, argv + argc});
  if (status.ok()) return 0;
  std::cerr << status.message() << "\n";
  if (sextant::client::IsOutcomeUnknown(status)) std::cerr << "The change may be there.\n";
  return 1;
}
