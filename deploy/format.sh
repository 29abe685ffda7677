#!/usr/bin/env bash
# Formats every C and C++ file of the repository, or with --check lists those that are not formatted.
# `--check STAMP` leaves out the files that have not changed since the last clean check with that stamp.
# Only clang-format 14 (Debian 12's) counts: other versions break lines elsewhere.
set -euo pipefail
cd "$(dirname "$0")/.."

version=$(clang-format --version 2>/dev/null | sed -nE 's/.*version ([0-9]+).*/\1/p')
if [[ "$version" != 14 ]]; then
  echo "format: skipped, clang-format 14 is wanted and ${version:-none} is here (only Debian 12 has it)"
  exit 0
fi
if ! git rev-parse --git-dir >/dev/null 2>&1; then
  echo "format: skipped, this folder is not a git checkout"
  exit 0
fi
mode=(-i)
[[ "${1:-}" == --check ]] && mode=(--dry-run -Werror)

stamp="${2:-}" changed=()
if [[ -n "$stamp" ]]; then
  [[ "$stamp" -nt .clang-format && "$stamp" -nt deploy/format.sh ]] && changed=(-cnewer "$stamp")
  touch "$stamp.next"
fi

# Tracked files and new ones. A file that was deleted but is still in the index is left out.
mapfile -t known < <(git ls-files --cached --others --exclude-standard -- '*.h' '*.cc' '*.c')
mapfile -t files < <(find "${known[@]}" "${changed[@]}" -print 2>/dev/null)
if ((${#files[@]} > 0)); then
  clang-format "${mode[@]}" "${files[@]}" || { echo "format: run 'make format'" >&2; exit 1; }
fi
[[ -z "$stamp" ]] || mv "$stamp.next" "$stamp"
echo "format: ${#files[@]} files"
