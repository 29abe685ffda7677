// Dates and times in MySQL's binary form.
#pragma once

#include <string>

#include "frontend/mysql/wire.h"
#include "sql/schema/time_value.h"

namespace sextant::mysql {

using schema::TimeValue;

void AppendDateTime(const TimeValue& time, std::string* out);
void AppendTime(const TimeValue& time, std::string* out);

TimeValue ReadDateTime(PacketReader* packet);
TimeValue ReadTime(PacketReader* packet);

}  // namespace sextant::mysql
