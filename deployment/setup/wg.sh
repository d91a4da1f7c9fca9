#!/usr/bin/env bash
# Prints the directory with Debian's wg (wg.bin), its copyright file and packages.txt, for Belay's packages.
#
# usage: wg.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

recipe=wg-2 # The number counts changes to this recipe.

resolve() { debian_resolve "$debian_release" wireguard-tools; }

fetch() {
  local all=$belay_staging/all
  debian_update
  debian_unpack "$all" "$debian_release" wireguard-tools
  install -D "$all/usr/bin/wg" "$belay_staging/wg/wg.bin"
  cp "$all"/{usr/share/doc/wireguard-tools/copyright,packages.txt} "$belay_staging/wg/"
  make_current "$belay_staging/wg" wg
}

cached $recipe wg "$@"
