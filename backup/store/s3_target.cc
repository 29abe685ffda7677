// See s3_target.h. libcurl signs requests by itself, with two limits in version 7.88: it signs a
// query as it is written, so parameters stand in alphabetical order and are encoded here; and it
// takes the payload's hash from the header that is set here.
#include "backup/store/s3_target.h"

#include <curl/curl.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <mutex>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "backup/store/sealer.h"
#include "common/base/status.h"
#include "common/base/text.h"

namespace sextant::backup {
namespace {

constexpr std::string_view kScheme = "s3://";
constexpr long kConnectSeconds = 10;
// A transfer that stands still for so long is given up.
constexpr long kStandstillSeconds = 30;

struct Answer {
  long code = 0;
  std::string body;
};

size_t TakeBody(char* bytes, size_t size, size_t count, void* to) {
  static_cast<std::string*>(to)->append(bytes, size * count);
  return size * count;
}

std::string Encoded(std::string_view text) {
  constexpr char kHex[] = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' || c == '.' || c == '_' ||
        c == '~') {
      out += c;
    } else {
      out += {'%', kHex[static_cast<unsigned char>(c) >> 4], kHex[c & 15]};
    }
  }
  return out;
}

bool HasDotSegment(const std::string& url) {
  return url.find("/./") != std::string::npos || url.find("/../") != std::string::npos;
}

// What stands between <tag> and </tag>, from `from` on; moves that behind it. S3 encodes keys on
// demand, and all else that is read here are words and numbers.
std::optional<std::string> Between(const std::string& xml, const std::string& tag, size_t* from) {
  const std::string open = "<" + tag + ">", close = "</" + tag + ">";
  const size_t begin = xml.find(open, *from);
  const size_t end = begin == std::string::npos ? begin : xml.find(close, begin);
  if (end == std::string::npos) return std::nullopt;
  *from = end + close.size();
  return xml.substr(begin + open.size(), end - begin - open.size());
}

std::string TextOf(const std::string& xml, const std::string& tag) {
  size_t from = 0;
  return Between(xml, tag, &from).value_or("");
}

std::string Decoded(const std::string& text) {
  int size = 0;
  char* const plain =
      curl_easy_unescape(nullptr, text.data(), static_cast<int>(text.size()), &size);
  std::string out(plain, static_cast<size_t>(size));
  curl_free(plain);
  return out;
}

absl::Status ErrorOf(const Answer& answer, const std::string& path) {
  const std::string code = TextOf(answer.body, "Code");
  const std::string text =
      Text(path, ": S3 answers ", answer.code, " ", code, " ", TextOf(answer.body, "Message"));
  if (answer.code == 403 || answer.code == 401) return absl::PermissionDeniedError(text);
  if (code == "NoSuchBucket") return absl::FailedPreconditionError(text);
  if (answer.code == 404) return absl::NotFoundError(text);
  if (answer.code == 507 || code == "QuotaExceeded") return absl::ResourceExhaustedError(text);
  return absl::UnavailableError(text);
}

class S3Target final : public ObjectStore {
 public:
  S3Target(const S3Place& place, S3Access access) : place_(place), access_(std::move(access)) {
    static const CURLcode initialised = curl_global_init(CURL_GLOBAL_DEFAULT);
    (void)initialised;
    // Another service need not have a name for each bucket.
    base_ = access_.endpoint.empty()
                ? Text("https://", place.bucket, ".s3.", access_.region, ".amazonaws.com/")
                : Text(access_.endpoint, "/", place.bucket, "/");
  }
  ~S3Target() override {
    for (CURL* handle : idle_) curl_easy_cleanup(handle);
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(const Answer answer, Ask("PUT", place_.prefix + name, "", bytes));
    return answer.code == 200 ? absl::OkStatus() : ErrorOf(answer, PathOf(name));
  }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    ASSIGN_OR_RETURN(Answer answer, Ask("GET", place_.prefix + name, "", ""));
    if (answer.code != 200) return ErrorOf(answer, PathOf(name));
    return std::move(answer.body);
  }
  absl::Status Delete(const std::string& name) override {
    ASSIGN_OR_RETURN(const Answer answer, Ask("DELETE", place_.prefix + name, "", ""));
    const bool is_gone = answer.code == 200 || answer.code == 204 ||
                         (answer.code == 404 && TextOf(answer.body, "Code") != "NoSuchBucket");
    return is_gone ? absl::OkStatus() : ErrorOf(answer, PathOf(name));
  }

  absl::StatusOr<std::vector<StoredObject>> List(const std::string& prefix) override {
    return Walk(prefix, /*skips_folders=*/false);
  }
  absl::StatusOr<std::set<std::string>> ListFolders() override {
    ASSIGN_OR_RETURN(const std::vector<StoredObject> objects, Walk("", /*skips_folders=*/true));
    std::set<std::string> names;
    for (const StoredObject& object : objects) {
      const size_t slash = object.name.find('/');
      if (slash != std::string::npos) names.insert(object.name.substr(0, slash));
    }
    return names;
  }
  // S3 has no folders, so an empty object NAME/ stands for one. The listing serves services that
  // ignore the condition, or that answer it with 501.
  absl::Status CreateFolder(const std::string& name) override {
    absl::Status exists = absl::AlreadyExistsError(PathOf(name) + " exists already");
    ASSIGN_OR_RETURN(const std::vector<StoredObject> objects, List(name + "/"));
    if (!objects.empty()) return exists;
    ASSIGN_OR_RETURN(const Answer answer,
                     Ask("PUT", place_.prefix + name + "/", "", "", "If-None-Match: *"));
    if (answer.code == 409 || answer.code == 412) return exists;
    if (answer.code == 501) return Put(name + "/", "");
    return answer.code == 200 ? absl::OkStatus() : ErrorOf(answer, PathOf(name));
  }

  std::string PathOf(const std::string& name) const override {
    return Text(kScheme, place_.bucket, "/", place_.prefix, name);
  }
  std::string ScratchPath(const std::string& name) const override {
    return (std::filesystem::temp_directory_path() / absl::StrReplaceAll(name, {{"/", "-"}}))
        .string();
  }

 private:
  // `skips_folders`: each page begins after the top folder in which the one before ended.
  absl::StatusOr<std::vector<StoredObject>> Walk(const std::string& prefix, bool skips_folders) {
    std::vector<StoredObject> objects;
    std::string last;
    while (true) {
      std::string query =
          Text("encoding-type=url&list-type=2&prefix=", Encoded(place_.prefix + prefix));
      if (!last.empty()) query += "&start-after=" + Encoded(last);
      ASSIGN_OR_RETURN(const Answer answer, Ask("GET", "", query, ""));
      if (answer.code != 200) return ErrorOf(answer, PathOf(prefix));
      const size_t before = objects.size();
      for (size_t from = 0; auto object = Between(answer.body, "Contents", &from);) {
        last = Decoded(TextOf(*object, "Key"));
        uint64_t bytes = 0;
        if (!last.starts_with(place_.prefix) ||
            !absl::SimpleAtoi(TextOf(*object, "Size"), &bytes)) {
          return absl::DataLossError(Text(PathOf(prefix), ": the S3 response has no object list"));
        }
        objects.push_back({last.substr(place_.prefix.size()), bytes});
      }
      if (TextOf(answer.body, "IsTruncated") != "true" || objects.size() == before) return objects;
      const size_t slash = last.find('/', place_.prefix.size());
      if (skips_folders && slash != std::string::npos) last = last.substr(0, slash) + char{'/' + 1};
    }
  }

  CURL* TakeHandle() {
    std::lock_guard lock(mutex_);
    if (idle_.empty()) return curl_easy_init();
    CURL* const handle = idle_.back();
    idle_.pop_back();
    curl_easy_reset(handle);  // connections stay
    return handle;
  }

  absl::StatusOr<Answer> Ask(const std::string& method, const std::string& key,
                             const std::string& query, std::string_view body,
                             const char* condition = nullptr) {
    CURL* const handle = TakeHandle();
    if (handle == nullptr) return absl::ResourceExhaustedError("libcurl is out of memory");
    const std::string url = base_ + key + (query.empty() ? "" : "?" + query);
    const std::string signer = Text("aws:amz:", access_.region, ":s3");
    curl_slist* headers = nullptr;
    const auto add = [&headers](const std::string& line) {
      headers = curl_slist_append(headers, line.c_str());
    };
    add("x-amz-content-sha256: " + HexOf(DigestOf(body)));
    if (!access_.session_token.empty()) add("x-amz-security-token: " + access_.session_token);
    if (condition != nullptr) add(condition);
    Answer answer;
    char error[CURL_ERROR_SIZE] = "";
    curl_easy_setopt(handle, CURLOPT_URL, url.c_str());
    // libcurl would resolve "." and ".." in a key. From 8.14 on it refuses to sign with this
    // option.
    if (HasDotSegment(url)) curl_easy_setopt(handle, CURLOPT_PATH_AS_IS, 1L);
    curl_easy_setopt(handle, CURLOPT_PROTOCOLS_STR, "http,https");
    curl_easy_setopt(handle, CURLOPT_AWS_SIGV4, signer.c_str());
    curl_easy_setopt(handle, CURLOPT_USERNAME, access_.key_id.c_str());
    curl_easy_setopt(handle, CURLOPT_PASSWORD, access_.secret.c_str());
    if (method == "PUT") {
      add("Content-Type: application/octet-stream");
      curl_easy_setopt(handle, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
      curl_easy_setopt(handle, CURLOPT_POSTFIELDS, body.data());
    }
    curl_easy_setopt(handle, CURLOPT_CUSTOMREQUEST, method.c_str());
    curl_easy_setopt(handle, CURLOPT_HTTPHEADER, headers);
    curl_easy_setopt(handle, CURLOPT_WRITEFUNCTION, TakeBody);
    curl_easy_setopt(handle, CURLOPT_WRITEDATA, &answer.body);
    curl_easy_setopt(handle, CURLOPT_ERRORBUFFER, error);
    curl_easy_setopt(handle, CURLOPT_NOSIGNAL, 1L);
    curl_easy_setopt(handle, CURLOPT_CONNECTTIMEOUT, kConnectSeconds);
    curl_easy_setopt(handle, CURLOPT_LOW_SPEED_LIMIT, 1L);
    curl_easy_setopt(handle, CURLOPT_LOW_SPEED_TIME, kStandstillSeconds);
    const CURLcode code = curl_easy_perform(handle);
    curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &answer.code);
    curl_slist_free_all(headers);
    {
      std::lock_guard lock(mutex_);
      idle_.push_back(handle);
    }
    if (code == CURLE_OK) return answer;
    return absl::UnavailableError(
        Text("cannot reach ", base_, ": ", *error != '\0' ? error : curl_easy_strerror(code)));
  }

  const S3Place place_;
  const S3Access access_;
  std::string base_;
  std::mutex mutex_;
  std::vector<CURL*> idle_;
};

std::string Variable(const char* name, const char* otherwise) {
  for (const char* each : {name, otherwise}) {
    const char* const value = std::getenv(each);
    if (value != nullptr && *value != '\0') return value;
  }
  return "";
}

}  // namespace

bool IsS3(const std::string& text) {
  std::string scheme = text.substr(0, kScheme.size());
  for (char& c : scheme) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  return scheme == kScheme;
}

absl::StatusOr<S3Place> ParseS3(const std::string& text) {
  std::string rest = text.substr(kScheme.size());
  while (rest.ends_with('/')) rest.pop_back();
  const size_t slash = rest.find('/');
  S3Place place{.bucket = rest.substr(0, slash)};
  if (slash != std::string::npos) place.prefix = rest.substr(slash + 1) + "/";
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_' || c == '/';
  };
  const bool has_gap = rest.find("//") != std::string::npos;
  if (!place.bucket.empty() && !has_gap && std::all_of(rest.begin(), rest.end(), is_plain)) {
    return place;
  }
  return absl::InvalidArgumentError(Text(
      "'", text,
      "' is not a valid S3 target: use s3://BUCKET/PREFIX with only letters, digits, '-', '.', ",
      "'_' and single '/'"));
}

absl::StatusOr<S3Access> S3AccessFromEnvironment() {
  S3Access access{.key_id = Variable("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY_ID"),
                  .secret = Variable("AWS_SECRET_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY"),
                  .session_token = Variable("AWS_SESSION_TOKEN", "AWS_SESSION_TOKEN"),
                  .region = Variable("AWS_REGION", "AWS_DEFAULT_REGION"),
                  .endpoint = Variable("AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL")};
  while (access.endpoint.ends_with('/')) access.endpoint.pop_back();
  if (access.region.empty() && !access.endpoint.empty()) access.region = "us-east-1";
  for (const auto& [value, name] : {std::pair(&access.key_id, "AWS_ACCESS_KEY_ID"),
                                    std::pair(&access.secret, "AWS_SECRET_ACCESS_KEY"),
                                    std::pair(&access.region, "AWS_REGION")}) {
    if (!value->empty()) continue;
    return absl::InvalidArgumentError(Text("S3 needs the environment variable ", name,
                                           " in every process that uses it: for the "
                                           "archive, in the compute nodes"));
  }
  return access;
}

std::shared_ptr<ObjectStore> MakeS3Target(const S3Place& place, S3Access access) {
  return std::make_shared<S3Target>(place, std::move(access));
}

}  // namespace sextant::backup
