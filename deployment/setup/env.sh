# shellcheck shell=bash
# Sourced by the launcher: each need_… function makes sure that a part is there and exports where.
# A variable that is set already is believed.
#
#   need_jdk     JAVA_HOME
#   need_qemu    BELAY_QEMU, BELAY_QSD, BELAY_QEMU_IMG
#   need_leash   BELAY_LEASH
#   need_guest   BELAY_GUEST_KERNEL, BELAY_GUEST_INITRD
#   need_rescue  BELAY_RESCUE_GUEST
#   need_programs  BELAY_GUEST_PROGRAMS
#   need_debian  BELAY_GUEST_SERVER, BELAY_GUEST_INSTALLER
#   need_tunnel  BELAY_WIREGUARD_GO
#   need_nut     BELAY_NUT
#   need_receivers  BELAY_RECEIVERS
#   need_restic  (only installs a package)
#   need_totp    (only installs a package)
#   need_xfs     (only installs a package)
#   need_file_systems  (only installs packages)
#   need_backup  BELAY_SEAWEEDFS, BELAY_REST_SERVER
#   need_browser BELAY_AXE
#   need_login   BELAY_SAMBA, BELAY_KEYCLOAK
#   need_libvirt BELAY_LIBVIRT, BELAY_LIBVIRT_OLDEST
#   need_xen     BELAY_XEN
#   need_storage BELAY_STORAGE, BELAY_CEPH
#   need_release BELAY_RELEASE

belay_deployment=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd -P)

need_packages() { "$belay_deployment/setup/packages.sh" "$@"; }

need_jdk() {
  JAVA_HOME=$("$belay_deployment/setup/jdk.sh") || exit
  export JAVA_HOME
}

need_qemu() {
  local folder
  if [ -z "${BELAY_QEMU:-}" ]; then
    BELAY_QEMU=$("$belay_deployment/setup/qemu.sh") || exit
  fi
  folder=$(dirname "$BELAY_QEMU")
  : "${BELAY_QSD:=$folder/qemu-storage-daemon}" "${BELAY_QEMU_IMG:=$folder/qemu-img}"
  export BELAY_QEMU BELAY_QSD BELAY_QEMU_IMG
}

need_leash() {
  if [ -z "${BELAY_LEASH:-}" ]; then
    BELAY_LEASH=$("$belay_deployment/leash/build.sh") || exit
  fi
  export BELAY_LEASH
}

need_guest() {
  local folder
  if [ -z "${BELAY_GUEST_KERNEL:-}" ] || [ -z "${BELAY_GUEST_INITRD:-}" ]; then
    folder=$("$belay_deployment/guest/build.sh") || exit
    BELAY_GUEST_KERNEL=$folder/vmlinuz
    BELAY_GUEST_INITRD=$folder/initrd
  fi
  export BELAY_GUEST_KERNEL BELAY_GUEST_INITRD
}

need_rescue() {
  BELAY_RESCUE_GUEST=${BELAY_RESCUE_GUEST:-$("$belay_deployment/guest/rescue.sh")} || exit
  export BELAY_RESCUE_GUEST
}

# What encrypts between the nodes of a lab.
need_tunnel() {
  "$belay_deployment/setup/packages.sh" wg:wireguard-tools
  if [ -z "${BELAY_WIREGUARD_GO:-}" ]; then
    BELAY_WIREGUARD_GO=$("$belay_deployment/setup/wireguard.sh") || exit
  fi
  export BELAY_WIREGUARD_GO
}

need_nut() {
  BELAY_NUT=${BELAY_NUT:-$("$belay_deployment/setup/nut.sh")} || exit
  export BELAY_NUT
}

need_receivers() {
  need_packages openssl
  BELAY_RECEIVERS=${BELAY_RECEIVERS:-$("$belay_deployment/setup/receivers.sh")} || exit
  export BELAY_RECEIVERS
}

need_restic() { need_packages restic; }

need_totp() { need_packages oathtool; }

need_xfs() { need_packages mkfs.xfs:xfsprogs; }

# Tools that write file systems without mounting them.
need_file_systems() { need_packages mkntfs:ntfs-3g; }

need_backup() {
  need_restic
  need_xfs
  BELAY_SEAWEEDFS=${BELAY_SEAWEEDFS:-$("$belay_deployment/setup/seaweedfs.sh")} || exit
  BELAY_REST_SERVER=${BELAY_REST_SERVER:-$("$belay_deployment/setup/rest-server.sh")} || exit
  export BELAY_SEAWEEDFS BELAY_REST_SERVER
}

need_browser() {
  need_packages chromium chromedriver:chromium-driver
  BELAY_AXE=${BELAY_AXE:-$("$belay_deployment/setup/axe.sh")} || exit
  export BELAY_AXE
}

# A guest of real programs, and what their clients are here.
need_programs() {
  "$belay_deployment/setup/packages.sh" ssh:openssh-client smbclient
  if [ -z "${BELAY_GUEST_PROGRAMS:-}" ]; then
    BELAY_GUEST_PROGRAMS=$("$belay_deployment/guest/programs.sh") || exit
  fi
  export BELAY_GUEST_PROGRAMS
}

# A Debian server and Debian's installer, which boot by UEFI.
need_debian() {
  "$belay_deployment/setup/packages.sh" ssh:openssh-client
  if [ -z "${BELAY_GUEST_SERVER:-}" ]; then
    BELAY_GUEST_SERVER=$("$belay_deployment/guest/server.sh") || exit
  fi
  if [ -z "${BELAY_GUEST_INSTALLER:-}" ]; then
    BELAY_GUEST_INSTALLER=$("$belay_deployment/guest/installer.sh") || exit
  fi
  export BELAY_GUEST_SERVER BELAY_GUEST_INSTALLER
}

need_libvirt() {
  [ -n "${BELAY_LIBVIRT:-}" ] || BELAY_LIBVIRT=$("$belay_deployment/guest/libvirt.sh") || exit
  [ -n "${BELAY_LIBVIRT_OLDEST:-}" ] || BELAY_LIBVIRT_OLDEST=$("$belay_deployment/guest/libvirt.sh" bookworm) || exit
  export BELAY_LIBVIRT BELAY_LIBVIRT_OLDEST
}

need_login() {
  need_totp
  need_packages zbarimg:zbar-tools openssl
  BELAY_SAMBA=${BELAY_SAMBA:-$("$belay_deployment/setup/samba.sh")} || exit
  BELAY_KEYCLOAK=${BELAY_KEYCLOAK:-$("$belay_deployment/setup/keycloak.sh")} || exit
  export BELAY_SAMBA BELAY_KEYCLOAK
}

need_release() {
  [ -n "${BELAY_RELEASE:-}" ] || BELAY_RELEASE=$("$belay_deployment/setup/release.sh") || exit
  export BELAY_RELEASE
}

need_xen() {
  [ -n "${BELAY_XEN:-}" ] || BELAY_XEN=$("$belay_deployment/guest/xen.sh") || exit
  export BELAY_XEN
}

need_storage() {
  [ -n "${BELAY_STORAGE:-}" ] || BELAY_STORAGE=$("$belay_deployment/guest/storage.sh") || exit
  [ -n "${BELAY_CEPH:-}" ] || BELAY_CEPH=$("$belay_deployment/ceph/build.sh") || exit
  export BELAY_STORAGE BELAY_CEPH
}
