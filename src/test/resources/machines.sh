#!/usr/bin/env bash
# Empty machines for tests that follow the installation guide. Each has its own network, processes, host name, boot id,
# /etc/belay, /var/lib/belay and /run, and `belay` on its PATH. A script stands in for systemd.
#
# usage: machines.sh up DIRECTORY BELAY NAME…      prints "up"; the machines lose power when standard input ends
#        machines.sh on DIRECTORY NAME COMMAND…    runs a command as root of a machine
#
# The machines are 10.98.0.11, .12, … on the cluster network. Their bridges br0 are on 10.99.0.0/24. This host is .1
# on both. DIRECTORY/NAME has etc, data and node.log, and may have the files of an earlier run.
set -euo pipefail
self=$(readlink -f "$0")
command=$1 directory=$2
shift 2

# Prints "ready" from inside new namespaces, and holds them until the standard input of `up` ends.
hold() { # <name> <options of unshare…>
  local name=$1 ready
  shift
  rm -f "$directory/ready"
  mkfifo "$directory/ready"
  unshare "$@" "$self" boot "$directory" "$name" <&0 >"$directory/ready" &
  echo $! >"$directory/$name.pid"
  read -r ready <"$directory/ready"
  [ "$ready" = ready ]
}

boot() { # <name>
  local own=$directory/$1
  ip link set lo up
  if [ "$1" != switch ]; then
    mkdir -p "$own"/{etc,data} /var/lib/belay
    mount -t sysfs sysfs /sys
    mount -t tmpfs tmpfs /run
    mkdir -p /run/systemd/system /run/etc/{upper,work}
    mount -t overlay overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work /etc
    mkdir -p /etc/belay
    mount --bind "$own/etc" /etc/belay
    mount --bind "$own/data" /var/lib/belay
    cat /proc/sys/kernel/random/uuid >/run/boot_id
    mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
    echo "$1" >/proc/sys/kernel/hostname
  fi
  echo ready
  read -r _ || true
}

ip_of() { nsenter --net --target "$(cat "$directory/$1.pid")" ip "${@:2}"; } # <name> <words for ip…>

connect() { # <process> <interface> <bridge of the switch>
  ports=$((ports + 1))
  ip_of switch link add "port$ports" type veth peer name "$2" netns "$1"
  ip_of switch link set "port$ports" master "$3" up
}

add_network() { # <bridge of the switch> <address of this host>
  if [ -n "$(ip route show root "${2%.*}.0/24")" ]; then
    echo "machines.sh: this host already has a route to $2, which the test machines would take over"
    exit 1
  fi
  ip_of switch link add "$1" up type bridge
  connect $$ "belay-$1" "$1"
  ip address add "$2" dev "belay-$1"
  ip link set "belay-$1" up
}

add_machine() { # <name> <address>
  hold "$1" --net --mount --uts --pid --fork --kill-child --mount-proc
  connect "$(cat "$directory/$1.pid")" eno1 cluster
  connect "$(cat "$directory/$1.pid")" eno2 clients
  ip_of "$1" address add "$2" dev eno1
  ip_of "$1" link set eno1 up
  ip_of "$1" link add br0 up type bridge
  ip_of "$1" link set eno2 master br0 up
}

# The kernel removes them with the switch, too, but later.
remove_networks() {
  local network
  for network in cluster clients; do ip link delete "belay-$network" 2>/dev/null || true; done
}

up() { # <belay> <name>…
  local name ports=0 number=11
  mkdir -p "$directory/bin"
  ln -sf "$(readlink -f "$1")" "$directory/bin/belay"
  printf '#!/usr/bin/env bash\nexec %q systemctl %q "$@"\n' "$self" "$directory" >"$directory/bin/systemctl"
  chmod 755 "$directory/bin/systemctl"
  hold switch --net
  add_network cluster 10.98.0.1/24
  trap remove_networks EXIT
  add_network clients 10.99.0.1/24
  for name in "${@:2}"; do
    add_machine "$name" "10.98.0.$number/24"
    number=$((number + 1))
  done
  echo up
  wait
}

on() { # <name> <command…>
  local namespaces
  namespaces=/proc/$(cat "$directory/$1.pid")/ns
  shift
  # KVM is not to be relied on here, and the trial of lockstep would only take the processors.
  exec nsenter --net="$namespaces/net" --mount="$namespaces/mnt" --uts="$namespaces/uts" --pid="$namespaces/pid_for_children" \
    env PATH="$directory/bin:$PATH" BELAY_ACCEL=tcg BELAY_PREFLIGHT=trust "$@"
}

# What belay-node.service says.
service() {
  local status=0
  "${self%/*}/../../../deployment/package/make-token"
  while [ $status != 4 ] && [ $status != 78 ]; do
    status=0
    nice -n -15 belay node --config /etc/belay/belay.conf || status=$?
  done
}

systemctl() {
  case $* in
    "cat belay-node") ;;
    "enable --now belay-node") setsid -f "$self" service "$directory" </dev/null >>"$directory/$(uname -n)/node.log" 2>&1 ;;
    is-system-running) echo running ;;
    *) exit 1 ;;
  esac
}

case $command in
  up | on | boot | service | systemctl) "$command" "$@" ;;
  *) exit 2 ;;
esac
