#!/usr/bin/env bash
# Runs on RealBootTest's emulated host at each boot. The first boot ends with a reboot, the others with a power cut.
set -Eeuo pipefail
trap 'echo "failed at line $LINENO"; journalctl -b -u belay-node --no-pager | tail -n 60' ERR
guest=192.0.2.20
echo >>/root/boots
sync /root/boots /root
boot=$(wc -l </root/boots)

ask() { # <port> <line>
  # shellcheck disable=SC2016 # the inner shell's arguments
  timeout 30 bash -c 'exec 3<>"/dev/tcp/$0/$1" && echo "$2" >&3 && head -n 1 <&3' "$guest" "$@"
}

await() { # <command…>
  local end=$((SECONDS + 120))
  until "$@" 2>/dev/null; do
    [ "$SECONDS" -lt "$end" ] || return 1
    sleep 1
  done
}

# A single node has no tunnel, so a witness joins from a network namespace.
join_witness() {
  local ticket inside=(ip netns exec witness)
  ip netns add witness
  ip link add witness up master br0 type veth peer name eth0 netns witness
  printf '%s\n' 'link set lo up' 'link set eth0 up' 'address add 192.0.2.11/24 dev eth0' | ip -n witness -batch -
  echo 'belay.node { data-dir = /root/witness, run-dir = /run/witness }' >/root/witness.conf
  ticket=$(belay server add 2>&1 | sed -n 's/.*belay join.* 192.0.2.10 \([^ ]*\).*/\1/p' | sed -n 1p)
  "${inside[@]}" belay join --witness --name witness --config /root/witness.conf 192.0.2.10 "$ticket"
  "${inside[@]}" belay node --config /root/witness.conf >/root/witness.log 2>&1 &
}

# More than handshakes have arrived.
tunnel_carries_data() { [ "$(</sys/class/net/belay0/statistics/rx_bytes)" -gt 10000 ]; }

if [ "$boot" = 1 ]; then
  dpkg --install /payload/belay_*.deb
  belay init 2>&1 | tee /root/init
  grep -q 'traffic is encrypted' /root/init
  sed "s|belay.name=first|& cryptomgr.notests belay.ip=$guest/24|" /usr/lib/belay/guest/vm.yaml >/root/vm.yaml
  printf '%s\n' 'disks: [{name: data, kind: mirrored, sizeMiB: 32}]' 'nics: [{bridge: br0}]' >>/root/vm.yaml
  belay vm create -f /root/vm.yaml
fi

await ask 7 hello
systemctl is-active belay-node
# Only an encrypted cluster closes its ports.
await nft list table inet belay_tunnel >/dev/null
find /proc/[0-9]*/fd -lname '*kvm-vcpu*' 2>/dev/null >/root/vcpus || true
[ -s /root/vcpus ]
if [ "$boot" = 1 ]; then
  belay doctor --json | tee /root/doctor || true
  grep -q '(KVM) is available' /root/doctor
  grep -q 'unprivileged and sandboxed' /root/doctor
fi
# QEMU and the storage daemon are the watchdogs' children.
[ "$(pgrep -c -G $((0x70000000)) -P "$(pgrep -d , -x leash)")" -ge 2 ]
# The guest has kept one line from each earlier boot.
[ "$(ask 8 "boot $boot")" = "$boot" ]
if [ "$boot" = 3 ]; then
  join_witness
  await test -e /sys/class/net/belay0
  await tunnel_carries_data
  ip -oneline link show type wireguard | grep belay0
fi

echo "boot $boot passed"
[ "$boot" != 1 ] || systemctl reboot
exec sleep infinity
