#!/usr/bin/env bash
# Installs what Belay's build, tests and lab need from this system's packages. Does nothing, and needs no
# network, when all of it is there.
#
# usage: packages.sh [PROGRAM[:PACKAGE]]…           more of them; without PACKAGE it is called as its program
#        packages.sh --only PROGRAM[:PACKAGE]…      these alone
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

# A command that must be there, and the package that brings it on Debian and Ubuntu.
usual() {
  cat <<'LIST'
ip iproute2
nft nftables
gcc gcc
cpio cpio
xz xz-utils
flock util-linux
mvn maven
npm npm
unzip unzip
mkfs.ext4 e2fsprogs
LIST
  # A static libc to link the leash and the guest's programs with.
  echo "/usr/include/stdio.h libc6-dev"
}

wanted() { # [--only] [<program>[:<package>]]…
  local more
  if [ "${1:-}" = --only ]; then shift; else usual; fi
  for more in "$@"; do echo "${more%:*} ${more#*:}"; done
}

missing() {
  local thing package
  wanted "$@" | while read -r thing package; do
    PATH=$PATH:/usr/sbin:/sbin command -v "$thing" >/dev/null || [ -e "$thing" ] || printf '%s ' "$package"
  done
}

install_them() {
  # Ubuntu's needrestart would restart unrelated services.
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
  # A name server or a mirror may be away for half a minute: apt waits longer before each try.
  local apt=(apt-get -q -y -o Acquire::Retries=6 --no-install-recommends)
  # A cloud image installs updates after its first boot.
  apt+=(-o DPkg::Lock::Timeout=600)
  # The package lists may be missing or old; ask for new ones only then.
  "${apt[@]}" install "$@" && return
  "${apt[@]}" update
  "${apt[@]}" install "$@"
}

main() {
  local packages
  packages=$(missing "$@")
  packages=${packages% }
  [ -n "$packages" ] || return 0
  command -v apt-get >/dev/null ||
    die "please install your distribution's equivalents of these Debian packages: $packages"
  [ "$(id -u)" = 0 ] ||
    die "please run: sudo apt-get install --no-install-recommends $packages"
  lock packages
  # shellcheck disable=SC2086 # one word per package
  quietly "installing $packages" "$belay_cache/packages.log" install_them $packages
}

main "$@"
