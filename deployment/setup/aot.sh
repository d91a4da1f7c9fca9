#!/usr/bin/env bash
# Trains the JVM on a node that starts, founds a cluster with another one and stops: with the cache that
# comes of it a node is up in a fraction of the time. A node's process that dies must be back before its
# lease is over, so this is not only comfort. Commands have a cache of their own, which is smaller. Does
# nothing when the cache is newer than the jars.
#
# usage: aot.sh LIB        JAVA_HOME is the JDK; writes LIB/../belay.aot and LIB/../command.aot
set -euo pipefail

lib=$(cd "$1" && pwd -P)
cache=$(dirname "$lib")/belay.aot
if [ -e "$cache" ] && [ -z "$(find "$lib" -name '*.jar' -newer "$cache" -print -quit)" ]; then
  exit 0
fi

work=$(mktemp -d)
node=
other=

# A node that ends during its lockstep self-test leaves that VM paused. Its processes die with their watchdogs.
clean_up() {
  local pid file
  for pid in $node $other; do
    kill -9 "$pid" 2>/dev/null || true
    wait "$pid" 2>/dev/null || true
  done
  for file in /proc/[0-9]*/cmdline; do
    if [[ $(tr '\0' ' ' <"$file") == *" --socket $work/run-"* ]]; then kill -9 "${file//[^0-9]/}" || true; fi
  done 2>/dev/null
  rm -rf "$work"
}
trap clean_up EXIT

# Two, so that it also learns what nodes say to each other.
conf() { # <name> <port of its admin endpoint>
  cat >"$work/$1.conf" <<CONF
belay {
  node { name = $1, data-dir = "$work/$1", run-dir = "$work/run-$1" }
  cluster {
    port = 27355, lifeline-port = 27357, replica-lifeline-port = 27358, look-before-founding = 200ms
    nodes = [
      { name = training, address = "127.0.0.1", role = server }
      { name = other, address = "127.0.0.2", role = server }
      { name = off, address = "127.0.0.3", role = witness }
    ]
  }
  journal.port = 27356
  http.port = $2
}
CONF
}
conf training 27350
conf other 27351
# A restarted node must read its VMs' manifests before it can extend their leases, so it trains on one.
mkdir -p "$work/run-training/vm/ended/e1"
cat >"$work/run-training/vm/ended/e1/manifest.json" <<'JSON'
{"right": {"vm": {"value": "ended"}, "epoch": {"value": 1}, "server": {"value": "training"}, "incarnation": {"value": 1}},
 "spec": {"name": {"value": "ended"}, "memoryMiB": 64, "disks": [{"name": "root"}], "nics": [{"bridge": "br0"}]},
 "boot": "earlier", "phase": "ENDED", "nbdPort": 0, "taps": [], "overlays": []}
JSON

# The flags of the launcher and the lab, and their class path: a cache fits no others.
export LC_ALL=C
jars=("$lib"/*.jar)
class_path=$(IFS=: && echo "${jars[*]}")
java=("$JAVA_HOME/bin/java" -XX:+UseSerialGC -XX:+UseCompactObjectHeaders -XX:TieredStopAtLevel=1
  -XX:+UseTransparentHugePages -Xlog:pagesize=off
  -XX:+UnlockDiagnosticVMOptions -XX:-AOTRecordTraining
  --enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow)

run() { # <name> <more flags…>
  local name=$1
  shift
  exec "${java[@]}" -Xms48m -Xmx160m -Xmn12m -Xss512k "$@" \
    -cp "$class_path" dev.belay.Main node --config "$work/$name.conf" >"$work/$name.log" 2>&1
}
run training -XX:AOTCacheOutput="$work/belay.aot" &
node=$!
BELAY_QEMU=$work/none run other & # Its self-tests would teach the first node nothing.
other=$!

get() { # <path below /api/v1/>, prints the whole answer
  exec 3<>/dev/tcp/127.0.0.1/27350 || return
  printf 'GET /api/v1/%s HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n' "$1" >&3
  cat <&3
  exec 3>&-
}

is_ready() {
  local answer
  answer=$(get health/ready 2>/dev/null)
  [[ $answer == 'HTTP/1.1 200'* ]]
}

ready=
for _ in $(seq 600); do
  if is_ready; then
    ready=yes
    break
  fi
  kill -0 "$node" 2>/dev/null || break
  sleep 0.1
done
if [ -z "$ready" ]; then
  echo "aot.sh: the training node did not come up; nodes will start more slowly. End of the log:" >&2
  tail -5 "$work/training.log" >&2
  exit 0
fi
for path in servers vms events; do
  get "$path" >/dev/null
done
"${java[@]}" -Xmx1g -XX:AOTCacheOutput="$work/command.aot" -cp "$class_path" dev.belay.Main vm list --api http://127.0.0.1:27350 \
  >"$work/command.log" 2>&1 || true
[ ! -s "$work/command.aot" ] || mv "$work/command.aot" "$(dirname "$lib")"
kill "$node" 2>/dev/null || true # it ended by itself
wait "$node" || true
if [ -s "$work/belay.aot" ]; then
  mv "$work/belay.aot" "$cache"
else
  echo "aot.sh: training produced no cache; nodes will start more slowly. End of the log:" >&2
  tail -5 "$work/training.log" >&2
fi
