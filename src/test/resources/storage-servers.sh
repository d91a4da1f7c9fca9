#!/usr/bin/env bash
# Runs Debian's nfs-ganesha, tgt and Ceph at 10.96.0.1, in the network namespace belay-storage.
#
# usage: storage-servers.sh serve DIRECTORY (nfs | iscsi | ceph)…   prints "ready", and ends with its standard input
#        storage-servers.sh run DIRECTORY SCRIPT [NAMESPACE]        runs a script in the servers' system
#        storage-servers.sh connect HOST [COMMAND…]                 gives this namespace the address 10.96.0.HOST
#
# The servers keep their data in DIRECTORY/data, which they see as /data. HOST may be "lab", for a lab node's own number.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin CEPH_CONF=/data/ceph/ceph.conf
namespace=belay-storage address=10.96.0.1

serve_nfs() {
  mkdir -p /data/nfs/{export,state} /run/rpcbind
  cat >/data/nfs/conf <<CONF
NFS_CORE_PARAM { Protocols = 3, 4; MNT_Port = 20048; Mount_Path_Pseudo = true; Enable_NLM = false; Enable_RQUOTA = false;
  Enable_UDP = false; allow_set_io_flusher_fail = true; }
NFSV4 { Lease_Lifetime = 20; Graceless = true; RecoveryRoot = /data/nfs/state; Only_Numeric_Owners = true; Server_Scope = test; }
NFS_KRB5 { Active_krb5 = false; }
EXPORT { Export_Id = 1; Path = /data/nfs/export; Pseudo = /vms; Access_Type = RW; Squash = None; SecType = sys; FSAL { Name = VFS; } }
CONF
  rpcbind
  ganesha.nfsd -F -f /data/nfs/conf -L /data/nfs/log -p /run/ganesha.pid &
  until grep -qs 'SERVER INITIALIZED' /data/nfs/log; do sleep 0.2 && kill -0 $!; done
}

serve_iscsi() {
  local lun
  mkdir /data/iscsi
  tgtd -f --iscsi "portal=$address:3260" &
  until tgtadm -m target -o new -t 1 -T iqn.2026-01.test:vms 2>/dev/null; do sleep 0.2 && kill -0 $!; done
  for lun in {1..9}; do
    truncate -s 64M "/data/iscsi/lun$lun"
    tgtadm -m logicalunit -o new -t 1 -l "$lun" -b "/data/iscsi/lun$lun"
  done
  tgtadm -m target -o bind -t 1 -I ALL
  # Clients reach this target's LUN through two portals.
  ip address add 10.96.0.9/24 dev storage
  tgtadm -m portal -o new --param portal=10.96.0.9:3260
  truncate -s 64M /data/iscsi/lun10
  tgtadm -m target -o new -t 2 -T iqn.2026-01.test:multipath
  tgtadm -m logicalunit -o new -t 2 -l 10 -b /data/iscsi/lun10
  tgtadm -m target -o bind -t 2 -I ALL
}

# One monitor and one OSD in memory, with cephx. The user "belay" has the capabilities that the manual asks for.
serve_ceph() {
  local id keys=/data/ceph/keyring
  id=$(</proc/sys/kernel/random/uuid)
  mkdir -p /data/ceph/{mon,osd}
  printf '%s\n' '[global]' "fsid = $id" "mon_host = [v2:$address:3300]" >/data/ceph/client.conf
  cat /data/ceph/client.conf - >"$CEPH_CONF" <<CONF
keyring = $keys
ms_bind_msgr1 = false
osd_pool_default_size = 1
osd_crush_chooseleaf_type = 0
osd_objectstore = memstore
memstore_device_bytes = 4294967296
mon_data_avail_crit = 0
run_dir = /run
log_file = /data/ceph/\$name.log
mon_cluster_log_to_file = false
mon_data = /data/ceph/mon
osd_data = /data/ceph/osd
[osd]
public_addr = $address
cluster_addr = $address
CONF
  ceph-authtool -C "$keys" -g -n mon. --cap mon 'allow *'
  ceph-authtool "$keys" -g -n client.admin --cap mon 'allow *' --cap osd 'allow *' --cap mgr 'allow *'
  ceph-authtool "$keys" -g -n osd.0 --cap mon 'allow profile osd' --cap osd 'allow *' --cap mgr 'allow profile osd'
  ceph-authtool -C /data/ceph/ceph.client.belay.keyring -g -n client.belay --cap mon 'profile rbd' --cap osd 'profile rbd pool=vms'
  ceph-authtool "$keys" --import-keyring /data/ceph/ceph.client.belay.keyring
  monmaptool --create --fsid "$id" --addv a "[v2:$address:3300]" /data/ceph/map
  ceph-mon -i a --mkfs --monmap /data/ceph/map
  ceph-mon -i a -f &
  ceph osd create
  ceph-osd -i 0 --mkfs
  ceph-osd -i 0 -f &
  ceph osd pool create vms 1
  ceph osd pool create foreign 1
  rbd pool init vms
}

# Runs as the first process of its own namespaces, so that the servers end with it.
serve_inside() { # <directory> <server>…
  local root=$1/root
  mkdir -p "$1"/{root,data,memory}
  mount -t tmpfs memory "$1/memory"
  mkdir "$1"/memory/{upper,work}
  mount -t overlay -o "lowerdir=$BELAY_STORAGE,upperdir=$1/memory/upper,workdir=$1/memory/work" root "$root"
  mount --rbind /dev "$root/dev"
  mount -t proc proc "$root/proc"
  mount -t tmpfs run "$root/run"
  mount --bind "$1/data" "$root/data"
  ip link set lo up
  ip link add storage address 02:00:00:96:00:01 up type bridge
  ip address add "$address/24" dev storage
  nft 'add table ip faults; add chain ip faults input { type filter hook input priority 0; }'
  # shellcheck disable=SC2016 # The inner shell expands it.
  exec chroot "$root" bash -ec "$(declare -p address; declare -f serve_{nfs,iscsi,ceph})"'
    for server; do "serve_$server" </dev/null >>/data/setup.log 2>&1; done
    echo ready
    cat >/dev/null' - "${@:2}"
}

case $1 in
  serve)
    ip netns delete $namespace 2>/dev/null || true
    ip netns add $namespace
    trap 'ip netns delete $namespace' EXIT
    mkdir -p "$2"
    echo $$ >"$2/pid"
    nsenter --net=/run/netns/$namespace unshare --mount --pid --fork --kill-child "$0" inside "${@:2}"
    ;;
  inside) serve_inside "${@:2}" ;;
  run)
    first=$(pgrep -P "$(pgrep -P "$(<"$2/pid")")")
    exec nsenter --target "$first" --mount --pid --root --wd --net="/run/netns/${4:-$namespace}" bash -ec "$3"
    ;;
  connect)
    host=$2
    [ "$host" != lab ] || host=$(ip -br -4 address show cl0 | sed -E 's|.*\.([0-9]+)/.*|1\1|')
    if ! ip link show storage0 >/dev/null 2>&1; then
      ip -n $namespace link delete "host$host" 2>/dev/null || true
      ip link add storage0 address "02:00:00:96:01:$(printf %02x "$host")" up type veth peer name "host$host" netns $namespace
      ip -n $namespace link set "host$host" up master storage
      ip address add "10.96.0.$host/24" dev storage0
    fi
    exec "${@:3}"
    ;;
esac
