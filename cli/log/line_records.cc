// See line_records.h.
#include "cli/log/line_records.h"

#include "common/base/status.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "common/raw/limits.h"

namespace sextant::cli {
namespace {

constexpr size_t kByteOrderMarkBytes = 3;
constexpr char kKeepBytes[] = "--binary stores the bytes unchanged";

std::string_view WithoutReturns(std::string_view line) {
  while (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

}  // namespace

absl::Status LineRecords::Add(std::string_view bytes, std::vector<std::string>* records) {
  if (is_encoding_known_) return Split(bytes, records);
  start_ += bytes;
  is_encoding_known_ = start_.size() >= kByteOrderMarkBytes || start_.ends_with('\n');
  return is_encoding_known_ ? Split(start_, records) : absl::OkStatus();
}

absl::Status LineRecords::Finish(std::vector<std::string>* records) {
  if (!is_encoding_known_) RETURN_IF_ERROR(Split(start_, records));
  if (decoder_.is_inside_character()) {
    return LineError("ends inside a UTF-16 character: the file is cut off");
  }
  return text_.empty() ? absl::OkStatus() : TakeLine(text_, records);
}

absl::Status LineRecords::Split(std::string_view bytes, std::vector<std::string>* records) {
  const size_t searched = text_.size();
  absl::Status decoded;
  if (is_binary_) {
    text_ += bytes;
  } else {
    decoded = decoder_.Decode(bytes, &text_);
  }
  const size_t nul = decoded.ok() ? std::string::npos : text_.find('\0');
  const std::string_view text = std::string_view(text_).substr(0, nul);
  size_t begin = 0;
  for (size_t end = text.find('\n', searched); end < text.size(); end = text.find('\n', begin)) {
    RETURN_IF_ERROR(TakeLine(text.substr(begin, end - begin), records));
    begin = end + 1;
  }
  if (nul != std::string::npos) return LineError(Text("has a NUL byte; ", kKeepBytes));
  if (!decoded.ok()) {
    return absl::InvalidArgumentError(Text(decoded.message(), " (line ", lines_ + 1, ")"));
  }
  text_.erase(0, begin);
  // One more byte may be the CR of a CRLF.
  return text_.size() > raw::kMaxRecordBytes + 1 ? Check(text_) : absl::OkStatus();
}

absl::Status LineRecords::TakeLine(std::string_view line, std::vector<std::string>* records) {
  if (!is_binary_) line = WithoutReturns(line);
  RETURN_IF_ERROR(Check(line));
  records->emplace_back(line);
  ++lines_;
  return absl::OkStatus();
}

absl::Status LineRecords::Check(std::string_view line) const {
  if (!is_binary_ && WithoutReturns(line).find('\r') != std::string_view::npos) {
    return LineError(Text("has a carriage return that no line feed follows. If it ends a line, ",
                          "convert the input with tr '\\r' '\\n'; ", kKeepBytes));
  }
  if (line.size() > raw::kMaxRecordBytes) {
    return LineError(Text("is longer than ", raw::kMaxRecordBytes,
                          " bytes, the limit of a record: split it into several lines"));
  }
  if (is_binary_ || IsUtf8(line)) return absl::OkStatus();
  return LineError(Text(HowToConvert(file_), "; ", kKeepBytes));
}

absl::Status LineRecords::LineError(std::string_view what) const {
  return absl::InvalidArgumentError(Text("line ", lines_ + 1, " of ", file_, " ", what));
}

}  // namespace sextant::cli
