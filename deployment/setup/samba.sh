#!/usr/bin/env bash
# Prints a root directory with Debian's Samba, for the tests of directory logins. It is only unpacked, because an
# installed Samba starts services on this machine.
#
# usage: samba.sh [--refresh]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

recipe=samba-1 # The number counts changes to this recipe.
packages=(samba-ad-dc samba-ad-provision samba-dsdb-modules)

resolve() { debian_resolve "$debian_release" "${packages[@]}"; }

fetch() {
  local root=$belay_staging/samba directory
  mkdir "$root"
  debian_closure "$root" "$debian_release" "${packages[@]}"
  for directory in bin sbin lib lib64; do
    [ -e "$root/$directory" ] || ln -s "usr/$directory" "$root/$directory"
  done
  mkdir -p "$root"/{dev,proc,run,srv,tmp,var}
  printf '%s\n' root:x:0:0::/:/bin/false nobody:x:65534:65534::/:/bin/false >"$root/etc/passwd"
  printf '%s\n' root:x:0: users:x:100: nogroup:x:65534: >"$root/etc/group"
  make_current "$root" samba
}

cached $recipe samba "$@"
