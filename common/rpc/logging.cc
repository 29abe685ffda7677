// spdlog with a JSON formatter and fields. See logging.h.
#include "common/rpc/logging.h"

#include <grpcpp/version_info.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/sink.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>

#include "common/base/printable.h"
#include "common/json/json_text.h"
#include "common/rpc/log_queue.h"

// gRPC logs through Abseil from version 1.65 on.
#if GRPC_CPP_VERSION_MAJOR > 1 || GRPC_CPP_VERSION_MINOR >= 65
#define SEXTANT_GRPC_LOGS_THROUGH_ABSEIL
#include "absl/log/globals.h"
#include "absl/log/initialize.h"
#include "absl/log/log_sink_registry.h"
#else
#include <grpc/support/log.h>
#endif

namespace sextant::rpc {
namespace {

// In JSON mode a field travels inside spdlog's message as \x1e key \x1f value; the formatter takes
// it out.
constexpr char kFieldMark = '\x1e';
constexpr char kValueMark = '\x1f';
std::atomic<bool> g_is_json = false;

bool NeedsQuotes(std::string_view value) {
  if (value.empty()) return true;
  for (char c : value) {
    if (static_cast<unsigned char>(c) <= ' ' || c == '"' || c == '=') return true;
  }
  return false;
}

// {"time": ..., "level": ..., "process": ..., "node": ..., "message": ..., and the fields}
class JsonFormatter : public spdlog::formatter {
 public:
  JsonFormatter(std::string process, std::string node)
      : process_(std::move(process)), node_(std::move(node)) {}

  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& dest) override {
    spdlog::memory_buf_t time;
    time_.format(message, time);
    nlohmann::ordered_json line;
    line["time"] = std::string(time.data(), time.size());
    const auto level = spdlog::level::to_string_view(message.level);
    line["level"] = std::string(level.data(), level.size());
    line["process"] = process_;
    if (!node_.empty()) line["node"] = node_;
    const std::string_view text(message.payload.data(), message.payload.size());
    size_t mark = text.find(kFieldMark);
    line["message"] = std::string(text.substr(0, mark));
    while (mark != std::string_view::npos) {
      const size_t next = text.find(kFieldMark, mark + 1);
      AddField(text.substr(mark + 1, next == std::string_view::npos ? next : next - mark - 1),
               &line);
      mark = next;
    }
    // Bytes that are not UTF-8 are replaced: a log line must never throw.
    const std::string out = Printable(JsonText(line));
    dest.append(out.data(), out.data() + out.size());
    dest.push_back('\n');
  }

  std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<JsonFormatter>(process_, node_);
  }

 private:
  static void AddField(std::string_view field, nlohmann::ordered_json* line) {
    const size_t mark = field.find(kValueMark);
    if (mark == std::string_view::npos) return;
    (*line)[std::string(field.substr(0, mark))] = std::string(field.substr(mark + 1));
  }

  std::string process_;
  std::string node_;
  spdlog::pattern_formatter time_{"%Y-%m-%dT%H:%M:%S.%fZ", spdlog::pattern_time_type::utc, ""};
};

// The message of a text line, escaped: it may quote a client, which must not forge or erase lines.
class PrintableMessage final : public spdlog::custom_flag_formatter {
 public:
  void format(const spdlog::details::log_msg& message, const std::tm&,
              spdlog::memory_buf_t& dest) override {
    const std::string shown = Printable({message.payload.data(), message.payload.size()});
    dest.append(shown.data(), shown.data() + shown.size());
  }
  std::unique_ptr<spdlog::custom_flag_formatter> clone() const override {
    return std::make_unique<PrintableMessage>();
  }
};

// Formats a line on the caller's thread, and leaves the writing to the queue.
class QueueSink final : public spdlog::sinks::sink {
 public:
  void log(const spdlog::details::log_msg& message) override {
    StandardErrorQueue().Add(Format(message));
  }
  void flush() override { FlushLog(); }
  void set_pattern(const std::string& pattern) override {
    set_formatter(std::make_unique<spdlog::pattern_formatter>(pattern));
  }
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override {
    const std::lock_guard lock(mutex_);
    formatter_ = std::move(formatter);
  }

  std::string Format(const spdlog::details::log_msg& message) {
    spdlog::memory_buf_t line;
    const std::lock_guard lock(mutex_);
    formatter_->format(message, line);
    return {line.data(), line.size()};
  }

 private:
  std::mutex mutex_;
  std::unique_ptr<spdlog::formatter> formatter_;
};

// gRPC's own lines. What it calls an error (a refused connection) is news about a peer, which
// whoever made the call reports with its context; so they are for the curious.
void LogFromGrpc(std::string_view line) { spdlog::debug("grpc: {}", line); }

using LineHandler = void (*)(std::string_view);
std::atomic<LineHandler> g_grpc_line_handler = nullptr;

#ifdef SEXTANT_GRPC_LOGS_THROUGH_ABSEIL
class GrpcSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& entry) override {
    g_grpc_line_handler.load()({entry.text_message().data(), entry.text_message().size()});
  }
};

void InterceptGrpcLines() {
  absl::InitializeLog();
  absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
  absl::AddLogSink(new GrpcSink);  // gRPC's threads may outlive main().
}
#else
void InterceptGrpcLines() {
  gpr_set_log_function([](gpr_log_func_args* args) { g_grpc_line_handler.load()(args->message); });
}
#endif

void SendGrpcLinesTo(LineHandler handler) {
  if (g_grpc_line_handler.exchange(handler) == nullptr) InterceptGrpcLines();
}

}  // namespace

void internal::AppendField(std::string_view key, std::string_view value, std::string* out) {
  if (g_is_json.load(std::memory_order_relaxed)) {
    out->push_back(kFieldMark);
    out->append(key).push_back(kValueMark);
    for (char c : value) out->push_back(c == kFieldMark ? ' ' : c);
    return;
  }
  out->append(" ").append(key).append("=");
  if (!NeedsQuotes(value)) {
    out->append(value);
    return;
  }
  out->push_back('"');
  for (char c : value) {
    if (c == '"' || c == '\\') out->push_back('\\');
    out->push_back(c == '\n' ? ' ' : c);
  }
  out->push_back('"');
}

void SilenceGrpc() {
  if (std::getenv("GRPC_VERBOSITY") == nullptr) SendGrpcLinesTo([](std::string_view) {});
}

absl::Status SetUpLogging(const LogOptions& options) {
  const auto level = spdlog::level::from_str(options.level);
  if (level == spdlog::level::off && options.level != "off") {
    return absl::InvalidArgumentError(Text("unknown log level \"", options.level,
                                           "\": one of trace, debug, info, warn, error, off"));
  }
  if (options.format != "text" && options.format != "json") {
    return absl::InvalidArgumentError(
        Text("unknown log format \"", options.format, "\": one of text, json"));
  }
  g_is_json = options.format == "json";
  const auto sink = std::make_shared<QueueSink>();
  auto logger = std::make_shared<spdlog::logger>(options.process, sink);
  if (g_is_json) {
    logger->set_formatter(std::make_unique<JsonFormatter>(options.process, options.node));
  } else {
    std::string who = options.process;
    if (!options.node.empty()) who += " " + options.node;
    std::string escaped;
    for (char c : who) escaped.append(c == '%' ? 2 : 1, c);
    auto formatter = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
    formatter->add_flag<PrintableMessage>('*').set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %l " + escaped +
                                                           ": %*");
    logger->set_formatter(std::move(formatter));
  }
  logger->set_level(level);
  StandardErrorQueue().SetDropNotice([sink](uint64_t lines) {
    const std::string text =
        "standard error did not take some log lines; they were dropped" + Fields("lines", lines);
    return sink->Format({"", spdlog::level::warn, text});
  });
  spdlog::set_default_logger(std::move(logger));
  SendGrpcLinesTo(&LogFromGrpc);
  return absl::OkStatus();
}

}  // namespace sextant::rpc
