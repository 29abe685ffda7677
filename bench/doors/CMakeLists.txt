sextant_binary(sextant-bench-doors RPC SOURCES main.cc
               DEPS sextant_base sextant_client sextant_mysql_client nlohmann_json::nlohmann_json)
