#!/usr/bin/env bash
# Formats every C and C++ file of the repository, or with --check lists those that are not formatted.
# It reads only the files that tests/lint/unchecked_files.sh lists.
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

unchecked=$(tests/lint/unchecked_files.sh .clang-format)
files=()
while read -r file; do
  if [[ "$file" =~ \.(h|cc|c)$ && -e "$file" ]]; then files+=("$file"); fi
done <<<"$unchecked"
printf '%s\n' "${files[@]}" | xargs -r -n 50 -P "$(nproc)" clang-format "${mode[@]}" ||
  { echo "format: run 'make format'" >&2; exit 1; }
echo "format: ${#files[@]} files"
