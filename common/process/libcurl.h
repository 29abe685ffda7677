// The functions of libcurl. It brings two dozen libraries with it, and most processes never use it.
#pragma once

// With GCC, these checks are macros that need the real functions.
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>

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

}  // namespace sextant
