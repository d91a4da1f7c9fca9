#!/usr/bin/env bash
# Runs a command on a simulated Debian server with libvirtd: a private copy of the system in BELAY_LIBVIRT.
#
# usage: libvirt-host.sh DIRECTORY COMMAND…
#
# The server keeps its changes in DIRECTORY, and shares that directory's parent with this machine. Call this in a mount
# namespace of its own. The first call there boots the server.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
own=$1 root=$1/root
shift

if [ ! -e "$root/usr" ]; then
  # shellcheck source-path=SCRIPTDIR source=host-paths.sh
  . "$here/host-paths.sh"
  mkdir -p "$own"/{upper,work,root}
  mount -t overlay -o "lowerdir=$BELAY_LIBVIRT,upperdir=$own/upper,workdir=$own/work" root "$root"
  mount --make-unbindable "$root"
  mount -t tmpfs -o mode=755 run "$root/run"
  for path in /proc /sys /dev "${paths[@]}" "${own%/*}"; do
    mkdir -p "$root$path"
    mount --rbind "$path" "$root$path"
  done
  # Guests are emulated. If it could open this file, libvirt would probe QEMU again for each request.
  install -m 0 /dev/null "$root/run/no-kvm"
  [ ! -e /dev/kvm ] || mount --bind "$root/run/no-kvm" "$root/dev/kvm"
  echo "127.0.0.1 localhost $HOSTNAME" >"$root/etc/hosts"
  # libvirt closes each possible descriptor, and its guests must not inherit the node's priority.
  (ulimit -n 4096 && nice -n $((-$(nice))) chroot "$root" /usr/sbin/libvirtd --daemon)
fi
exec chroot "$root" "$@"
