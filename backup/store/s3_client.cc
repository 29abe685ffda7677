// See s3_client.h. libcurl signs the requests. Version 7.88 takes the payload's hash from the
// header that is set here, and signs every line of the header list, so none may switch a header
// off.
#include "backup/store/s3_client.h"

#include <openssl/evp.h>
#include "common/process/libcurl.h"

#include <array>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "backup/store/sealer.h"
#include "common/base/backoff.h"
#include "common/base/text.h"
#include "common/run/clock.h"
#include "common/run/thread.h"

namespace sextant::backup {
namespace {

constexpr long kConnectSeconds = 10;
// A transfer that stands still for so long is given up.
constexpr long kStandstillSeconds = 30;

using HeaderList = std::unique_ptr<curl_slist, void (*)(curl_slist*)>;

// In Base64. Empty: OpenSSL offers no MD5, as in FIPS mode.
std::string Md5Of(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest;
  unsigned size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest.data(), &size, EVP_md5(), nullptr) != 1) {
    return "";
  }
  return absl::Base64Escape({reinterpret_cast<const char*>(digest.data()), size});
}

HeaderList HeadersOf(const S3Request& request, const S3Credentials& credentials) {
  curl_slist* headers = nullptr;
  const auto add = [&headers](const std::string& line) {
    headers = curl_slist_append(headers, line.c_str());
  };
  add("x-amz-content-sha256: " + HexOf(DigestOf(request.body)));
  if (!credentials.session_token.empty()) add("x-amz-security-token: " + credentials.session_token);
  if (!request.condition.empty()) add(request.condition);
  if (request.method == "PUT") {
    add("Content-Type: application/octet-stream");
    // A bucket with Object Lock demands it.
    if (const std::string md5 = Md5Of(request.body); !md5.empty()) add("Content-MD5: " + md5);
  }
  return {headers, curl_slist_free_all};
}

void SetRequest(CURL* handle, const std::string& bucket_url, const S3Request& request) {
  const std::string path = bucket_url + request.key;
  const std::string url = request.query.empty() ? path : Text(path, "?", request.query);
  curl_easy_setopt(handle, CURLOPT_URL, url.c_str());
  // libcurl would resolve "." and ".." in a key. From 8.14 on it refuses to sign with this option.
  if (path.find("/./") != std::string::npos || path.find("/../") != std::string::npos) {
    curl_easy_setopt(handle, CURLOPT_PATH_AS_IS, 1L);
  }
  curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.method != "PUT") return;
  curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE,
                   static_cast<curl_off_t>(request.body.size()));
  // With a null pointer libcurl would read the body from standard input.
  curl_easy_setopt(handle, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
}

void SetAccess(CURL* handle, const S3Access& access, const S3Credentials& credentials) {
  curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(handle, CURLOPT_AWS_SIGV4, Text("aws:amz:", access.region, ":s3").c_str());
  curl_easy_setopt(handle, CURLOPT_USERNAME, credentials.key_id.c_str());
  curl_easy_setopt(handle, CURLOPT_PASSWORD, credentials.secret.c_str());
  if (!access.ca_bundle.empty()) curl_easy_setopt(handle, CURLOPT_CAINFO, access.ca_bundle.c_str());
}

bool IsTransient(const S3Answer& answer) {
  if (answer.code == 400) return XmlText(answer.body, "Code") == "RequestTimeout";
  if (answer.code == 409) return XmlText(answer.body, "Code") == "ConditionalRequestConflict";
  if (answer.code == 501 || answer.code == 507) return false;  // not implemented; full
  return answer.code >= 500 || answer.code == 408 || answer.code == 429;
}

// A service that has never answered is probably misconfigured, and the user should hear so at once.
bool IsTransient(CURLcode failure, bool has_answered) {
  switch (failure) {
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_CONNECT:
    case CURLE_OPERATION_TIMEDOUT:
    case CURLE_SSL_CONNECT_ERROR:
      return has_answered;
    case CURLE_SEND_ERROR:
    case CURLE_SEND_FAIL_REWIND:
    case CURLE_RECV_ERROR:
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
    case CURLE_HTTP2:
    case CURLE_HTTP2_STREAM:
      return true;
    default:
      return false;
  }
}

std::string_view RemedyFor(CURLcode failure) {
  return failure == CURLE_PEER_FAILED_VERIFICATION || failure == CURLE_SSL_CACERT_BADFILE
             ? "; name the PEM file of the service's certificate authority in AWS_CA_BUNDLE, or "
               "install ca-certificates for a public one"
             : "";
}

}  // namespace

std::optional<std::string> NextXmlElement(const std::string& xml, const std::string& tag,
                                          size_t* from) {
  const std::string open = "<" + tag + ">", close = "</" + tag + ">";
  const size_t begin = xml.find(open, *from);
  const size_t end = begin == std::string::npos ? begin : xml.find(close, begin);
  if (end == std::string::npos) return std::nullopt;
  *from = end + close.size();
  return xml.substr(begin + open.size(), end - begin - open.size());
}

std::string XmlText(const std::string& xml, const std::string& tag) {
  size_t from = 0;
  return absl::StrReplaceAll(NextXmlElement(xml, tag, &from).value_or(""), {{"&amp;", "&"},
                                                                            {"&lt;", "<"},
                                                                            {"&gt;", ">"},
                                                                            {"&quot;", "\""},
                                                                            {"&#34;", "\""},
                                                                            {"&apos;", "'"},
                                                                            {"&#39;", "'"}});
}

S3Client::S3Client(const std::string& bucket, S3Access access, const S3Retries& retries)
    : access_(std::move(access)), retries_(retries), url_(BucketUrl(access_, bucket)) {}

S3Client::~S3Client() {
  for (Handle handle : idle_) curl_easy_cleanup(handle);
}

absl::StatusOr<S3Answer> S3Client::Send(const S3Request& request) {
  const Instant limit = run::Now() + retries_.time;
  Backoff backoff(retries_.first_pause, retries_.time);
  for (int left = retries_.attempts - 1;; --left) {
    Attempt attempt = SendOnce(request);
    if (!attempt.is_transient || left <= 0 || run::Now() >= limit) return std::move(attempt.answer);
    Prng jitter(run::Random64());
    run::Pause(backoff.Next(jitter));
  }
}

S3Client::Attempt S3Client::SendOnce(const S3Request& request) {
  const absl::StatusOr<S3Credentials> credentials = CurrentCredentials(access_);
  if (!credentials.ok()) return {credentials.status(), /*is_transient=*/true};
  Handle handle = TakeHandle();
  if (handle == nullptr) return {absl::ResourceExhaustedError("libcurl is out of memory")};
  const HeaderList headers = HeadersOf(request, *credentials);
  curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers.get());
  SetRequest(handle, url_, request);
  SetAccess(handle, access_, *credentials);
  Attempt attempt = Perform(handle);
  curl_easy_reset(handle);  // connections stay
  std::lock_guard lock(mutex_);
  idle_.push_back(handle);
  return attempt;
}

S3Client::Attempt S3Client::Perform(Handle handle) {
  S3Answer answer;
  std::array<char, CURL_ERROR_SIZE> error = {};
  CollectCurlBody(handle, &answer.body);
  curl_easy_setopt(handle, CURLOPT_ERRORBUFFER, error.data());
  curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
  curl_easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, kStandstillSeconds);
  const CURLcode code = curl_easy_perform(handle);
  if (code != CURLE_OK) {
    const char* const why = error[0] != '\0' ? error.data() : curl_easy_strerror(code);
    return {absl::UnavailableError(Text("cannot reach ", url_, ": ", why, RemedyFor(code))),
            IsTransient(code, has_answered_)};
  }
  has_answered_ = true;
  curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &answer.code);
  const bool is_transient = IsTransient(answer);
  return {std::move(answer), is_transient};
}

S3Client::Handle S3Client::TakeHandle() {
  std::lock_guard lock(mutex_);
  if (idle_.empty()) return curl_easy_init();
  Handle handle = idle_.back();
  idle_.pop_back();
  return handle;
}

}  // namespace sextant::backup
