#!/usr/bin/env bash
# Prints a directory with node and npm: the one on the PATH if it is new enough, or else conda-forge's, fetched into the
# cache. Debian's is too old.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

needed=26
place=$belay_cache/node-$needed

version=$(node --version 2>/dev/null) || version=v0
if at_least "${version#v}" "$needed"; then
  dirname "$(command -v node)"
  exit
fi

lock node
# A conda environment cannot be moved into place, so a marker shows that it is complete.
if [ ! -e "$place/complete" ]; then
  command -v micromamba >/dev/null ||
    die "lint needs Node.js $needed or newer. Put it first on the PATH, or install micromamba, with which Belay fetches it"
  rm -rf "$place"
  quietly "fetching Node.js $needed" "$belay_cache/node.log" \
    micromamba create -y -p "$place" --override-channels -c conda-forge "nodejs=$needed"
  touch "$place/complete"
fi
echo "$place/bin"
