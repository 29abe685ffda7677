// Messages survive the way to the plain types and back, which is the way through the edge.
#include "sql/request/wire.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <set>
#include <string>

#include "sql/request/lock_call.h"
#include "sql/request/wire_control.h"
#include "sql/shard/step_statement.h"

namespace sextant::sql {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;

// Gives every field a value of its own, so that a field that is dropped or swapped shows.
class Filler {
 public:
  void Fill(Message* message) {
    const auto* const descriptor = message->GetDescriptor();
    for (int i = 0; i < descriptor->field_count(); ++i) {
      const FieldDescriptor* field = descriptor->field(i);
      if (not_converted_.count(field->name()) == 0) Set(message, field);
    }
  }

 private:
  void Set(Message* message, const FieldDescriptor* field) {
    const auto* const access = message->GetReflection();
    std::string text = field->name() == "role" ? "writer" : field->name();
    if (text == "seed") text.resize(32, 's');
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_MESSAGE:
        return Fill(field->is_repeated() ? access->AddMessage(message, field)
                                         : access->MutableMessage(message, field));
      case FieldDescriptor::CPPTYPE_STRING:
        if (field->is_repeated()) return access->AddString(message, field, text);
        return access->SetString(message, field, text);
      case FieldDescriptor::CPPTYPE_BOOL:
        return access->SetBool(message, field, true);
      case FieldDescriptor::CPPTYPE_ENUM:
        return access->SetEnumValue(message, field, 2);
      case FieldDescriptor::CPPTYPE_DOUBLE:
        return access->SetDouble(message, field, ++number_);
      case FieldDescriptor::CPPTYPE_INT32:
        return access->SetInt32(message, field, ++number_);
      case FieldDescriptor::CPPTYPE_INT64:
        return access->SetInt64(message, field, ++number_);
      case FieldDescriptor::CPPTYPE_UINT32:
        if (field->name() == "collation") return access->SetUInt32(message, field, 5);
        if (field->is_repeated()) return access->AddUInt32(message, field, ++number_);
        return access->SetUInt32(message, field, ++number_);
      default:
        return access->SetUInt64(message, field, ++number_);
    }
  }

  // The transport sets the first three itself, and `for_update` is read as a locking clause.
  const std::set<std::string> not_converted_ = {"piece", "has_more_pieces", "has_control_fields",
                                                "for_update"};
  int number_ = 0;
};

TEST(Wire, EveryFieldOfARequestSurvives) {
  v1::SqlRequest message;
  Filler().Fill(&message);
  const std::string expected = message.DebugString();
  EXPECT_EQ(ToProto(FromProto(&message)).DebugString(), expected);
}

TEST(Wire, EveryFieldOfAResponseSurvives) {
  v1::SqlResponse message;
  Filler().Fill(&message);
  message.set_database_settings(31);  // all that there are
  const std::string expected = message.DebugString();
  ToProto(FromProto(&message), &message);
  EXPECT_EQ(message.DebugString(), expected);
}

TEST(Wire, ALockQuestionTravelsInAField) {
  const std::string name("a \0\xff", 4);
  const Error asked{.code = absl::StatusCode::kInvalidArgument,
                    .mysql_number = LockQuestion::kErrorNumber,
                    .lock_question = std::make_shared<LockQuestion>(
                        LockQuestion{7, {LockCall::kIsUsed, name, 1500}})};
  v1::SqlResponse message;
  ToProto(Response{.error = ToError(ToStatus(asked))}, &message);
  const Error arrived = FromProto(&message).error.value_or(Error());
  const auto& question = arrived.lock_question;
  ASSERT_NE(question, nullptr);
  EXPECT_EQ(question->place, 7U);
  EXPECT_EQ(question->call.function, LockCall::kIsUsed);
  EXPECT_EQ(question->call.name, name);
  EXPECT_EQ(question->call.timeout_ms, 1500);
}

TEST(Wire, DefaultsSetNoField) {
  v1::SqlRequest request;
  EXPECT_EQ(ToProto(FromProto(&request)).DebugString(), "");
  v1::SqlResponse response;
  ToProto(FromProto(&response), &response);
  EXPECT_EQ(response.DebugString(), "");
}

TEST(Wire, AStepWithoutATimeHasNoLimit) {
  v1::SqlRequest message;
  message.add_statements()->mutable_step();
  message.add_statements()->mutable_step()->set_time_us(0);
  const Request request = FromProto(&message);
  EXPECT_EQ(request.statements[0].step->step.time, absl::InfiniteDuration());
  EXPECT_EQ(request.statements[1].step->step.time, absl::ZeroDuration());
  EXPECT_FALSE(ToProto(request).statements(0).step().has_time_us());
}

TEST(Wire, ControlDataThatIsNotUnderstoodIsRefused) {
  const auto passes = [](const std::string& statement) {
    v1::SqlRequest message;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(statement, message.add_statements()));
    return CheckControlFields(message).ok();
  };
  const std::string orders = "orders { seed: '" + std::string(32, 's') + "' ";
  EXPECT_TRUE(passes(orders + "mode: SWEEP slots { last: 65535 } tables { key: 9 } }"));
  for (const char* wrong : {"mode: 4 }", "slots { last: 65536 } }", "slots { first: 1 } }",
                            "tables { key: 4294967295 } }"}) {
    EXPECT_FALSE(passes(orders + wrong)) << wrong;
  }
  EXPECT_TRUE(passes("step { kind: ADVANCE }"));
  EXPECT_TRUE(passes("lock_call { function: IS_USED }"));
  EXPECT_TRUE(passes("mysql { is_definition: true database: 'shop' }"));
  EXPECT_FALSE(passes("lock_call { name: '" + std::string(257, 'n') + "' }"));
  for (const char* wrong :
       {"orders { seed: 'short' }", "step { kind: 10 }", "step { kind: 256 }", "step { kind: -1 }",
        "lock_call { function: 5 }", "locking { on_conflict: 3 }", "step {} lock_call {}",
        "step {} sql: 'COMMIT'", "step {} script: true", "lock_call {} only_described: true",
        "script: true mysql { is_definition: true }", "mysql { database: 'a; b' }"}) {
    EXPECT_FALSE(passes(wrong)) << wrong;
  }
}

TEST(Wire, ValuesKeepTheirTypes) {
  const auto round_trip = [](const Value& value) {
    v1::SqlValue message;
    ToProto(value, &message);
    return FromProto(&message);
  };
  for (const Value& value : Row{std::monostate(), int64_t{0}, int64_t{-5}, 0.0, 2.5, "", "grüß",
                                Blob{}, Blob{std::string("\0\xff", 2)}}) {
    EXPECT_EQ(round_trip(value), value);
  }
  EXPECT_EQ(round_trip("\xff"), Value(Blob{"\xff"})) << "Protobuf allows only UTF-8 in a string";
}

TEST(Wire, AnOutcomeOfALaterReleaseIsUnknown) {
  v1::SqlResponse message;
  message.mutable_error()->set_outcome(static_cast<v1::SqlError::Outcome>(9));
  EXPECT_EQ(FromProto(&message).error.value_or(Error()).outcome, Outcome::kUnknown);
}

}  // namespace
}  // namespace sextant::sql
