#!/bin/bash
# A cluster that grows and shrinks without a list of nodes, each machine a network namespace. Prints what happens.
# usage: cluster.sh BELAY FOLDER
set -eu
belay=$1 folder=$2 id=bj$$
machines="alpha bravo witness delta"

clean() {
  local machine process
  for machine in $machines; do
    for process in $(ip netns pids "$id-$machine" 2>/dev/null); do kill -9 "$process" || true; done
    ip netns del "$id-$machine" 2>/dev/null || true
  done
  ip netns del "$id-switch" 2>/dev/null || true
}
trap clean EXIT

network() {
  local machine number=11
  ip netns add "$id-switch"
  ip -n "$id-switch" link add name sw0 type bridge stp_state 0 forward_delay 0
  ip -n "$id-switch" link set sw0 up
  for machine in $machines; do
    ip netns add "$id-$machine"
    ip -n "$id-$machine" link set lo up
    ip -n "$id-switch" link add "p-$machine" type veth peer name cl0 netns "$id-$machine"
    ip -n "$id-switch" link set "p-$machine" master sw0 up
    ip -n "$id-$machine" addr add "10.77.0.$number/24" dev cl0
    ip -n "$id-$machine" link set cl0 up
    number=$((number + 1))
  done
}

on() { # MACHINE COMMAND…
  local machine=$1
  shift
  ip netns exec "$id-$machine" "$@"
}

settings() { # MACHINE
  mkdir -p "$folder/$1/run"
  cat >"$folder/$1.conf" <<END
belay {
  node { data-dir = "$folder/$1/data", run-dir = "$folder/$1/run", boot-id = "$1" }
  http { address = 127.0.0.1, port = 7350, token-file = "" }
  server.memory-mib = 512
  uplinks { br0 = cl0 }
  qemu.accel = tcg
  lockstep.preflight = trust
  membership.confirm-refused = 2s
}
END
}

run() { # MACHINE, again and again as systemd does
  while [ -e "/run/netns/$id-$1" ]; do
    local code=0
    # Where a WireGuard that is a process is told what to do: /run is all machines'.
    # shellcheck disable=SC2016 # the inner shell's own
    on "$1" bash -c 'mkdir -p /run/wireguard "$0" && mount --bind "$0" /run/wireguard && exec "$@"' "$folder/$1/run/wireguard" \
      "$belay" node --config "$folder/$1.conf" >>"$folder/$1.log" 2>&1 || code=$?
    case $code in 4 | 78 | 137) return ;; esac
  done
}

api() { on "$1" curl -sf -m 5 "http://127.0.0.1:7350/api/v1/$2"; }

until_true() { # SECONDS COMMAND…
  local end=$((SECONDS + $1))
  shift
  until "$@"; do
    if [ $SECONDS -ge $end ]; then
      echo "Not in time: $*"
      api "${2:-alpha}" servers || true
      tail -n 30 "$folder"/*.log
      exit 1
    fi
    sleep 0.2
  done
}

is_ready() { api "$1" health/ready >"$folder/ready" 2>&1; }

nodes() { # MACHINE: each node with its state, and whether it votes
  api "$1" servers | tr '{' '\n' | sed -nE 's/^"name":"([a-z]*)".*"state":"([a-z-]*)".*"voter":(true|false).*/\1=\2=\3/p' | tr '\n' ' '
}

are() { [ "$(nodes "$1" 2>/dev/null | xargs)" = "$2" ]; }

join() { # VIA MACHINE OPTIONS…
  local via=$1 machine=$2 line began
  shift 2
  settings "$machine"
  line=$(on "$via" "$belay" server add)
  began=$(date +%s%N)
  # shellcheck disable=SC2086 # an address and a token
  on "$machine" "$belay" join "$@" --name "$machine" --config "$folder/$machine.conf" ${line#*belay join }
  run "$machine" &
  until_true 60 is_ready "$machine"
  echo "$machine is a member after $((($(date +%s%N) - began) / 1000000)) ms"
}

invite() { on alpha "$belay" user add ada --role viewer >"$folder/invitation"; }

log_in() { # ADDRESS WORD, as somebody on another machine; the word works once, and its answer may be lost
  echo "correct horse" | on delta env HOME="$folder" "$belay" login "$@" ||
    echo "correct horse" | on delta env HOME="$folder" "$belay" login "$1" --user ada --fingerprint "${2#*.}"
}

let_a_person_in() {
  until_true 60 invite
  # shellcheck disable=SC2046 # an address and a word
  until_true 60 log_in $(sed 's/.*belay login //' "$folder/invitation")
  on delta env HOME="$folder" "$belay" vm list
  echo "a stranger gets $(on delta curl -sk -o "$folder/stranger" -w '%{http_code}' https://10.77.0.11:7350/api/v1/vms)"
}

is_gone() { # MACHINE: its node has ended, and left no tunnel in the kernel
  [ -z "$(ip netns pids "$id-$1")" ] && ! ip -n "$id-$1" link show belay0 >"$folder/left" 2>&1
}

network
settings alpha
encryption=--unencrypted
[ -z "${BELAY_WIREGUARD_GO:-}" ] || encryption=--encrypted
on alpha "$belay" init "$encryption" --name alpha --config "$folder/alpha.conf"
run alpha &
until_true 60 is_ready alpha
let_a_person_in
if [ $encryption = --encrypted ]; then
  on alpha "$belay" cluster encrypt --off
  on alpha "$belay" cluster encrypt
fi
join alpha bravo
on alpha "$belay" server maintenance alpha
on alpha "$belay" events --by root
on bravo "$belay" server remove alpha && exit 1 # it alone has the journal
on alpha "$belay" server activate alpha
join alpha witness --witness
until_true 60 are alpha "alpha=up=true bravo=up=true witness=up=true"
until_true 60 grep -q "Voters are now \[alpha, bravo.2, witness.3\]" "$folder/alpha.log"

for process in $(ip netns pids "$id-alpha"); do kill -9 "$process"; done
until_true 60 are bravo "alpha=fenced=true bravo=up=true witness=up=true"
on bravo "$belay" server remove witness && exit 1 # dead alpha would vote alone
join bravo delta --instead-of alpha
until_true 60 are bravo "bravo=up=true delta=up=true witness=up=true"
until_true 60 grep -qE "Voters are now \[bravo.2, delta.4, witness.3\]" "$folder/bravo.log" "$folder/witness.log"

hears() { on delta timeout 1 bash -c 'exec 3<>/dev/tcp/10.77.0.12/7355' 2>"$folder/heard"; } # does bravo hear delta's machine?
is_deaf() { ! hears; }
[ $encryption = --unencrypted ] || until_true 60 hears
on bravo "$belay" server maintenance delta
on bravo "$belay" server remove delta
until_true 60 are bravo "bravo=up=true witness=up=false"
[ $encryption = --unencrypted ] || until_true 60 is_deaf
until_true 60 is_gone delta
echo "bravo votes alone"
