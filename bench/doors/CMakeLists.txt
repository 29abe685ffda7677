sextant_binary(sextant-bench-doors RPC SOURCES main.cc
               DEPS sextant_base sextant_client sextant_mariadb nlohmann_json::nlohmann_json)
