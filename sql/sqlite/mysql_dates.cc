// See mysql_call.h: functions of dates and times. A value that is no date gives NULL, or fails a
// strict write.
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/time/time.h"
#include "common/base/text.h"
#include "common/base/utf8.h"
#include "sql/schema/time_scanner.h"
#include "sql/sqlite/mysql_call.h"
#include "sql/sqlite/mysql_moment.h"

namespace sextant::sql::mysql_functions {
namespace {

struct Unit {
  std::string_view name;
  int64_t micros, months = 0;
};
// A unit such as DAY_SECOND has all from its first to its last.
constexpr Unit kUnits[] = {{"YEAR", 0, 12},    {"MONTH", 0, 1},     {"DAY", kDay},
                           {"HOUR", kHour},    {"MINUTE", kMinute}, {"SECOND", kSecond},
                           {"MICROSECOND", 1}, {"WEEK", 7 * kDay},  {"QUARTER", 0, 3}};

// Empty if there is no such unit; the call has failed then.
std::span<const Unit> UnitsAt(Call& call, size_t i) {
  const std::string_view name = call.text(i);
  const size_t bar = name.find('_');
  const auto* const first = std::ranges::find(kUnits, name.substr(0, bar), &Unit::name);
  const auto* const last = std::ranges::find(kUnits, name.substr(bar + 1), &Unit::name);
  if (first <= last && last != std::end(kUnits)) return {first, last + 1};
  call.Fail(1064, Text("syntax error: ", name.substr(0, 64), " is no unit of time"));
  return {};
}

Value TextOrNull(std::optional<Moment> moment) {
  const std::optional<std::string> text = moment.has_value() ? moment->ToText() : std::nullopt;
  return text.has_value() ? Value(*text) : Value();
}

Value Seconds(int64_t micros) {
  return micros % kSecond == 0 ? Value(micros / kSecond)
                               : Value(static_cast<double>(micros) / kSecond);
}

int64_t UnixEpoch() { return Moment::Of(absl::CivilDay(1970, 1, 1)).micros; }

void WarnOfValue(Call& call, size_t i, int number = 1292) {
  const std::string_view shown = call.text(i).substr(0, 128);
  call.Warn(number, Text("Incorrect datetime value: '", IsUtf8(shown) ? shown : "?", "'"));
}

bool IsForbiddenByMode(const Call& call, const Moment& moment) {
  const bool is_zero = moment.lacks_month && moment.lacks_day && moment.micros == 0;
  return moment.is_partial() &&
         call.has_rule(is_zero ? schema::kTakesNoZeroDate : schema::kTakesNoZeroPart);
}

// What an argument is read as. kDay is a date without zero parts, and kClock a TIME or a date.
enum class Reading { kDate, kDay, kClock };

std::optional<Moment> MomentAt(Call& call, size_t i, Reading reading) {
  const bool is_clock = reading == Reading::kClock;
  if (!call.has_rule(schema::kScans)) {
    return Moment::Of((is_clock ? schema::ParseTime : schema::ParseDateTime)(
        call.text(i), schema::TimeSyntax::kOfTables));
  }
  const bool is_number = call.is_number(i);
  const auto time = (is_clock ? schema::ScanTime : schema::ScanDateTime)(call.text(i), is_number);
  std::optional<Moment> moment = Moment::Of(time);
  if (moment.has_value() && !is_clock &&
      (reading == Reading::kDay ? moment->is_partial() : IsForbiddenByMode(call, *moment))) {
    moment.reset();
  }
  if (!moment.has_value() || time->is_cut) WarnOfValue(call, i);
  return moment;
}

// CAST(value AS kind(digits))
template <Moment::Kind kKind>
Value CastMoment(Call& call) {
  std::optional<Moment> moment =
      MomentAt(call, 0, kKind == Moment::kTime ? Reading::kClock : Reading::kDate);
  if (!moment.has_value()) return {};
  if (kKind == Moment::kTime && moment->kind != kKind) moment->micros = moment->time();
  moment->kind = kKind;
  if (kKind == Moment::kDate) return TextOrNull(moment);
  const auto step =
      static_cast<int64_t>(std::pow(10, 6 - std::clamp<int64_t>(call.integer(1), 0, 6)));
  moment->micros = (moment->micros + (moment->micros < 0 ? -step : step) / 2) / step * step;
  return TextOrNull(moment);
}

Value Overflow(Call& call) { return call.Warn(1441, "Datetime function: datetime field overflow"); }

struct Interval {
  long double micros = 0, months = 0;
};

// Of several units the first may be missing, as in '1:10' DAY_SECOND.
std::optional<Interval> ParseInterval(std::string_view text, std::span<const Unit> units) {
  if (units.size() == 1) {
    const long double amount = std::strtold(std::string(text).c_str(), nullptr);
    const long double count = units[0].micros == kSecond ? amount : std::round(amount);
    return Interval{std::round(count * units[0].micros), count * units[0].months};
  }
  const int sign = text.starts_with('-') ? -1 : 1;
  std::vector<std::string_view> parts;
  for (size_t at = 0; (at = text.find_first_of("0123456789")) != std::string_view::npos;) {
    if (parts.size() == units.size()) return std::nullopt;
    parts.push_back(text.substr(at));
    text.remove_prefix(std::min(text.find_first_not_of("0123456789", at), text.size()));
  }
  Interval interval;
  for (size_t i = 0; i < parts.size(); ++i) {
    const Unit& unit = units[units.size() - parts.size() + i];
    const long double count = sign * (unit.micros == 1 ? schema::TakeFraction(&parts[i])
                                                       : schema::TakeNumber(&parts[i], 18));
    interval.micros += count * unit.micros;
    interval.months += count * unit.months;
  }
  return interval;
}

// (date or time, amount, unit, sign)
template <bool kIsTime>
Value AddInterval(Call& call) {
  const std::span<const Unit> units = UnitsAt(call, 2);
  std::optional<Moment> moment = MomentAt(call, 0, kIsTime ? Reading::kClock : Reading::kDay);
  const std::optional<Interval> interval = ParseInterval(call.text(1), units);
  if (units.empty() || !moment.has_value() || !interval.has_value()) return {};
  if (!(std::abs(interval->months) < 120'000 && std::abs(interval->micros) < 4e17))
    return Overflow(call);
  const int64_t sign = call.integer(3) < 0 ? -1 : 1;
  if (interval->months != 0 && moment->kind != Moment::kTime) {
    const absl::CivilMonth month =
        absl::CivilMonth(moment->day()) + sign * static_cast<int64_t>(interval->months);
    const absl::CivilDay day =
        std::min(absl::CivilDay(month) + (moment->day().day() - 1), absl::CivilDay(month + 1) - 1);
    moment = Moment::Of(day, moment->time(), moment->kind);
  }
  moment->micros += sign * static_cast<int64_t>(interval->micros);
  if (moment->kind == Moment::kDate && units.back().micros % kDay != 0)
    moment->kind = Moment::kDateTime;
  const Value sum = TextOrNull(moment);
  const bool is_too_long = kIsTime && call.has_rule(schema::kScans) &&
                           moment->kind == Moment::kTime &&
                           std::abs(moment->micros) > moment->time();
  return is_too_long || std::holds_alternative<std::monostate>(sum) ? Overflow(call) : sum;
}

Value AddTime(Call& call) {
  const std::optional<Moment> moment = MomentAt(call, 0, Reading::kClock),
                              time = MomentAt(call, 1, Reading::kClock);
  if (!moment.has_value() || moment->is_partial() || !time.has_value() ||
      time->kind != Moment::kTime)
    return {};
  return TextOrNull(Moment{std::max(moment->kind, Moment::kDateTime),
                           moment->micros + (call.integer(2) < 0 ? -time->micros : time->micros)});
}

Value SubtractTimes(Call& call) {
  const std::optional<Moment> a = MomentAt(call, 0, Reading::kClock),
                              b = MomentAt(call, 1, Reading::kClock);
  if (!a.has_value() || !b.has_value() || a->kind != b->kind) return {};
  return TextOrNull(Moment{Moment::kTime, a->micros - b->micros});
}

// (unit, from, to): whole units.
Value CountUnits(Call& call) {
  const std::span<const Unit> units = UnitsAt(call, 0);
  const std::optional<Moment> from = MomentAt(call, 1, Reading::kDay),
                              to = MomentAt(call, 2, Reading::kDay);
  if (units.size() != 1 || !from.has_value() || !to.has_value()) return {};
  if (units[0].months == 0) return (to->micros - from->micros) / units[0].micros;
  const auto within_month = [](Moment moment) { return moment.day().day() * kDay + moment.time(); };
  int64_t months = absl::CivilMonth(to->day()) - absl::CivilMonth(from->day());
  if (months > 0 && within_month(*to) < within_month(*from)) --months;
  if (months < 0 && within_month(*to) > within_month(*from)) ++months;
  return months / units[0].months;
}

// (unit or function, value[, mode of weeks])
Value Extract(Call& call) {
  const std::string_view name = call.text(0);
  const bool is_of_time = name.starts_with("HOUR") || name.starts_with("MI") ||
                          name.starts_with("SECOND") || name == "TIME_TO_SEC";
  const bool needs_day = name.find("WEEK") != std::string_view::npos || name == "DAYOFYEAR" ||
                         name == "TO_DAYS" || name == "EPOCH";
  const std::optional<Moment> moment = MomentAt(call, 1,
                                                is_of_time  ? Reading::kClock
                                                : needs_day ? Reading::kDay
                                                            : Reading::kDate);
  if (!moment.has_value()) return name == "EPOCH" && call.has_rule(schema::kScans) ? 0 : Value();
  const absl::CivilDay day = moment->day();
  const int64_t time = moment->time(), mode = call.size() > 2 ? call.integer(2) : 0;
  if (name == "EPOCH") return Seconds(std::max<int64_t>(moment->micros - UnixEpoch(), 0));
  if (name == "TIME_TO_SEC") return Seconds(moment->micros < 0 ? -time : time);
  if (name == "TO_DAYS") return moment->micros / kDay;
  if (name == "QUARTER") return (moment->MonthOf(day) + 2) / 3;
  if (name == "DAYOFMONTH") return moment->DayOf(day);
  if (name == "DAYOFYEAR") return absl::GetYearDay(day);
  if (name == "WEEKDAY") return DaysSinceMonday(day);
  if (name == "DAYOFWEEK") return (DaysSinceMonday(day) + 1) % 7 + 1;
  if (name == "WEEK" || name == "WEEKOFYEAR") return WeekOf(day, name == "WEEK" ? mode : 3).number;
  if (name == "YEARWEEK") return WeekOf(day, mode | 2).year * 100 + WeekOf(day, mode | 2).number;
  const int64_t fields[] = {day.year(),
                            moment->MonthOf(day),
                            moment->DayOf(day),
                            time / kHour,
                            time / kMinute % 60,
                            time / kSecond % 60,
                            time % kSecond,
                            0,
                            0};
  uint64_t digits = 0;
  for (const Unit& unit : UnitsAt(call, 0))
    digits = digits * (unit.micros == 1 ? kSecond : 100) + fields[&unit - kUnits];
  return static_cast<int64_t>(digits);
}

template <bool kIsTime>
Value FormatValue(Call& call) {
  const std::optional<Moment> moment =
      MomentAt(call, 0, kIsTime ? Reading::kClock : Reading::kDate);
  if (!moment.has_value() || call.text(1).empty() ||
      !call.HasRoomFor(6.0 * static_cast<double>(call.text(1).size())))
    return {};
  const std::optional<std::string> text = FormatMoment(*moment, call.text(1));
  return text.has_value() ? Value(*text) : Value();
}

Value ReadFormatted(Call& call) {
  std::string_view rest = call.text(0);
  std::optional<Moment> moment =
      ParseFormatted(&rest, call.text(1), /*is_of_table=*/!call.has_rule(schema::kScans));
  if (moment.has_value() && IsForbiddenByMode(call, *moment)) moment.reset();
  if (!moment.has_value() || !rest.empty()) WarnOfValue(call, 0, moment.has_value() ? 1292 : 1411);
  return TextOrNull(moment);
}

Value FromUnixTime(Call& call) {
  if (call.real(0) < 0 || call.real(0) >= 32536771200.0) return {};
  return TextOrNull(Moment{Moment::kDateTime, UnixEpoch() + std::llround(call.real(0) * kSecond)});
}

Value SecondsToTime(Call& call) {
  return TextOrNull(
      Moment{Moment::kTime, std::llround(std::clamp(call.real(0), -1e7, 1e7) * kSecond)});
}

// Abseil remembers every name that it was asked for, so only those of existing files are passed on.
std::optional<absl::TimeZone> ZoneNamed(std::string_view name) {
  const std::string upper = absl::AsciiStrToUpper(Text(name));
  if (upper == "UTC" || upper == "SYSTEM") return absl::UTCTimeZone();
  if (name.size() <= 6 && name.find(':') != std::string_view::npos) {
    const std::optional<Moment> offset = Moment::Of(schema::ParseTime(
        name.substr(name.starts_with('+') ? 1 : 0), schema::TimeSyntax::kOfTables));
    if (!offset.has_value() || offset->kind != Moment::kTime || offset->time() > 14 * kHour)
      return std::nullopt;
    return absl::FixedTimeZone(static_cast<int>(offset->micros / kSecond));
  }
  const bool is_plain =
      !name.empty() && absl::ascii_isupper(name[0]) && name.find("//") == std::string_view::npos &&
      std::ranges::all_of(name, [](char c) {
        return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+';
      });
  absl::TimeZone zone;
  if (is_plain && access(Text("/usr/share/zoneinfo/", name).c_str(), R_OK) == 0 &&
      absl::LoadTimeZone(Text(name), &zone))
    return zone;
  return std::nullopt;
}

Value ConvertZone(Call& call) {
  const std::optional<Moment> moment = MomentAt(call, 0, Reading::kDay);
  const std::optional<absl::TimeZone> from = ZoneNamed(call.text(1)), to = ZoneNamed(call.text(2));
  if (!moment.has_value() || !from.has_value() || !to.has_value()) return {};
  const absl::CivilSecond before = absl::CivilSecond(moment->day()) + moment->time() / kSecond;
  const absl::CivilSecond after = absl::ToCivilSecond(absl::FromCivil(before, *from), *to);
  const bool is_in_range = moment->micros > UnixEpoch();  // MySQL leaves earlier times as they are
  return TextOrNull(
      Moment{Moment::kDateTime, moment->micros + (is_in_range ? (after - before) * kSecond : 0)});
}

constexpr Definition kDateFunctions[] = {
    {"mysql_date", 1, CastMoment<Moment::kDate>, false, 1},
    {"mysql_datetime", 2, CastMoment<Moment::kDateTime>, false, 2},
    {"mysql_time", 2, CastMoment<Moment::kTime>, false, 2},
    {"mysql_date_add", 4, AddInterval<false>, false, 4},
    {"mysql_time_add", 4, AddInterval<true>, false, 4},
    {"mysql_add_time", 3, AddTime, false, 3},
    {"mysql_timediff", 2, SubtractTimes, false, 2},
    {"mysql_timestampdiff", 3, CountUnits, false, 3},
    {"mysql_extract", 2, Extract, false, 3},
    {"mysql_date_format", 2, FormatValue<false>, false, 2},
    {"mysql_time_format", 2, FormatValue<true>, false, 2},
    {"mysql_str_to_date", 2, ReadFormatted, false, 2},
    {"mysql_from_unixtime", 1, FromUnixTime},
    {"mysql_sec_to_time", 1, SecondsToTime},
    {"mysql_convert_tz", 3, ConvertZone, false, 3},
};

}  // namespace

std::span<const Definition> DateFunctions() { return kDateFunctions; }

}  // namespace sextant::sql::mysql_functions
