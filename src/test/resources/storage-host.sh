#!/usr/bin/env bash
# Boots an emulated Debian server that has KVM and the kernel's NFS and iSCSI clients. Killing this process cuts the power.
#
# usage: storage-host.sh DIRECTORY HOST
#
# The taps emuHOSTc, emuHOSTg and emuHOSTs lead to the cluster (10.97.0.HOST), the guests (10.97.1.HOST) and the servers
# of storage-servers.sh (10.96.0.HOST). A root shell listens on port 10 once the share is on /mnt/vms and the LUNs are
# /dev/lun1 to /dev/lun9. LUN 10 is a multipath device. The JDK, the checkout, the caches and DIRECTORY are visible read-only.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=host-paths.sh
. "$here/host-paths.sh"
host=$2
paths+=("$1")

boot() {
  export PATH=/usr/sbin:/usr/bin HOME=/root LC_ALL=C.UTF-8
  mount -t proc proc /proc
  mount -t sysfs sys /sys
  mount -t devtmpfs dev /dev
  mount -t tmpfs run /run
  ln -s /proc/self/fd /dev/fd
  ln -s /proc/self/fd/0 /dev/stdin
  mkdir -p /run/lock/iscsi /mnt/vms "${paths[@]}"
  for path in "${paths[@]}"; do mount --bind "/host$path" "$path"; done
  echo "host$host" >/proc/sys/kernel/hostname
  echo "127.0.0.1 localhost host$host" >/etc/hosts
  modprobe -a kvm_amd virtio_net bridge tun nf_tables nfsv3 nfsv4 sd_mod iscsi_tcp dm_multipath dm_service_time dm_thin_pool
  ip -batch - <<LINKS
link set lo up
link add br0 up type bridge
link set eth0 up
link set eth1 up master br0
link set eth2 up
address add 10.97.0.$host/24 dev eth0
address add 10.97.1.$host/24 dev br0
address add 10.96.0.$host/24 dev eth2
LINKS
  mount -t nfs -o "vers=4.2,addr=10.96.0.1,clientaddr=10.96.0.$host" 10.96.0.1:/vms /mnt/vms
  iscsistart -i "iqn.2026-01.test:host$host" -t iqn.2026-01.test:vms -g 1 -a 10.96.0.1
  for lun in {1..9}; do
    until disk=$(echo /sys/class/scsi_disk/*:"$lun"/device/block/*) && [ -b "/dev/${disk##*/}" ]; do sleep 0.2; done
    ln -s "/dev/${disk##*/}" "/dev/lun$lun"
  done
  mkdir -p /etc/multipath
  rm -f /usr/lib/udev/rules.d/*-{lvm,persistent-storage,persistent-storage-dm}.rules # slow, and not needed
  /usr/lib/systemd/systemd-udevd --daemon
  for portal in 10.96.0.1 10.96.0.9; do
    iscsistart -i "iqn.2026-01.test:host$host" -t iqn.2026-01.test:multipath -g 1 -a $portal
  done
  printf '%s\n' 'defaults {' 'find_multipaths yes' 'reservation_key file' 'no_path_retry queue' 'checker_timeout 3600' '}' >/etc/multipath.conf
  multipathd -d >/tmp/multipathd.log 2>&1 &
  until grep -qs ^mpath- /sys/block/dm-*/dm/uuid; do sleep 0.2; done
  # Keep the requests for as long as the storage is away, as a patient initiator does.
  echo 3600 | tee /sys/class/scsi_disk/*/device/timeout >/dev/null
  exec busybox nc -ll -p 10 -e /usr/bin/env --default-signal /bin/bash
}

script=$1/boot$host
{
  declare -p paths host "${!BELAY_@}"
  declare -f boot
  echo boot
} >"$script"

nics=()
for network in c:0 g:1 s:2; do
  nics+=(-nic "tap,ifname=emu$host${network%:*},script=,downscript=,model=virtio-net-pci,mac=02:00:00:97:0$host:1${network#*:}")
done
# A guest on the emulated CPU's KVM is many times faster than one that is emulated twice.
gcc -shared -fPIC -O2 -Wall -Wextra -Werror -o "$1/vmrun-fix$host.so" "$here/vmrun-fix.c"
export LD_PRELOAD=$1/vmrun-fix$host.so
# Coarse timers and no preemption save context switches, each of which flushes the emulator's TLB.
exec setpriv --pdeathsig KILL "$BELAY_QEMU" -accel tcg,tb-size=1024 -m 3072 -nodefaults -display none -no-reboot \
  -cpu qemu64,+svm,+npt,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq,+rdrand \
  -serial stdio -kernel "$BELAY_STORAGE/boot/vmlinuz" -initrd "$BELAY_STORAGE/boot/initrd" "${nics[@]}" -device virtio-rng-pci \
  -append "console=ttyS0 quiet panic=-1 no_timer_check mitigations=off cryptomgr.notests highres=off preempt=none net.ifnames=0 init_on_alloc=0 system=$BELAY_STORAGE script=$script" \
  -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap </dev/null
