#!/usr/bin/env bash
# Compiles the installed .proto files, and runs the Python program of docs/reference/client.md with the installed
# package. The program writes to the raw volume at SEXTANT_ENDPOINTS.
#
#   use_python.sh CHECKOUT PREFIX
set -euo pipefail
checkout="$1" prefix="$2"

protoc -I "$prefix/include" --descriptor_set_out=/dev/null sextant/v1/{compute,log,sql,volume}.proto
export PYTHONPATH="$prefix/lib/python3/dist-packages"
[[ -e "$PYTHONPATH/sextant/py.typed" && -e "$PYTHONPATH/sextant/v1/log_pb2.pyi" ]]
# shellcheck disable=SC2016 # backquotes of Markdown
said=$(sed -n '/^```python$/,/^```$/{/^```/!p}' "$checkout/docs/reference/client.md" | /usr/bin/python3 - | tail -n 1)
echo "use_python: $said"
[[ "$said" == "2 b'three'" ]]
