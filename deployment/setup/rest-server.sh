#!/usr/bin/env bash
# Prints a directory with Debian's REST server for restic, for the tests of append-only repositories. It is only
# unpacked, because the package would start a service.
#
# usage: rest-server.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

recipe=rest-server-1 # The number counts changes to this recipe.

resolve() { debian_resolve "$debian_release" restic-rest-server; }

fetch() {
  debian_closure "$belay_staging/rest-server" "$debian_release" restic-rest-server
  make_current "$belay_staging/rest-server" rest-server
}

cached $recipe rest-server "$@"
