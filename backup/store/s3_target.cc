// See s3_target.h.
#include "backup/store/s3_target.h"

#include "common/process/libcurl.h"

#include <algorithm>
#include <cctype>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/file/scratch.h"
#include "common/run/clock.h"

namespace sextant::backup {
namespace {

constexpr std::string_view kScheme = "s3://";

std::string Encoded(const std::string& text) {
  char* const escaped = curl_easy_escape(nullptr, text.c_str(), static_cast<int>(text.size()));
  std::string out = escaped;
  curl_free(escaped);
  return out;
}

std::string Decoded(const std::string& text) {
  int size = 0;
  char* const plain =
      curl_easy_unescape(nullptr, text.data(), static_cast<int>(text.size()), &size);
  std::string out(plain, static_cast<size_t>(size));
  curl_free(plain);
  return out;
}

absl::Status ErrorOf(const S3Answer& answer, const std::string& path) {
  const std::string code = XmlText(answer.body, "Code");
  const std::string text =
      Text(path, ": S3 answers ", answer.code, " ", code, " ", XmlText(answer.body, "Message"));
  if (answer.code == 403 || answer.code == 401) return absl::PermissionDeniedError(text);
  if (code == "NoSuchBucket") return absl::FailedPreconditionError(text);
  if (answer.code == 404) return absl::NotFoundError(text);
  if (answer.code == 507 || code == "QuotaExceeded") return absl::ResourceExhaustedError(text);
  return absl::UnavailableError(text);
}

// Where a page of a listing begins.
struct ListPosition {
  std::string token;  // empty: after `key`
  std::string key;

  bool operator==(const ListPosition&) const = default;
};

std::string ListQuery(const std::string& prefix, const ListPosition& position) {
  const std::string query = Text("encoding-type=url&list-type=2&prefix=", Encoded(prefix));
  if (!position.token.empty()) {
    return Text("continuation-token=", Encoded(position.token), "&", query);
  }
  return position.key.empty() ? query : Text(query, "&start-after=", Encoded(position.key));
}

class S3Target final : public ObjectStore {
 public:
  S3Target(const S3Place& place, S3Access access, const S3Retries& retries)
      : place_(place), client_(place.bucket, std::move(access), retries) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    ASSIGN_OR_RETURN(const S3Answer answer,
                     client_.Send({.method = "PUT", .key = place_.prefix + name, .body = bytes}));
    return answer.code == 200 ? absl::OkStatus() : ErrorOf(answer, PathOf(name));
  }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    ASSIGN_OR_RETURN(S3Answer answer, client_.Send({.method = "GET", .key = place_.prefix + name}));
    if (answer.code != 200) return ErrorOf(answer, PathOf(name));
    return std::move(answer.body);
  }
  absl::Status Delete(const std::string& name) override {
    ASSIGN_OR_RETURN(const S3Answer answer,
                     client_.Send({.method = "DELETE", .key = place_.prefix + name}));
    const bool is_gone = answer.code == 200 || answer.code == 204 ||
                         (answer.code == 404 && XmlText(answer.body, "Code") != "NoSuchBucket");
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
  // S3 has no folders, so whoever stores the object NAME/owner first has made one. Its random
  // content tells a repeated request that it has met itself. The listing serves services that
  // ignore the condition, or that answer it with 501.
  absl::Status CreateFolder(const std::string& name) override {
    absl::Status exists = absl::AlreadyExistsError(PathOf(name) + " exists already");
    ASSIGN_OR_RETURN(const std::vector<StoredObject> objects, List(name + "/"));
    if (!objects.empty()) return exists;
    const std::string marker = name + "/owner";
    const std::string token = absl::StrFormat("%016x%016x\n", run::Random64(), run::Random64());
    const S3Request request{.method = "PUT",
                            .key = place_.prefix + marker,
                            .body = token,
                            .condition = "If-None-Match: *"};
    ASSIGN_OR_RETURN(const S3Answer answer, client_.Send(request));
    if (answer.code == 200) return absl::OkStatus();
    if (answer.code == 501) return Put(marker, token);
    if (answer.code != 409 && answer.code != 412) return ErrorOf(answer, PathOf(name));
    const absl::StatusOr<std::string> owner = Get(marker);
    if (absl::IsNotFound(owner.status())) return ErrorOf(answer, PathOf(name));
    RETURN_IF_ERROR(owner.status());
    return *owner == token ? absl::OkStatus() : exists;
  }

  std::string PathOf(const std::string& name) const override {
    return Text(kScheme, place_.bucket, "/", place_.prefix, name);
  }
  std::string ScratchPath(const std::string& name) const override {
    return Text(file::ScratchFolder(), "/", absl::StrReplaceAll(name, {{"/", "-"}}));
  }

 private:
  // `skips_folders`: each page begins after the top folder in which the one before ended.
  absl::StatusOr<std::vector<StoredObject>> Walk(const std::string& prefix, bool skips_folders) {
    std::vector<StoredObject> objects;
    ListPosition position;
    while (true) {
      const std::string query = ListQuery(place_.prefix + prefix, position);
      ASSIGN_OR_RETURN(const S3Answer answer, client_.Send({.method = "GET", .query = query}));
      if (answer.code != 200) return ErrorOf(answer, PathOf(prefix));
      const size_t before = objects.size();
      if (!ReadObjects(answer.body, &objects)) {
        return absl::DataLossError(Text(PathOf(prefix), ": the S3 response has no object list"));
      }
      // A page may have no keys at all, for example where it spans only delete markers.
      if (XmlText(answer.body, "IsTruncated") != "true") return objects;
      ListPosition next{.token = XmlText(answer.body, "NextContinuationToken")};
      if (objects.size() > before) {
        const std::string& last = objects.back().name;
        const size_t slash = last.find('/');
        next.key = place_.prefix + last;
        if (skips_folders && slash != std::string::npos) {
          next = {.key = place_.prefix + last.substr(0, slash) + char{'/' + 1}};
        }
      }
      if (next == position || next == ListPosition()) {
        return absl::UnavailableError(
            Text(PathOf(prefix), ": S3 breaks off its list without saying where it continues"));
      }
      position = std::move(next);
    }
  }

  // Appends those of one page. False: it is no listing of this place.
  bool ReadObjects(const std::string& page, std::vector<StoredObject>* objects) const {
    for (size_t from = 0; auto object = NextXmlElement(page, "Contents", &from);) {
      const std::string key = Decoded(XmlText(*object, "Key"));
      uint64_t bytes = 0;
      if (!key.starts_with(place_.prefix) || !absl::SimpleAtoi(XmlText(*object, "Size"), &bytes)) {
        return false;
      }
      objects->push_back({key.substr(place_.prefix.size()), bytes});
    }
    return page.find("<ListBucket") != std::string::npos;
  }

  const S3Place place_;
  S3Client client_;
};

}  // namespace

bool IsS3(const std::string& text) { return absl::StartsWithIgnoreCase(text, Text(kScheme)); }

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

std::shared_ptr<ObjectStore> MakeS3Target(const S3Place& place, S3Access access,
                                          const S3Retries& retries) {
  return std::make_shared<S3Target>(place, std::move(access), retries);
}

}  // namespace sextant::backup
