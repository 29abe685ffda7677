// The functions of libpq. It brings Kerberos and LDAP with it, which no other command needs.
#pragma once

#include <libpq-fe.h>

#include "common/process/lazy_library.h"

namespace sextant::postgres {

inline constinit LazyLibrary libpq("libpq.so.5");

SEXTANT_LAZY_FUNCTION(libpq, PQclear);
SEXTANT_LAZY_FUNCTION(libpq, PQconndefaults);
SEXTANT_LAZY_FUNCTION(libpq, PQconnectdbParams);
SEXTANT_LAZY_FUNCTION(libpq, PQconnectionNeedsPassword);
SEXTANT_LAZY_FUNCTION(libpq, PQconninfoFree);
SEXTANT_LAZY_FUNCTION(libpq, PQconninfoParse);
SEXTANT_LAZY_FUNCTION(libpq, PQconsumeInput);
SEXTANT_LAZY_FUNCTION(libpq, PQerrorMessage);
SEXTANT_LAZY_FUNCTION(libpq, PQescapeLiteral);
SEXTANT_LAZY_FUNCTION(libpq, PQfinish);
SEXTANT_LAZY_FUNCTION(libpq, PQflush);
SEXTANT_LAZY_FUNCTION(libpq, PQfreemem);
SEXTANT_LAZY_FUNCTION(libpq, PQgetCopyData);
SEXTANT_LAZY_FUNCTION(libpq, PQgetResult);
SEXTANT_LAZY_FUNCTION(libpq, PQgetvalue);
SEXTANT_LAZY_FUNCTION(libpq, PQisBusy);
SEXTANT_LAZY_FUNCTION(libpq, PQnfields);
SEXTANT_LAZY_FUNCTION(libpq, PQntuples);
SEXTANT_LAZY_FUNCTION(libpq, PQpass);
SEXTANT_LAZY_FUNCTION(libpq, PQpingParams);
SEXTANT_LAZY_FUNCTION(libpq, PQputCopyData);
SEXTANT_LAZY_FUNCTION(libpq, PQputCopyEnd);
SEXTANT_LAZY_FUNCTION(libpq, PQresultErrorField);
SEXTANT_LAZY_FUNCTION(libpq, PQresultStatus);
SEXTANT_LAZY_FUNCTION(libpq, PQsendQuery);
SEXTANT_LAZY_FUNCTION(libpq, PQserverVersion);
SEXTANT_LAZY_FUNCTION(libpq, PQsetNoticeProcessor);
SEXTANT_LAZY_FUNCTION(libpq, PQsetnonblocking);
SEXTANT_LAZY_FUNCTION(libpq, PQsocket);
SEXTANT_LAZY_FUNCTION(libpq, PQsslInUse);
SEXTANT_LAZY_FUNCTION(libpq, PQstatus);

}  // namespace sextant::postgres
