#!/usr/bin/env bash
# Lists the files that differ from the last release. CI has checked that release whole, and a linter would take many
# minutes to repeat its verdict on the same text.
#
#   unchecked_files.sh SETTINGS
#
# It lists all files if the linter's file SETTINGS differs, if the history lacks the release, or with LINT_ALL=1.
set -euo pipefail
checked=${LINT_CHECKED:-ef24040}

git ls-files --others --exclude-standard
if [[ -z "${LINT_ALL:-}" ]] && git diff --quiet "$checked" -- "$1" 2>/dev/null; then
  git diff --name-only --no-renames "$checked" --
else
  git ls-files
fi
