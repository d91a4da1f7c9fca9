#!/usr/bin/env bash
# Records a cluster with the build of a release, for the tests that open its data. See ../releases/README.md.
#
# usage: record-release.sh CHECKOUT VERSION      CHECKOUT is at the release's commit. Needs root, curl and jq
set -euo pipefail
checkout=$(cd "$1" && pwd -P)
output=$(cd "$(dirname "${BASH_SOURCE[0]}")/../releases" && pwd -P)/$2
# The cluster stores absolute paths, so the tests recreate this directory.
shared=/var/tmp/belay-$2
export BELAY_LAB_HOME=/var/tmp/belay-recording
lab_directory=$BELAY_LAB_HOME/gold
work=$(mktemp -d)
declare -A address=([web]=10.91.0.101 [twin]=10.91.0.102 [vault]=10.91.0.120)

lab() { "$checkout/belay" lab "$@" --name gold; }
vm() { "$checkout/belay" vm "$@" --lab gold; }
get() { curl -fsS "http://10.91.0.13:7350/api/v1/$1" | jq -c "${2:-.}"; }

eventually() {
  local deadline=$((SECONDS + 180))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || return
    sleep 1
  done
}

ask() ( # <VM> <port> <line>
  exec 3<>"/dev/tcp/${address[$1]}/$2" && echo "$3" >&3 && timeout 60 head -n 1 <&3
)

all_protected() { get vms 'all(.desired != "RUNNING" or .protection == "PROTECTED")' | grep -qx true; }
has_backup() { get backups '.[0].saved != null' | grep -qx true; }
has_failed_over() { get "vms/$1/failovers" 'length > 0' | grep -qx true; }

settle() {
  local name
  eventually all_protected
  for name in "$@"; do eventually ask "$name" 8 '?'; done
}

tpm() { # <command in hex, without its header>
  ask vault 10 "echo $(printf '8002%08x%s' $((6 + ${#1} / 2)) "$1") | xxd -r -p >/tmp/command; exec 3<>/dev/tpm0; \
    dd if=/tmp/command bs=4k >&3 2>/dev/null; dd bs=4k count=1 <&3 2>/dev/null | xxd -p | xargs" |
    grep -E '^8002.{8}0{8}'
}

# The commands of GuestTpm.sealNewSecret, for the secret "recorded".
seal_secret() {
  local owner=40000001 session=00000009400000090000000000 response
  response=$(tpm "00000131$owner${session}000c000000087265636f72646564000e0008000b00000452000000100000000000000000")
  tpm "00000120$owner${response:20:8}${session}81000000"
}

add_backup_chain() {
  lab vm web --disk mirrored --level component
  vm change web --description 'Public web site' --tags production,eu-1 --apart front --after db
  settle web
  vm backup web --to "$shared/backups" --every day --keep 7
  eventually has_backup
  ask web 8 'in the full backup'
  vm backup web --to "$shared/backups" --keep 7
  ask web 8 'in the first increment'
  vm backup web --to "$shared/backups" --keep 7
  ask web 8 'in the snapshot'
  vm snapshot web before-update --wait
  echo "web/before-update $(ask web 8 '?')" >>"$output/disks.txt"
  ask web 8 'in the second increment'
  vm backup web --to "$shared/backups" --keep 7
}

# Without a backup schedule, the snapshot is on a server's own disk.
add_reverted_vm() {
  lab vm twin --disk mirrored
  vm change twin --tags production --apart front
  settle twin
  ask twin 8 'in the snapshot'
  vm snapshot twin good --wait
  echo "twin/good $(ask twin 8 '?')" >>"$output/disks.txt"
  ask twin 8 'discarded by the revert'
  vm revert twin good --wait --yes
  settle twin
  ask twin 8 'after the revert'
}

# The export has a blank disk, so the VM is then changed to boot the test guest.
add_imported_vm() {
  truncate -s 64M "$work/vault.raw"
  cat >"$work/vault.xml" <<'XML'
<domain type="kvm">
  <name>vault</name><memory unit="MiB">128</memory><vcpu>1</vcpu><os><type arch="x86_64">hvm</type></os>
  <devices>
    <disk type="file" device="disk"><driver type="raw"/><source file="vault.raw"/><target dev="vda" bus="virtio"/></disk>
    <interface type="bridge"><mac address="52:54:00:00:03:01"/><source bridge="br0"/><model type="virtio"/></interface>
    <tpm model="tpm-crb"><backend type="emulator" version="2.0"/></tpm>
  </devices>
</domain>
XML
  vm import "$work/vault.xml" --system linux
  get vms/vault "{name, memoryMiB, disks: [.disks[0] | {name, kind, sizeMiB, format, image: .path}],
    nics: [.nics[0] | {bridge, mac, address: \"${address[vault]}\"}],
    kernel: env.BELAY_GUEST_KERNEL, initrd: env.BELAY_GUEST_INITRD,
    commandLine: \"console=ttyS0 quiet no_timer_check tsc=unstable cryptomgr.notests belay.shell=10 belay.ip=${address[vault]}/24\"}" \
    >"$work/vault.json"
  vm change -f "$work/vault.json"
  vm start vault --wait
  settle vault
  seal_secret
  ask vault 8 'after the import'
}

add_failover() {
  local server
  server=$(get vms/vault .primary | tr -d '"')
  lab kill "$server"
  eventually has_failed_over vault
  lab start "$server"
  settle web twin vault
}

save_responses() {
  local name
  for name in web twin vault; do
    echo "$name $(ask "$name" 8 '?')" >>"$output/disks.txt"
    get "vms/$name/failovers" "{vm: \"$name\", failovers: .}" >>"$output/failovers.jsonl"
  done
  for name in web twin; do get "vms/$name/backups" >"$output/backups-$name.json"; done
  for name in servers backups; do get "$name" >"$output/$name.json"; done
  for name in db twin vault web; do get "vms/$name"; done >"$output/vms.jsonl"
  get disks >"$output/files.json"
  get 'events?max=1000' >"$output/events.json"
}

cut_power_and_save_data() {
  local node
  for node in witness alpha bravo; do lab kill "$node"; done
  for node in witness alpha bravo; do
    mkdir "$work/$node"
    cp -a "$lab_directory/$node"/{data,belay.conf} "$work/$node/"
    rm -r "$work/$node/data/tunnel"
    sed -i /lockstep.proofs/d "$work/$node/belay.conf" # a path in the recording user's cache
    [ "$node" = witness ] || cp --sparse=always "$lab_directory/disks/.$node/disk.img" "$work/$node/"
  done
  jq '.program = [] | .environment = {}' "$lab_directory/lab.json" >"$work/lab.json"
  tar -C "$work" --sparse -cJf "$output/data.tar.xz" witness alpha bravo lab.json
  tar -C "$shared" -cJf "$output/backup.tar.xz" backups
}

mkdir "$output" "$shared" "$shared/backups"
trap 'lab down; rm -rf "$work" "$shared"' EXIT
cp "$("$checkout/deployment/guest/build.sh")"/{vmlinuz,initrd} "$shared/"
export BELAY_GUEST_KERNEL=$shared/vmlinuz BELAY_GUEST_INITRD=$shared/initrd
lab up
echo '{name: db, memoryMiB: 128, tags: [database], disks: [{name: data, kind: mirrored, sizeMiB: 64}]}' >"$work/db.yaml"
vm create -f "$work/db.yaml" --no-start
add_imported_vm
add_backup_chain
add_reverted_vm
add_failover
vm protect twin --level system --wait
settle twin
save_responses
cut_power_and_save_data
