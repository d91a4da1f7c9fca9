#!/usr/bin/env bash
# Prints the directory with Debian's wg and its copyright file, for Belay's packages. Downloads them once.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$here/lib.sh"

home=$belay_cache/wg-$debian_release-1

fetch() {
  local all=$belay_staging/all
  debian_closure "$all" "$debian_release" wireguard-tools
  install -D "$all/usr/bin/wg" "$belay_staging/wg/wg.bin"
  cp "$all/usr/share/doc/wireguard-tools/copyright" "$belay_staging/wg/"
  publish "$belay_staging/wg" "$home"
}

if [ ! -d "$home" ]; then
  lock debian
  staging
  [ -d "$home" ] || quietly "fetching wg" "$belay_cache/wg.log" fetch
fi
echo "$home"
