#!/usr/bin/env bash
# Builds the disk of a Debian 13 host with systemd, KVM and kernel WireGuard, once for each version of its source.
# Prints the directory with disk, vmlinuz and initrd. src/test/resources/emulated-host.sh boots it.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
PATH=$PATH:/usr/sbin:/sbin

packages=systemd-sysv,udev,dbus,iproute2,nftables,kmod,linux-image-amd64,initramfs-tools,zstd,e2fsprogs,procps,mdadm

make_host() {
  local root=$belay_staging/root host=$belay_staging/host
  mmdebstrap --mode=root --variant=minbase --include="$packages" --keyring="$(debian_keyring)" \
    --dpkgopt=force-unsafe-io --essential-hook="sync-in $here/host /" "$debian_release" "$root" "$(debian_mirror)"
  # The installation under test must survive a power cut.
  rm -f "$root"/etc/dpkg/dpkg.cfg.d/99mmdebstrap "$root"/etc/resolv.conf
  echo alpha >"$root/etc/hostname"
  echo '127.0.0.1 localhost alpha' >"$root/etc/hosts"
  mkdir "$root/payload" "$host"
  installed_packages "$root" >"$host/packages.txt"
  chroot "$root" systemctl enable test-network test-command
  chroot "$root" systemctl mask getty@tty1 serial-getty@ttyS0 getty-static ldconfig systemd-firstboot e2scrub_reap \
    {apt-daily,apt-daily-upgrade,dpkg-db-backup,e2scrub_all,fstrim}.timer mdmonitor
  cp "$root"/boot/vmlinuz-* "$host/vmlinuz"
  cp "$root"/boot/initrd.img-* "$host/initrd"
  mke2fs -q -t ext4 -E lazy_itable_init=0 -d "$root" "$host/disk" 16G
}

main() {
  local key place
  key=$(find "$here/host.sh" "$here/host" -type f -print0 | LC_ALL=C sort -z | xargs -0 cat | sha256sum | cut -c 1-12)
  place=$belay_cache/host-$key
  if [ ! -e "$place/disk" ]; then
    [ "$(id -u)" = 0 ] || die "building the emulated host requires root"
    "$here/../setup/packages.sh" mmdebstrap mke2fs:e2fsprogs
    lock host
    if [ ! -e "$place/disk" ]; then
      staging
      quietly "building an emulated Debian host with KVM" "$belay_cache/host.log" make_host
      publish "$belay_staging/host" "$place"
    fi
  fi
  printf '%s\n' "$place"
}

main
