// See json_document.h.
#include "frontend/json_document.h"

#include <exception>
#include <nlohmann/json.hpp>
#include <string>

#include "common/base/exception_text.h"
#include "common/base/status.h"
#include "common/base/text.h"
#include "common/json/json_text.h"

namespace sextant::frontend {

std::optional<bool> JsonValue::boolean() const {
  return type_ == kBoolean ? std::optional(integer_ != 0) : std::nullopt;
}

std::optional<int64_t> JsonValue::integer() const {
  return type_ == kInteger ? std::optional(integer_) : std::nullopt;
}

std::optional<double> JsonValue::number() const {
  if (type_ == kInteger) return static_cast<double>(integer_);
  return type_ == kReal ? std::optional(real_) : std::nullopt;
}

std::optional<std::string_view> JsonValue::text() const {
  return type_ == kText ? std::optional(std::string_view(text_, size_)) : std::nullopt;
}

const JsonValue* JsonValue::Find(std::string_view name) const {
  if (!is_object()) return nullptr;
  const JsonValue* found = nullptr;
  for (const JsonValue* key = this + 1; key != Next(); key = key[1].Next()) {
    if (key->text() == name) found = key + 1;
  }
  return found != nullptr && found->type_ != kNull ? found : nullptr;
}

std::optional<std::string_view> JsonValue::FindText(std::string_view name) const {
  const JsonValue* const found = Find(name);
  return found != nullptr ? found->text() : std::nullopt;
}

// Takes the events of nlohmann's SAX parser, which dictates the names.
class JsonDocument::Builder {
 public:
  explicit Builder(JsonDocument* document) : values_(document->values_), texts_(document->texts_) {}

  bool null() { return Add(JsonValue::kNull) != nullptr; }
  bool boolean(bool value) {
    Add(JsonValue::kBoolean)->integer_ = value ? 1 : 0;
    return true;
  }
  bool number_integer(int64_t value) {
    Add(JsonValue::kInteger)->integer_ = value;
    return true;
  }
  bool number_unsigned(uint64_t value) {
    if (value > INT64_MAX) return number_float(static_cast<double>(value), {});
    return number_integer(static_cast<int64_t>(value));
  }
  bool number_float(double value, const std::string&) {
    Add(JsonValue::kReal)->real_ = value;
    return true;
  }
  bool string(const std::string& text) {
    JsonValue* const value = Add(JsonValue::kText);
    value->text_ = texts_.data() + texts_.size();
    value->size_ = static_cast<uint32_t>(text.size());
    texts_.insert(texts_.end(), text.begin(), text.end());
    return true;
  }
  bool key(const std::string& name) { return string(name); }
  bool binary(const nlohmann::json::binary_t&) { return false; }  // not in JSON text
  bool start_object(size_t) { return Open(JsonValue::kObject); }
  bool start_array(size_t) { return Open(JsonValue::kArray); }
  bool end_object() { return Close(); }
  bool end_array() { return Close(); }
  bool parse_error(size_t, const std::string&, const std::exception& error) {
    constexpr size_t kMaxShownBytes = 300;  // it quotes the last token, which may be huge
    error_ = ExceptionText(error.what()).substr(0, kMaxShownBytes);
    return false;
  }

  const std::string& error() const { return error_; }

 private:
  JsonValue* Add(JsonValue::Type type) { return &values_.emplace_back(JsonValue(type)); }
  bool Open(JsonValue::Type type) {
    open_.push_back(values_.size());
    return Add(type) != nullptr;
  }
  bool Close() {
    values_[open_.back()].size_ = static_cast<uint32_t>(values_.size() - open_.back() - 1);
    open_.pop_back();
    return true;
  }

  std::vector<JsonValue>& values_;
  std::vector<char>& texts_;
  std::vector<size_t> open_;
  std::string error_;
};

absl::StatusOr<JsonDocument> JsonDocument::Parse(std::string_view text) {
  const JsonShape shape = MeasureJson(text);
  if (shape.depth > kMaxJsonDepth) return absl::InvalidArgumentError(JsonTooDeep());
  JsonDocument document;
  const size_t bytes = shape.nodes * sizeof(JsonValue) + text.size();
  // While it runs, the parser holds two copies of its longest token.
  RETURN_IF_ERROR(document.memory_.Resize(bytes + 2 * text.size()));
  document.values_.reserve(shape.nodes);
  document.texts_.reserve(text.size());  // no string grows by being unescaped
  Builder builder(&document);
  if (!nlohmann::json::sax_parse(text, &builder)) {
    return absl::InvalidArgumentError(Text("the body is not JSON in UTF-8: ", builder.error()));
  }
  document.memory_.Set(bytes);
  return document;
}

}  // namespace sextant::frontend
