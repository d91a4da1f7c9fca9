#!/usr/bin/env bash
# Records a cluster with the build of a release, for the tests that open its data. See ../releases/README.md.
#
# usage: record-release.sh CHECKOUT VERSION      CHECKOUT is at the release's commit
#
# Needs root, curl, jq, oathtool, openssl and restic.
set -euo pipefail
checkout=$(cd "$1" && pwd -P)
output=$(cd "$(dirname "${BASH_SOURCE[0]}")/../releases" && pwd -P)/$2
# The cluster stores absolute paths, so the tests recreate this directory.
shared=/var/tmp/belay-$2
export BELAY_LAB_HOME=/var/tmp/belay-recording
lab_directory=$BELAY_LAB_HOME/gold
work=$(mktemp -d)
declare -A address=([web]=10.91.0.101 [twin]=10.91.0.102 [safe]=10.91.0.120 [vault]=10.91.0.120)
api=http://10.91.0.13:7350/api/v1

lab() { "$checkout/belay" lab "$@" --name gold; }
belay() { "$checkout/belay" "$@" --lab gold; }
vm() { belay vm "$@"; }
request() { curl -sS --fail-with-body --cookie "$work/cookies" --cookie-jar "$work/cookies" "$api/$1" "${@:2}"; }
get() { request "$1" | jq -c "${2:-.}"; }
send() { request "$2" -X "$1" -H 'Content-Type: application/json' -d "${3:-}"; } # <method> <path> [<JSON>]
holds() { get "$1" "$2" | grep -qx true; }                                       # <path> <jq condition>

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

change_vm() { # <VM> <jq filter>
  get "vms/$1" "$2" >"$work/change.json"
  vm change -f "$work/change.json"
}

await_explanation() { eventually holds "vms/$1" ".explanation | contains(\"$2\")"; } # <VM> <text>

settle() {
  local name
  eventually holds vms 'all(.desired != "RUNNING" or .protection == "PROTECTED" or .name == "blank")'
  for name in "$@"; do eventually ask "$name" 8 '?'; done
}

tpm() { # <command in hex, without its header>
  ask safe 10 "echo $(printf '8002%08x%s' $((6 + ${#1} / 2)) "$1") | xxd -r -p >/tmp/command; exec 3<>/dev/tpm0; \
    dd if=/tmp/command bs=4k >&3 2>/dev/null; dd bs=4k count=1 <&3 2>/dev/null | xxd -p | xargs" |
    grep -E '^8002.{8}0{8}'
}

# The commands of GuestTpm.sealNewSecret, for the secret "recorded".
seal_secret() {
  local owner=40000001 session=00000009400000090000000000 response
  response=$(tpm "00000131$owner${session}000c000000087265636f72646564000e0008000b00000452000000100000000000000000")
  tpm "00000120$owner${response:20:8}${session}81000000"
}

# A job's second backup is incremental, and stores a baseline in each disk copy's change map.
add_backup_jobs() {
  local offsite=(--repository "$shared/restic" --credentials "$shared/offsite.env") first
  (umask 077 && printf '%s\n' RESTIC_PASSWORD=recorded "RESTIC_CACHE_DIR=$shared/cache" >"$shared/offsite.env")
  # restic stores the host name beside the key.
  unshare --uts sh -c 'hostname alpha && exec "$@"' - "$checkout/belay" backup offsite init "${offsite[@]}"
  belay backup target set nas "$shared/nas"
  belay backup target set archive "$shared/archive" "${offsite[@]}"
  belay backup job set nightly --target nas --tag eu-1 --at 01:30 --keep-last 5
  belay backup job set offsite --target archive --tag eu-1 --at 02:30 --keep-last 3 --keep-monthly 12
  await_jobs '[]'
  first=$(get backup-jobs 'map(.vms[0].saved.folder)')
  ask web 8 'in the increments of the jobs'
  belay backup job run nightly
  belay backup job run offsite
  await_jobs "$first"
  echo "web/offsite $(ask web 8 '?')" >>"$output/disks.txt"
}

await_jobs() { # <JSON array of the earlier backups' folders>
  eventually holds backup-jobs "(map(.vms[0].saved.folder | values) - $1 | length == 2) and
    (.[] | select(.name == \"offsite\") | .vms[0] | .copied.folder == .saved.folder)"
}

add_backup_chain() {
  lab vm web --disk mirrored --level component
  vm change web --description 'Public web site' --tags production,eu-1 --apart front --after db
  settle web
  vm backup web --to "$shared/backups" --every day --keep 7
  eventually holds backups '.[0].saved != null'
  ask web 8 'in the full backup'
  vm backup web --to "$shared/backups" --keep 7
  ask web 8 'in the first increment'
  vm backup web --to "$shared/backups" --keep 7
  ask web 8 'in the snapshot'
  vm snapshot web before-update --wait
  echo "web/before-update $(ask web 8 '?')" >>"$output/disks.txt"
  add_backup_jobs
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

# The export has a blank disk, so the VM is then changed to boot the test guest. It is renamed once it has data.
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
  vm import "$work/vault.xml" --system linux --name safe
  change_vm safe "{name, memoryMiB, disks: [.disks[0] | {name, kind, sizeMiB, format, image: .path}],
    nics: [.nics[0] | {bridge, mac, address: \"${address[vault]}\"}],
    kernel: env.BELAY_GUEST_KERNEL, initrd: env.BELAY_GUEST_INITRD,
    commandLine: \"console=ttyS0 quiet no_timer_check tsc=unstable cryptomgr.notests belay.shell=10 belay.ip=${address[vault]}/24\",
    healthCheck: {type: \"tcp\", port: 7, timeoutSeconds: 15, restart: true}}"
  vm start safe --wait
  settle safe
  seal_secret
  ask safe 8 'after the import'
  vm stop safe --wait
  vm rename safe vault
  vm start vault --wait
  settle vault
  ask vault 8 'after the rename'
}

# One server is in maintenance mode, and the other lacks memory.
add_placement_refusals() {
  local primary secondary
  primary=$(get vms/vault .primary | tr -d '"')
  secondary=$(get vms/vault .secondary | tr -d '"')
  belay server maintenance "$secondary"
  get "servers/$primary" '{name: "big", memoryMiB: (.freeMiB + 1),
    disks: [{name: "root", kind: "ephemeral", sizeMiB: 8}]}' >"$work/big.json"
  vm create -f "$work/big.json"
  await_explanation big 'MiB free'
  vm delete big --force
  belay server activate "$secondary"
}

# It has nothing to boot, so it is restarted once, and then keeps failing its check.
add_blank_vm() {
  echo '{name: blank, memoryMiB: 64, guestAgent: yes, disks: [{name: root, kind: ephemeral, sizeMiB: 8}],
    healthCheck: {type: agent, timeoutSeconds: 15, bootSeconds: 15, restart: yes, maxRestarts: 1}}' >"$work/blank.yaml"
  vm create -f "$work/blank.yaml"
}

# vault stops answering and is restarted. web's check has the wrong port, which is only reported.
add_failed_health_checks() {
  change_vm web '.healthCheck = {type: "tcp", port: 77, timeoutSeconds: 15}'
  ask vault 10 'echo hanging; sleep 1; ip link set eth0 down'
  await_explanation web 'correct the check'
  eventually holds vms/vault/failovers 'length == 1'
  # With these times, a slow test machine does not fail the checks.
  change_vm web '.healthCheck = {type: "tcp", port: 7, address: .address, timeoutSeconds: 300}'
  change_vm vault '.healthCheck.timeoutSeconds = 300'
  await_explanation blank maxRestarts
  settle web vault
}

# The addresses are those of each node's own loopback interface.
add_cluster_settings() {
  belay cluster link add 10.92.0.0/24 --prefer
  belay cluster capacity --enforce
  send PUT alert-channels/chat '{"url": "http://127.0.0.1:8025/recorded-secret", "format": "slack"}'
  send PUT alert-channels/ops '{"to": "ops@example.org", "server": "127.0.0.1", "port": 2525, "tls": "off",
    "user": "belay", "password": "recorded"}'
}

add_failover() {
  local server
  server=$(get vms/vault .primary | tr -d '"')
  lab kill "$server"
  eventually holds vms/vault/failovers 'length == 2'
  lab start "$server"
  settle web twin vault
}

save_responses() {
  local name
  for name in web twin vault; do
    echo "$name $(ask "$name" 8 '?')" >>"$output/disks.txt"
  done
  for name in web twin vault blank; do
    get "vms/$name/failovers" "{vm: \"$name\", failovers: .}" >>"$output/failovers.jsonl"
  done
  for name in web twin; do get "vms/$name/backups" >"$output/backups-$name.json"; done
  for name in servers backups backup-{targets,jobs} alert-channels; do get "$name" >"$output/$name.json"; done
  get cluster/links .links >"$output/links.json"
  for name in blank db twin vault web; do get "vms/$name"; done >"$output/vms.jsonl"
  get disks >"$output/files.json"
  get 'events?max=1000' >"$output/events.json"
}

cut_power_and_save_data() { # <directory> [--with-disks]
  local node saved=$work/saved
  for node in witness alpha bravo; do lab kill "$node"; done
  for node in witness alpha bravo; do
    mkdir -p "$saved/$node"
    cp -a "$lab_directory/$node"/{data,belay.conf} "$saved/$node/"
    rm -r "$saved/$node/data/tunnel"
    sed -i /lockstep.proofs/d "$saved/$node/belay.conf" # a path in the recording user's cache
    [ $# = 1 ] || [ "$node" = witness ] || cp --sparse=always "$lab_directory/disks/.$node/disk.img" "$saved/$node/"
  done
  jq '.program = [] | .environment = {}' "$lab_directory/lab.json" >"$saved/lab.json"
  tar -C "$saved" --sparse -cJf "$1/data.tar.xz" witness alpha bravo lab.json
  rm -r "$saved"
}

record_vms() {
  lab up --links 2
  echo '{name: db, memoryMiB: 128, tags: [database], disks: [{name: data, kind: mirrored, sizeMiB: 64}]}' >"$work/db.yaml"
  vm create -f "$work/db.yaml" --no-start
  add_imported_vm
  add_placement_refusals
  add_blank_vm
  add_backup_chain
  add_reverted_vm
  add_failed_health_checks
  add_failover
  vm change vault --memory 192M
  vm protect twin --level system --wait
  settle twin
  await_explanation blank maxRestarts
  add_cluster_settings
  save_responses
  cut_power_and_save_data "$output" --with-disks
  tar -C "$shared" -cJf "$output/backup.tar.xz" backups nas archive restic offsite.env
}

# Of two recovery codes that are saved, the first has been used.
add_admin_with_totp() {
  local invitation key
  # A node that has just started refuses this.
  invitation=$(eventually ip netns exec belay-gold-witness curl -fsS -H 'Content-Type: application/json' \
    -d '{"name": "ada", "role": "admin"}' "$api/users" | jq .word)
  send POST session "{\"invitation\": $invitation, \"password\": \"correct horse\"}"
  key=$(send POST session/totp/key | jq -r .key)
  send PUT session/totp "{\"password\": \"correct horse\", \"key\": \"$key\", \"code\": \"$(oathtool --totp -b "$key")\"}" |
    jq -c --arg key "$key" '{key: $key, used: .recoveryCodes[0], unused: .recoveryCodes[1]}' >"$1/totp.json"
  send POST session "$(jq '{name: "ada", password: "correct horse", code: .used}' "$1/totp.json")"
  send PUT totp-requirement
}

# The test serves both providers on a node's loopback interface, with the key in provider.p12.
add_login_providers() {
  local certificate
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=provider \
    -addext subjectAltName=IP:127.0.0.1 -keyout "$work/provider.key" -out "$work/provider.pem"
  openssl pkcs12 -export -inkey "$work/provider.key" -in "$work/provider.pem" -passout pass:recorded -out "$1/provider.p12"
  certificate=$(jq -Rs . "$work/provider.pem")
  send PUT providers/example.org '{"servers": ["ldaps://127.0.0.1:6360"], "caCertificate": '"$certificate"',
    "baseDn": "DC=example,DC=org", "bindDn": "belay@example.org", "bindPassword": "recorded-password", "userAttribute": "uid",
    "groups": [{"group": "CN=Web,DC=example,DC=org", "role": "operator", "vms": ["web*"]}]}'
  send PUT providers/sso '{"issuer": "https://127.0.0.1:8443", "caCertificate": '"$certificate"',
    "clientId": "belay", "clientSecret": "recorded-secret", "scopes": ["groups"], "groupsClaim": "teams",
    "groups": [{"group": "it", "role": "admin"}]}'
}

# Accounts need a cluster of their own, because the lab's commands cannot log in.
record_accounts() {
  local directory=$output/accounts
  mkdir "$directory"
  lab up --replace
  add_admin_with_totp "$directory"
  add_login_providers "$directory"
  get providers >"$directory/providers.json"
  get 'events?max=1000' >"$directory/events.json"
  cut_power_and_save_data "$directory"
}

mkdir "$output" "$shared" "$shared"/{backups,nas,archive}
trap 'lab down; rm -rf "$work" "$shared"' EXIT
cp "$("$checkout/deployment/guest/build.sh")"/{vmlinuz,initrd} "$shared/"
export BELAY_GUEST_KERNEL=$shared/vmlinuz BELAY_GUEST_INITRD=$shared/initrd
record_vms
record_accounts
