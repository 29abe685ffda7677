// See engine.h.
#include "fault/load/engine.h"

#include <charconv>
#include <utility>

#include "absl/strings/str_format.h"
#include "client/volume.h"
#include "common/base/status.h"
#include "examples/engine/store/store.h"

namespace sextant::fault {
namespace {

// As SQL clients have it: what takes longer is told to be so.
constexpr client::VolumeOptions kEngineOptions{.patience = absl::Seconds(5),
                                               .append_timeout = absl::Seconds(5)};
// Some registers share a page, and a tree of them has inner nodes.
constexpr size_t kValueBytes = 500;

std::string KeyOf(int64_t key) { return absl::StrFormat("%020d", key); }

class Engine final : public RegisterStore {
 public:
  Engine(std::vector<std::string> endpoints, uint64_t first_page)
      : volume_(std::move(endpoints), kEngineOptions), first_page_(first_page) {}

  absl::Status Write(int64_t key, int64_t value) override {
    RETURN_IF_ERROR(Open());
    if (value == kUnwritten) return store_->Erase(KeyOf(key));
    std::string text = std::to_string(value);
    text.resize(kValueBytes, ' ');
    return store_->Put(KeyOf(key), text);
  }
  absl::StatusOr<int64_t> Read(int64_t key) override {
    RETURN_IF_ERROR(Open());
    const absl::StatusOr<std::string> text = store_->Get(KeyOf(key));
    if (absl::IsNotFound(text.status())) return kUnwritten;
    if (!text.ok()) return text.status();
    int64_t value = -1;  // which no client writes
    std::from_chars(text->data(), text->data() + text->size(), value);
    return value;
  }

 private:
  absl::Status Open() {
    if (store_ != nullptr) return absl::OkStatus();
    ASSIGN_OR_RETURN(store_, example::Store::Open(&volume_, first_page_));
    return absl::OkStatus();
  }

  client::Volume volume_;
  const uint64_t first_page_;
  std::unique_ptr<example::Store> store_;
};

}  // namespace

std::unique_ptr<RegisterStore> OpenEngine(std::vector<std::string> endpoints, uint64_t first_page) {
  return std::make_unique<Engine>(std::move(endpoints), first_page);
}

}  // namespace sextant::fault
