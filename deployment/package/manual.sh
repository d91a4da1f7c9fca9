#!/usr/bin/env bash
# Copies the manual to where there is no checkout. The files of the checkout that its pages link to come with them and lie
# beside them, so every link leads somewhere.
#
# usage: manual.sh FOLDER        which it makes
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)
mkdir "$1"
folder=$(cd "$1" && pwd -P)

links_out() { grep -ohE '\]\(\.\./[^)#]+' -- *.md | cut -c 3- | sort -u || true; }

cd "$root/docs"
install -m 644 -- *.md *.png "$folder/"
for linked in $(links_out); do
  if [ -e "$folder/${linked##*/}" ]; then
    echo "manual.sh: the manual links to $linked, but already contains a file named ${linked##*/}: rename one of them" >&2
    exit 1
  fi
  install -m 644 "$linked" "$folder/"
done
sed -i -E 's|\]\(\.\./[^)#]*/([^)#]+)|](\1|g' "$folder"/*.md
