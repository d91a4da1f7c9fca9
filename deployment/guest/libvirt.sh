#!/usr/bin/env bash
# Unpacks a Debian system with libvirt, QEMU and virt-install, once for each version of this script, and prints its root
# directory. Nothing is installed on this machine. src/test/resources/libvirt-host.sh runs commands in it.
#
# usage: libvirt.sh [trixie | bookworm]      bookworm has the oldest supported libvirt, and also Xen
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
release=${1:-$debian_release}
debian_suites="$debian_suites bookworm"

packages=(libvirt-daemon libvirt-daemon-driver-qemu libvirt-clients qemu-system-x86 qemu-utils virtinst ovmf swtpm swtpm-tools
  gnutls-bin dash bash coreutils util-linux mount sed grep mawk findutils iproute2 nftables libc-bin)
if [ "$release" = bookworm ]; then
  packages+=(xen-hypervisor-4.17-amd64 xen-utils-4.17 libvirt-daemon-driver-xen linux-image-amd64 tiny-initramfs busybox-static
    kmod perl-base xz-utils)
else
  packages+=(libvirt-daemon-driver-storage)
fi

make_root() {
  local root=$belay_staging/root directory
  mkdir -p "$root"/usr/{bin,sbin,lib,lib64}
  debian_closure "$root" "$release" "${packages[@]}"
  cd "$root"
  # What the packages' own scripts would do.
  for directory in bin sbin lib lib64; do
    [ ! -d $directory ] || [ -L $directory ] || { cp -a --remove-destination $directory/. usr/$directory/ && rm -r $directory; }
    ln -sfn usr/$directory $directory
  done
  mkdir -p proc sys dev run root etc/libvirt etc/ssl/certs var/{log/libvirt,cache,lib/libvirt/images}
  install -d -m 1777 tmp
  install -d -o 901 -g 901 var/lib/swtpm-localca
  rm -rf var/{run,lock} usr/share/{doc,man,locale} usr/lib/modules/*/kernel/{sound,drivers/{gpu,media,net/{wireless,ethernet}}}
  ln -s ../run var/run
  ln -s ../run/lock var/lock
  ln -s mawk usr/bin/awk
  printf '%s\n' root:x:0:0::/root:/bin/sh libvirt-qemu:x:64055:64055::/:/bin/false tss:x:901:901::/:/bin/false >etc/passwd
  printf '%s\n' root:x:0: libvirt-qemu:x:64055: kvm:x:900: tss:x:901: >etc/group
  cat usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt
  # There is no systemd, polkit or AppArmor here.
  printf '%s\n' 'auth_unix_rw = "none"' 'auth_unix_ro = "none"' >etc/libvirt/libvirtd.conf
  printf '%s\n' 'security_driver = "none"' 'cgroup_controllers = []' 'namespaces = []' 'remember_owner = 0' \
    'stdio_handler = "file"' >etc/libvirt/qemu.conf
  chroot . /usr/sbin/ldconfig
  [ "$release" != bookworm ] || chroot . /usr/sbin/depmod "$(ls usr/lib/modules)"
}

place=$belay_cache/libvirt-$release-$(sha256sum <"$here/libvirt.sh" | cut -c 1-12)
if [ ! -d "$place" ]; then
  "$here/../setup/packages.sh"
  lock debian
  staging
  quietly "fetching libvirt from Debian $release" "$belay_cache/libvirt.log" make_root
  publish "$belay_staging/root" "$place"
fi
printf '%s\n' "$place"
