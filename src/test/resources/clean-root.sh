#!/usr/bin/env bash
# A plain Debian in a folder, where nothing of Belay is, and no network that leads anywhere.
#
# usage: clean-root.sh make ROOT             with what a server has beyond the smallest system
#        clean-root.sh run ROOT SCRIPT       as root of it. Ends after ten minutes at the latest
#
# What runs in there has processes, mounts and networks of its own, which go when the script ends, however it ends:
# what is left is a folder.
set -euo pipefail
deployment=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../../deployment" && pwd -P)

make_root() { # <root>
  # shellcheck source-path=SCRIPTDIR source=../../../deployment/setup/lib.sh
  . "$deployment/setup/lib.sh"
  "$deployment/setup/packages.sh" debootstrap
  # Nobody needs this system after a power cut.
  mkdir -p "$1/etc/dpkg/dpkg.cfg.d"
  echo force-unsafe-io >"$1/etc/dpkg/dpkg.cfg.d/fast"
  quietly "installing a plain Debian" "$1.log" debootstrap --variant=minbase --keyring="$(debian_keyring)" \
    --include=iproute2,nftables,e2fsprogs "$debian_release" "$1" "$(debian_mirror)"
}

# shellcheck disable=SC2016 # the inner shell's own
enter='
  ip link set lo up
  mount --rbind "$1" "$1"
  mount -t proc proc "$1/proc"
  mount -t sysfs sysfs "$1/sys"
  mount --rbind /dev "$1/dev"
  mount -t tmpfs tmpfs "$1/run"
  exec chroot "$1" /usr/bin/env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin bash -euc "$2"
'

run_in_root() { # <root> <script>
  exec timeout --kill-after=10 600 unshare --mount --pid --net --ipc --fork --kill-child --propagation private \
    bash -euc "$enter" - "$1" "$2"
}

case $1 in
  make) make_root "$2" ;;
  run) run_in_root "$2" "$3" ;;
esac
