// spdlog for the precompiled headers (cmake/SextantHeaders.cmake). With fmt 9 every source that
// logs would compile all of its formatting anew; precompiled_logging.cc does that once.
#pragma once

#include <spdlog/spdlog.h>

#if FMT_VERSION / 10000 == 9
extern template void fmt::detail::vformat_to<char>(buffer<char>&, string_view, format_args,
                                                   locale_ref);
#endif
