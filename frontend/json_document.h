// JsonDocument: the JSON of a request, parsed into one array that counts against --sql-memory.
//
// nlohmann's own tree takes up to 25 times the size of its text, in many small allocations. Here a
// value takes 16 bytes, the memory is reserved before parsing, and nothing is recursive.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "sql/session/memory_budget.h"

namespace sextant::frontend {

// A value within a JsonDocument. The elements of an array follow it in memory, and so do the keys
// and values of an object.
class JsonValue {
 public:
  class Iterator {
   public:
    explicit Iterator(const JsonValue* at) : at_(at) {}
    const JsonValue& operator*() const { return *at_; }
    void operator++() { at_ = at_->Next(); }
    bool operator==(const Iterator&) const = default;

   private:
    const JsonValue* at_;
  };

  JsonValue(JsonValue&&) = default;  // no copies: a copy would lack its elements

  bool is_object() const { return type_ == kObject; }
  bool is_array() const { return type_ == kArray; }
  // Each gives nullopt for a value of another type.
  std::optional<bool> boolean() const;
  std::optional<int64_t> integer() const;
  std::optional<double> number() const;  // integers too
  std::optional<std::string_view> text() const;

  // The last member of that name. Null if it is missing or null, or if this is no object.
  const JsonValue* Find(std::string_view name) const;
  std::optional<std::string_view> FindText(std::string_view name) const;
  // The elements of an array; none for other types.
  Iterator begin() const { return Iterator(is_array() ? this + 1 : Next()); }
  Iterator end() const { return Iterator(Next()); }

 private:
  friend class JsonDocument;
  enum Type : uint8_t { kNull, kBoolean, kInteger, kReal, kText, kArray, kObject };

  explicit JsonValue(Type type) : type_(type) {}
  const JsonValue* Next() const { return this + 1 + (type_ >= kArray ? size_ : 0); }

  Type type_;
  uint32_t size_ = 0;  // bytes of a text, or all values within an array or object
  union {
    int64_t integer_ = 0;
    double real_;
    const char* text_;
  };
};

class JsonDocument {
 public:
  // INVALID_ARGUMENT: it is no JSON in UTF-8, or deeper than kMaxJsonDepth. RESOURCE_EXHAUSTED:
  // --sql-memory is used up.
  static absl::StatusOr<JsonDocument> Parse(std::string_view text);

  const JsonValue& root() const { return values_.front(); }
  size_t size() const { return values_.size(); }  // values and keys

 private:
  class Builder;
  JsonDocument() = default;

  sql::MemoryReservation memory_;
  std::vector<JsonValue> values_;
  std::vector<char> texts_;  // never reallocated: the values point into it
};

}  // namespace sextant::frontend
