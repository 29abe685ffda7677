// S3Client: signed requests to one bucket, which are repeated after transient failures.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "backup/store/s3_access.h"

namespace sextant::backup {

struct S3Request {
  std::string method;
  std::string key = {};
  std::string query = {};  // encoded and in alphabetical order: libcurl 7.88 signs it as written
  std::string_view body = {};
  std::string condition = {};  // a header line
};

struct S3Answer {
  long code = 0;
  std::string body;
};

struct S3Retries {
  int attempts = 7;
  absl::Duration first_pause = absl::Milliseconds(100);  // doubles each time
  absl::Duration time = absl::Minutes(1);                // no attempt begins later
};

// What stands between <tag> and </tag>, from `from` on; moves that behind it.
std::optional<std::string> NextXmlElement(const std::string& xml, const std::string& tag,
                                          size_t* from);
// The text of the first such element; empty: there is none.
std::string XmlText(const std::string& xml, const std::string& tag);

// Thread-safe.
class S3Client {
 public:
  S3Client(const std::string& bucket, S3Access access, const S3Retries& retries);
  ~S3Client();

  // The answer to the last attempt, which may be a refusal. UNAVAILABLE: there was none.
  // An earlier attempt may have taken effect, so a request's condition may fail on its own result.
  absl::StatusOr<S3Answer> Send(const S3Request& request);

 private:
  using Handle = void*;  // CURL*
  struct Attempt {
    absl::StatusOr<S3Answer> answer;
    bool is_transient = false;
  };

  Attempt SendOnce(const S3Request& request);
  Attempt Perform(Handle handle);
  Handle TakeHandle();

  const S3Access access_;
  const S3Retries retries_;
  const std::string url_;
  std::atomic<bool> has_answered_{false};
  std::mutex mutex_;  // of idle_
  std::vector<Handle> idle_;
};

}  // namespace sextant::backup
