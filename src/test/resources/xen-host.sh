#!/usr/bin/env bash
# Boots an emulated Xen host with libvirt, and runs a command in its dom0. Killing this process cuts the power.
#
# usage: xen-host.sh DIRECTORY COMMAND…
#
# DIRECTORY is shared storage, without locking. The JDK, the checkout and the caches are visible read-only.
# The tap devices in TAPS become eth0, eth1 and so on.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=host-paths.sh
. "$here/host-paths.sh"
shared=$1
shift

dom0() {
  export PATH=/usr/lib/xen-4.17/bin:/usr/sbin:/usr/bin HOME=/root LC_ALL=C.UTF-8
  mount -t proc proc /proc
  mount -t sysfs sys /sys
  mount -t devtmpfs dev /dev
  mount -t tmpfs run /run
  mkdir -p /dev/pts /run/{lock,xen,xenstored} /var/log/xen /var/lib/{xen,xenstored} "${paths[@]}"
  mount -t devpts pts /dev/pts
  mount -t xenfs xen /proc/xen
  ln -s /proc/self/fd /dev/fd
  ln -s /proc/self/fd/0 /dev/stdin
  for path in "${paths[@]}"; do mount --bind "/host$path" "$path"; done
  mkdir -p "$shared"
  mount -t 9p -o cache=none shared "$shared"
  echo dom0 >/proc/sys/kernel/hostname
  echo '127.0.0.1 localhost dom0' >/etc/hosts
  ip link set lo up
  xenstored --pid-file /run/xenstored.pid
  xen-init-dom0
  xenconsoled
  find /usr/lib/x86_64-linux-gnu/libvirt -name 'libvirt_driver_*.so' ! -name '*libxl*' -delete
  libvirtd --daemon
  "$@"
  echo b >/proc/sysrq-trigger
}

script=$(mktemp "$shared/dom0-XXXXXX")
{
  declare -p paths shared CLASSPATH "${!BELAY_@}"
  declare -f dom0
  printf '%q ' dom0 "$@"
} >"$script"

nics=()
for tap in ${TAPS:-}; do
  nics+=(-nic "tap,ifname=$tap,script=,downscript=,model=virtio-net-pci,mac=02:$(md5sum <<<"$tap" | sed -E 's/(..)/\1:/g' | cut -c 1-14)")
done
# Xen crashes on the emulated EPYC CPUs. Nehalem has no virtualization, so guests are paravirtual.
# Coarse timers and no preemption save context switches, each of which flushes the emulator's TLB.
exec setpriv --pdeathsig KILL "$BELAY_QEMU" -accel tcg -cpu Nehalem -m 4096 -nodefaults -display none -no-reboot -serial stdio \
  -kernel "$BELAY_XEN/xen" -append "com1=115200,8n1 console=com1 loglvl=warning dom0_mem=1536M,max:1536M xpti=no spec-ctrl=no pv-l1tf=no bootscrub=no" \
  -initrd "$BELAY_XEN/vmlinux console=hvc0 quiet mitigations=off cryptomgr.notests highres=off preempt=none script=$script,$BELAY_XEN/dom0.initrd" \
  -drive "file=$BELAY_XEN/disk,format=raw,if=virtio,snapshot=on" "${nics[@]}" \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap \
  -virtfs "local,path=$shared,mount_tag=shared,security_model=none" </dev/null
