// S3Server: a small bucket on loopback, for the faults that a real server (tests/compat) cannot be
// made to show. It checks signatures as AWS describes them.
#pragma once

#include <httplib.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_split.h"
#include "backup/store/s3_target.h"
#include "backup/store/sealer.h"
#include "common/base/text.h"

namespace sextant::backup {

inline constexpr char kSecret[] = "secret/+=";

inline std::string Hmac(const std::string& key, const std::string& text) {
  unsigned char out[32];
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(), out, nullptr);
  return {reinterpret_cast<char*>(out), sizeof out};
}

inline std::string Hex(const std::string& bytes) {
  Digest digest;
  std::copy(bytes.begin(), bytes.end(), digest.begin());
  return HexOf(digest);
}

// Between `begin` and the next comma or the end.
inline std::string PartOf(const std::string& text, const std::string& begin) {
  const size_t at = text.find(begin);
  if (at == std::string::npos) return "";
  return text.substr(at + begin.size(), text.find(',', at) - at - begin.size());
}

// Signature Version 4: the signature that the request should have.
inline std::string SignatureOf(const httplib::Request& request) {
  const std::string authorization = request.get_header_value("Authorization");
  const std::string names = PartOf(authorization, "SignedHeaders=");
  const size_t query = request.target.find('?');
  std::string canonical =
      Text(request.method, "\n", request.target.substr(0, query), "\n",
           query == std::string::npos ? "" : request.target.substr(query + 1), "\n");
  for (const auto& name : absl::StrSplit(names, ';')) {
    const std::string header(name);
    if (!request.has_header(header.c_str())) return "";  // signed, and not sent
    canonical += Text(header, ":", request.get_header_value(header.c_str()), "\n");
  }
  canonical += Text("\n", names, "\n", request.get_header_value("x-amz-content-sha256"));
  const std::vector<std::string> scope =
      absl::StrSplit(PartOf(authorization, "Credential="), '/');  // key, day, region, service
  if (scope.size() != 5) return "";
  const std::string to_sign =
      Text("AWS4-HMAC-SHA256\n", request.get_header_value("x-amz-date"), "\n", scope[1], "/",
           scope[2], "/", scope[3], "/aws4_request\n", HexOf(DigestOf(canonical)));
  std::string key = Text("AWS4", kSecret);
  for (const std::string& part : {scope[1], scope[2], scope[3], std::string("aws4_request")}) {
    key = Hmac(key, part);
  }
  return Hex(Hmac(key, to_sign));
}

class S3Server {
 public:
  static constexpr int kAttempts = 7;  // of the targets that Open returns
  struct Fault {
    int status = 0;  // 0: the connection breaks within the body
    std::string body = {};
    bool is_performed = false;  // the request takes effect all the same
  };
  static constexpr int kNoFault = -1;  // as a status: the request is served

  S3Server() {
    const auto checked =
        [this](void (S3Server::*serve)(const httplib::Request&, httplib::Response&)) {
          return [this, serve](const httplib::Request& request, httplib::Response& response) {
            std::lock_guard lock(mutex_);
            const bool is_signed =
                PartOf(request.get_header_value("Authorization"), "Signature=") ==
                    SignatureOf(request) &&
                request.get_header_value("x-amz-content-sha256") == HexOf(DigestOf(request.body));
            ++requests_;
            if (const std::optional<Fault> fault = NextFault()) {
              httplib::Response lost;
              if (fault->is_performed) (this->*serve)(request, lost);
              return Fail(*fault, response);
            }
            if (!is_signed) return Refuse(403, "SignatureDoesNotMatch", response);
            if (full_ && request.method == "PUT") return Refuse(507, "QuotaExceeded", response);
            (this->*serve)(request, response);
          };
        };
    server_.Get("/bucket/", checked(&S3Server::List));
    server_.Get("/bucket/.+", checked(&S3Server::Get));
    server_.Put("/bucket/.+", checked(&S3Server::Put));
    server_.Delete("/bucket/.+", checked(&S3Server::Delete));
    port_ = server_.bind_to_any_port("127.0.0.1");
    thread_ = std::thread([this] { server_.listen_after_bind(); });
  }
  ~S3Server() {
    server_.stop();
    thread_.join();
  }

  std::shared_ptr<ObjectStore> Open(const std::string& text, const std::string& secret = kSecret) {
    return MakeS3Target(*ParseS3(text),
                        {.credentials = {"key", secret, "token"},
                         .region = "eu-x-1",
                         .endpoint = Text("http://127.0.0.1:", port_)},
                        {.attempts = kAttempts, .first_pause = absl::Milliseconds(1)});
  }
  // The next requests get these answers.
  void SetFaults(std::deque<Fault> faults) {
    std::lock_guard lock(mutex_);
    faults_ = std::move(faults);
  }
  // From now on a page without keys follows each page of a listing.
  void SetEmptyPages() {
    std::lock_guard lock(mutex_);
    has_empty_pages_ = true;
  }
  int requests() {
    std::lock_guard lock(mutex_);
    return requests_;
  }
  void SetFull() {
    std::lock_guard lock(mutex_);
    full_ = true;
  }
  // From now on listings show nothing.
  void SetListingsStale() {
    std::lock_guard lock(mutex_);
    is_listing_stale_ = true;
  }
  int listings() {
    std::lock_guard lock(mutex_);
    return listings_;
  }

 private:
  static void Refuse(int status, const char* code, httplib::Response& response) {
    response.status = status;
    response.set_content(Text("<Error><Code>", code, "</Code></Error>"), "application/xml");
  }
  std::optional<Fault> NextFault() {
    if (faults_.empty()) return std::nullopt;
    const Fault fault = faults_.front();
    faults_.pop_front();
    return fault.status == kNoFault ? std::nullopt : std::optional(fault);
  }
  static void Fail(const Fault& fault, httplib::Response& response) {
    if (fault.status == 0) {
      return response.set_content_provider(
          1, "text/plain", [](size_t, size_t, httplib::DataSink&) { return false; });
    }
    response.status = fault.status;
    response.set_content(fault.body, "application/xml");
  }
  static std::string KeyOf(const httplib::Request& request) {
    return request.path.substr(std::string("/bucket/").size());
  }
  void Put(const httplib::Request& request, httplib::Response& response) {
    // As Amazon's buckets with Object Lock do. MinIO checks the value.
    if (!request.has_header("Content-MD5")) return Refuse(400, "InvalidRequest", response);
    if (request.has_header("If-None-Match") && objects_.contains(KeyOf(request))) {
      return Refuse(412, "PreconditionFailed", response);
    }
    objects_[KeyOf(request)] = request.body;
  }
  void Get(const httplib::Request& request, httplib::Response& response) {
    const auto object = objects_.find(KeyOf(request));
    if (object == objects_.end()) return Refuse(404, "NoSuchKey", response);
    response.set_content(object->second, "application/octet-stream");
  }
  void Delete(const httplib::Request& request, httplib::Response& response) {
    objects_.erase(KeyOf(request));
    response.status = 204;
  }
  void List(const httplib::Request& request, httplib::Response& response) {
    constexpr int kAtOnce = 3;
    ++listings_;
    const std::string prefix = request.get_param_value("prefix");
    // A token is the last key, behind "gap&" if the empty page comes next and otherwise "key&".
    const std::string token = request.get_param_value("continuation-token");
    std::string last = token.empty() ? request.get_param_value("start-after") : token.substr(4);
    const bool is_gap = token.starts_with("gap&");
    std::string xml;
    int count = 0;
    for (auto it = objects_.upper_bound(last);
         it != objects_.end() && !is_listing_stale_ && !is_gap; ++it) {
      if (!it->first.starts_with(prefix)) continue;
      if (++count > kAtOnce) break;
      last = it->first;
      xml += Text("<Contents><Key>", last, "</Key><Size>", it->second.size(), "</Size></Contents>");
    }
    const bool is_truncated = is_gap || count > kAtOnce;
    if (is_truncated) {
      xml += Text("<NextContinuationToken>", has_empty_pages_ && !is_gap ? "gap" : "key", "&amp;",
                  last, "</NextContinuationToken>");
    }
    response.set_content(Text("<ListBucketResult><IsTruncated>", is_truncated ? "true" : "false",
                              "</IsTruncated>", xml, "</ListBucketResult>"),
                         "application/xml");
  }

  std::mutex mutex_;  // of what follows
  std::map<std::string, std::string> objects_;
  bool full_ = false;
  bool is_listing_stale_ = false;
  bool has_empty_pages_ = false;
  std::deque<Fault> faults_;
  int listings_ = 0, requests_ = 0;
  httplib::Server server_;
  int port_ = 0;
  std::thread thread_;
};

}  // namespace sextant::backup
