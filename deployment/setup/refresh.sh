#!/usr/bin/env bash
# Implements ./belay refresh.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

case ${1:-} in
  '') ;;
  --help | -h)
    cat <<'HELP'
usage: ./belay refresh

Fetch Debian's updates, including security fixes, for the cached QEMU, JDK, WireGuard tools, test guest and rescue guest.
Old copies are kept, so running VMs and nodes are not affected. See docs/update.md for how to switch them.
A tested QEMU is replaced by an untested one only with BELAY_REFRESH=untested.

./belay package does this first, unless BELAY_REFRESH=no is set.
HELP
    exit
    ;;
  *)
    say "Unknown option '$1'. See: ./belay refresh --help"
    exit 2
    ;;
esac

copies() { readlink "$belay_cache/current/$1"* || true; } # <prefix>

# The launcher remembers paths, and the build's AOT caches fit only one JDK.
refresh() { # <script>
  local before jdk target=$belay_setup/../../target
  before=$(copies '') jdk=$(copies jdk)
  "$belay_setup/$1" --refresh
  [ "$(copies '')" = "$before" ] || rm -f "$target"/.prepared-*
  [ "$(copies jdk)" = "$jdk" ] || rm -f "$target/.built"
}

for script in qemu.sh jdk.sh wg.sh wireguard.sh ../guest/build.sh ../guest/rescue.sh ../ceph/build.sh; do refresh $script; done
say "the downloads in $belay_cache are refreshed"
