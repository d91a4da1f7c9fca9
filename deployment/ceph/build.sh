#!/usr/bin/env bash
# Builds the optional package for Ceph disks into the cache, and prints its directory. See README.md.
#
# usage: build.sh [--refresh]
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

newer=()
if [ -n "${BELAY_CEPH_DEBS:-}" ]; then
  newer=("$(realpath "$BELAY_CEPH_DEBS")"/*.deb)
  [ -f "${newer[0]}" ] || die "BELAY_CEPH_DEBS names $BELAY_CEPH_DEBS, which has no .deb file"
fi
recipe=ceph-$(cat "$here/rbd.c" "$here/build.sh" "${newer[@]}" | sha256sum | cut -c 1-12)

resolve() { debian_resolve "$debian_release" librbd1; }

fetch() {
  local root=$belay_staging/root headers=$belay_staging/headers out=$belay_staging/out libraries
  libraries=$root/usr/lib/x86_64-linux-gnu
  "$here/../setup/packages.sh"
  if [ ${#newer[@]} = 0 ]; then
    debian_closure "$root" "$debian_release" librbd1
  else
    # apt fetches their dependencies, but leaves the given files where they are.
    debian_closure "$root" "$debian_release" "${newer[@]}"
    unpack_debs "$root" "$debian_release" "${newer[@]}"
  fi
  debian_unpack "$headers" "$debian_release" librbd-dev librados-dev
  mkdir -p "$out/lib" "$out/copyright"
  gcc -std=gnu17 -O2 -Wall -Wextra -Werror -isystem "$headers/usr/include" -o "$out/lib/belay-rbd" "$here/rbd.c" \
    "$libraries"/{librbd.so.1,librados.so.2} -Wl,--unresolved-symbols=ignore-in-shared-libs
  "$libraries/ld-linux-x86-64.so.2" --inhibit-cache --library-path "$libraries:$libraries/ceph" --list "$out/lib/belay-rbd" |
    awk '$1 ~ /^lib/ && $3 ~ /^\// { print $3 }' | xargs cp -L -t "$out/lib" "$libraries/ld-linux-x86-64.so.2"
  # shellcheck disable=SC2016 # These are the wrapper's own variables.
  printf '%s\n' '#!/bin/sh' 'lib=${0%/*}/lib' \
    'exec "$lib/ld-linux-x86-64.so.2" --inhibit-cache --library-path "$lib" "$lib/belay-rbd" "$@"' >"$out/belay-rbd"
  chmod 755 "$out/belay-rbd"
  { "$out/belay-rbd" 2>&1 || true; } | grep -q '^usage' || die "belay-rbd does not start"
  cp "$root/packages.txt" "$out/"
  (cd "$root/usr/share/doc" && find . -name copyright -exec cp --parents -t "$out/copyright" {} +)
  make_current "$out" ceph
}

cached "$recipe" "Ceph's client libraries" "$@"
