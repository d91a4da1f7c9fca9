#!/usr/bin/env bash
# Boots an emulated Debian host whose AMD CPU supports KVM. It has no connection to any network.
#
# usage: emulated-host.sh DIRECTORY
#
# DIRECTORY/payload appears there as /payload. The script /payload/run runs as root, with this process's standard input
# and output, and the host shuts down when it ends. Killing this process cuts the power. The disk stays in DIRECTORY for
# the next boot.
set -euo pipefail
PATH=$PATH:/usr/sbin:/sbin
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
image=$("$here/../../../deployment/guest/host.sh")
qemu=$("$here/../../../deployment/setup/qemu.sh" --private)
cd "$1"

[ -e disk.qcow2 ] || "${qemu%/*}/qemu-img" create -q -f qcow2 -F raw -b "$image/disk" disk.qcow2
rm -f payload.raw
mke2fs -q -t ext4 -O ^has_journal -d payload payload.raw 2G >/dev/null

gcc -shared -fPIC -O2 -Wall -Wextra -Werror -o vmrun-fix.so "$here/vmrun-fix.c"
export LD_PRELOAD=./vmrun-fix.so

# With -icount the host's clock counts instructions, so that timeouts hold however slow the emulation is.
exec setpriv --pdeathsig KILL "$qemu" -machine pc,accel=tcg -icount shift=0,sleep=on -rtc clock=vm -m 4096 \
  -cpu qemu64,+svm,+npt,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq,+rdrand -nodefaults -display none -serial file:console.log \
  -drive file=disk.qcow2,if=virtio -drive file=payload.raw,format=raw,if=virtio,readonly=on -device virtio-rng-pci \
  -device virtio-serial-pci -chardev stdio,id=test -device virtserialport,chardev=test,name=test \
  -kernel "$image/vmlinuz" -initrd "$image/initrd" \
  -append "root=/dev/vda rw console=ttyS0 quiet no_timer_check mitigations=off cryptomgr.notests"
