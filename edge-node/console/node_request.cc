// See node_request.h.
#include "edge-node/console/node_request.h"

#include "common/process/libcurl.h"

#include <memory>

#include "common/base/text.h"
#include "common/rpc/tls.h"
#include "common/rpc/tls_context.h"

namespace sextant::edge {
namespace {

using HeaderLines = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

constexpr long kConnectTimeoutMs = 1500;  // libcurl takes a long

int CheckCancelled(void* is_cancelled, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return *static_cast<const std::atomic<bool>*>(is_cancelled) ? 1 : 0;
}

HeaderLines HeaderLinesOf(const frontend::HttpRequest& request) {
  curl_slist* lines = nullptr;
  const auto add = [&lines](const char* name, const std::string& value) {
    // With a semicolon libcurl sends an empty header, instead of none.
    lines = curl_slist_append(lines, Text(name, value.empty() ? ";" : ": ", value).c_str());
  };
  add("Host", request.host);
  if (!request.authorization.empty()) add("Authorization", request.authorization);
  if (request.is_from_web_page) add("Origin", request.origin);
  if (request.is_from_console) add("X-Sextant-Console", "1");
  return {lines, curl_slist_free_all};
}

void SetDestination(CURL* handle, const std::string& address) {
  const std::shared_ptr<rpc::TlsContext> tls = rpc::TlsContextInUse();
  curl_easy_setopt(handle, CURLOPT_URL, Text(tls ? "https://" : "http://", address).c_str());
  if (tls == nullptr) return;
  curl_easy_setopt(handle, CURLOPT_CAINFO, rpc::TlsInUse().ca.c_str());
  curl_easy_setopt(handle, CURLOPT_CAPATH, nullptr);  // the system's authorities do not count
  curl_easy_setopt(handle, CURLOPT_SSL_VERIFYHOST, tls->checks_hosts() ? 2L : 0L);
}

// Unlike a URL, the target is sent unchanged, so ".." cannot lead out of the console.
void SetRequestLine(CURL* handle, const frontend::HttpRequest& request) {
  const std::string target = Text(request.path, request.query.empty() ? "" : "?", request.query);
  curl_easy_setopt(handle, CURLOPT_REQUEST_TARGET, target.c_str());
  if (request.method != "POST") return;
  curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE, static_cast<long>(request.body.size()));
  curl_easy_setopt(handle, CURLOPT_POSTFIELDS, request.body.c_str());
}

frontend::HttpHeaders HeadersOfReply(CURL* handle) {
  frontend::HttpHeaders headers;
  for (const char* name :
       {"Cache-Control", "Content-Security-Policy", "Content-Type", "Cross-Origin-Resource-Policy",
        "Referrer-Policy", "X-Content-Type-Options"}) {
    curl_header* found = nullptr;
    if (curl_easy_header(handle, name, 0, CURLH_HEADER, -1, &found) != CURLHE_OK) continue;
    headers.emplace_back(name, found->value);
  }
  return headers;
}

}  // namespace

absl::StatusOr<NodeReply> RequestAtNode(const std::string& address,
                                        const frontend::HttpRequest& request,
                                        absl::Duration timeout,
                                        const std::atomic<bool>& is_cancelled) {
  NodeReply reply;
  ASSIGN_OR_RETURN(const CurlHandle owner, NewNodeRequest(timeout, &reply.body));
  CURL* const handle = owner.get();
  const HeaderLines lines = HeaderLinesOf(request);
  if (lines == nullptr) return absl::UnavailableError("out of memory");
  SetDestination(handle, address);
  SetRequestLine(handle, request);
  curl_easy_setopt(handle, CURLOPT_HTTPHEADER, lines.get());
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT_MS, kConnectTimeoutMs);
  curl_easy_setopt(handle, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(handle, CURLOPT_XFERINFOFUNCTION, CheckCancelled);
  curl_easy_setopt(handle, CURLOPT_XFERINFODATA, &is_cancelled);
  const CURLcode code = curl_easy_perform(handle);
  if (code != CURLE_OK) return absl::UnavailableError(curl_easy_strerror(code));
  long status = 0;
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
  reply.status = static_cast<int>(status);
  reply.headers = HeadersOfReply(handle);
  return reply;
}

}  // namespace sextant::edge
