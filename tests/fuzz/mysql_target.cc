// Fuzzes what a client of MySQL sends: its login, its commands, and its statements. Whatever comes,
// the answers are whole packets, a text that a driver escapes stays one value, and no statement
// nests so deeply that the stack overflows.
#include <string>
#include <string_view>
#include <utility>

#include "common/base/check.h"
#include "common/base/utf8.h"
#include "frontend/mysql/conversation.h"
#include "frontend/mysql/login.h"
#include "tests/fuzz/fuzz_input.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/fuzz/nested_input.h"
#include "tests/fuzz/sql_answer.h"

namespace sextant::fuzz {
namespace {

using mysql::Token;
using mysql::Tokens;

void CheckPackets(std::string_view output, uint8_t number) {
  while (!output.empty()) {
    SEXTANT_CHECK(output.size() >= mysql::kHeaderBytes) << output.size();
    mysql::PacketReader reader(output);
    const size_t size = reader.Integer(3);
    SEXTANT_CHECK(static_cast<uint8_t>(reader.Integer(1)) == number++);
    SEXTANT_CHECK(output.size() >= mysql::kHeaderBytes + size) << size;
    output.remove_prefix(mysql::kHeaderBytes + size);
  }
}

void LogIn(std::string_view bytes) {
  mysql::LoginDialog login(
      [](std::string_view) { return static_cast<sextant::auth::Authenticator*>(nullptr); }, 1,
      "12345678901234567890", /*has_tls=*/false);
  login.Greeting();
  login.Take(bytes, 1);
  CheckPackets(login.TakeOutput(), 2);
}

// Commands are one after the other, each with the length of its packet in a byte.
void Converse(const uint8_t* data, size_t size) {
  FuzzInput input(data, size);
  mysql::Conversation conversation({.connection_id = 1, .user = "ann"}, input.Flag());
  while (!input.AtEnd() && !conversation.is_over()) {
    std::string command;
    for (size_t left = input.Byte(); left > 0 && !input.AtEnd(); --left) {
      command.push_back(static_cast<char>(input.Byte()));
    }
    conversation.Begin(command, 1, [] { return std::string("Uptime: 1"); });
    std::string output;
    for (int steps = 0; const auto request = conversation.statements().Next(); ++steps) {
      SEXTANT_CHECK(steps < 1000) << "a command has no end";
      conversation.statements().Take(AnswerTo(*request, &input));
    }
    CheckPackets(conversation.TakeOutput(), 1);
  }
}

void TranslateNested(std::string_view text) { mysql::Translate(&text).IgnoreError(); }

void Quote(std::string_view text) {
  if (!IsUtf8(text)) return;
  std::string sql = "SELECT '";
  for (const char c : text) {
    if (c == '\'' || c == '\\') sql.push_back('\\');
    sql.push_back(c);
  }
  sql += "' , 1";
  mysql::Cursor cursor(sql);
  const Tokens tokens = cursor.Rest();
  SEXTANT_CHECK(cursor.ok() && tokens.size() == 4 && cursor.unread().empty()) << sql;
  SEXTANT_CHECK(tokens[1].kind == Token::kText && tokens[1].text == text) << sql;
}

}  // namespace
}  // namespace sextant::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace sextant::fuzz;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  LogIn(bytes);
  Converse(data, size);
  Quote(bytes);
  TranslateNested(ExpandNesting(data, size));
  return 0;
}
