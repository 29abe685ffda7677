// Commands of the sqlite3 shell that make no sense on a server, and what does the same.
#include <map>

#include "cli/sql/dot_commands.h"

namespace sextant::cli {

std::string InsteadOf(const std::string& command) {
  static const char* const kDebugging = "it inspects SQLite's internals, for SQLite's developers";
  static const char* const kFile = "there is no database file here; .status shows where data is";
  static const auto* const others = new std::map<std::string, std::string>{
      {"archive", "SQL archives are not supported: use tar or zip"},
      {"auth", "users and their roles are set with sextant user"},
      {"binary", "output is written as it is"},
      {"check", kDebugging},
      {"clone", ".backup FILE writes an SQLite file"},
      {"connection", "start a second shell"},
      {"crnl",
       ".separator COLUMN \"\\r\\n"
       "\" ends rows with CRLF"},
      {"dbconfig", kDebugging},
      {"dbinfo", kFile},
      {"excel", ".mode csv and .once --bom FILE.csv write a file for it"},
      {"expert", ".eqp on shows the plans, which name the indexes used"},
      {"filectrl", kFile},
      {"imposter", kDebugging},
      {"limit", "the server has limits of its own: docs/reference/limits.md lists them"},
      {"lint", "PRAGMA foreign_key_list(TABLE) and .indexes show what lacks an index"},
      {"load", "the server does not load extensions"},
      {"log", "the nodes keep logs: those of a local cluster are in its folder, under logs"},
      {"nonce", "there is no safe mode"},
      {"open",
       "a shell stays with its cluster: --dir or --endpoints choose another. .restore FILE loads "
       "an "
       "SQLite file into this one"},
      {"progress", "Ctrl-C ends a statement, .timeout limits how long it waits"},
      {"prompt", "the prompt is fixed, and shows whether a transaction is open"},
      {"recover", "storage nodes repair their data automatically; .dump prints the database"},
      {"scanstats", "use .eqp on and .timer on"},
      {"selftest", "storage nodes check their data all the time: see .status"},
      {"session", "sextant binlog shows changes, on clusters made with --mode binlog"},
      {"sha3sum", ".dump |sha256sum does it, from the command line"},
      {"stats", ".timer on, .lsn on and .status tell more"},
      {"testcase", kDebugging},
      {"testctrl", kDebugging},
      {"trace", ".echo on prints statements as they run"},
      {"unmodule", kDebugging},
      {"vfsinfo", kFile},
      {"vfslist", kFile},
      {"vfsname", kFile},
  };
  const auto found = others->find(command);
  return found == others->end() ? ".help lists them" : found->second;
}

}  // namespace sextant::cli
