#!/usr/bin/env bash
# Prints a directory with Debian's Network UPS Tools, for the test of `belay cluster shutdown`. They are only unpacked,
# because an installed NUT starts services that can power this machine off.
#
# usage: nut.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

recipe=nut-1 # The number counts changes to this recipe.

resolve() { debian_resolve "$debian_release" nut-server nut-client; }

fetch() {
  mkdir "$belay_staging/nut"
  debian_closure "$belay_staging/nut" "$debian_release" nut-server nut-client
  make_current "$belay_staging/nut" nut
}

cached $recipe nut "$@"
