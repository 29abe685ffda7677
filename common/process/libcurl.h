// The functions of libcurl. It brings two dozen libraries with it, and most processes never use it.
#pragma once

// With GCC, these checks are macros that need the real functions.
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

#include <memory>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/base/status.h"
#include "common/process/lazy_library.h"

namespace sextant {

inline constinit LazyLibrary libcurl("libcurl.so.4");

SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_cleanup);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_escape);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_getinfo);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_header);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_init);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_perform);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_reset);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_setopt);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_strerror);
SEXTANT_LAZY_FUNCTION(libcurl, curl_easy_unescape);
SEXTANT_LAZY_FUNCTION(libcurl, curl_free);
SEXTANT_LAZY_FUNCTION(libcurl, curl_global_init);
SEXTANT_LAZY_FUNCTION(libcurl, curl_slist_append);
SEXTANT_LAZY_FUNCTION(libcurl, curl_slist_free_all);

inline absl::Status LoadCurl() {
  RETURN_IF_ERROR(libcurl.Load());
  static const CURLcode code = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (code == CURLE_OK) return absl::OkStatus();
  return absl::InternalError(Text("cannot set up libcurl: ", curl_easy_strerror(code)));
}

inline void CollectCurlBody(CURL* handle, std::string* body) {
  const curl_write_callback append = [](char* bytes, size_t size, size_t count, void* to) {
    static_cast<std::string*>(to)->append(bytes, size * count);
    return size * count;
  };
  curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, append);
  curl_easy_setopt(handle, CURLOPT_WRITEDATA, body);
}

using CurlHandle = std::unique_ptr<CURL, void (*)(CURL*)>;

// Prepares a request to a node of the cluster, for which the environment's proxy is not meant.
inline absl::StatusOr<CurlHandle> NewNodeRequest(absl::Duration timeout, std::string* body) {
  RETURN_IF_ERROR(LoadCurl());
  CurlHandle handle(curl_easy_init(), curl_easy_cleanup);
  if (handle == nullptr) return absl::ResourceExhaustedError("libcurl is out of memory");
  curl_easy_setopt(handle.get(), CURLOPT_NOPROXY, "*");
  curl_easy_setopt(handle.get(), CURLOPT_TIMEOUT_MS, long{absl::ToInt64Milliseconds(timeout)});
  CollectCurlBody(handle.get(), body);
  return handle;
}

}  // namespace sextant
