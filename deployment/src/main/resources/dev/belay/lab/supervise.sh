#!/usr/bin/env bash
# Keeps one lab node's JVM running, as systemd with Restart=always and RestartPreventExitStatus=4 does for a node in
# production.
# Usage: supervise.sh FOLDER COMMAND…   It runs in the node's network namespace and in a session of its own.
folder=$1
shift

# The node outweighs the guests from its JVM's first moment: by its session's weight, as nice alone does not work
# across sessions, and by nice, as sessions do not count inside of a control group. Leashes set both back for guests.
echo -15 2>/dev/null >/proc/self/autogroup
renice -n -15 -p $$ >/dev/null 2>&1

# Where a WireGuard that is a process is told what to do. /run is all nodes', but each supervisor has mounts of its own.
mkdir -p /run/wireguard "$folder/run/wireguard"
mount --bind "$folder/run/wireguard" /run/wireguard

# Each power-on is a new boot, also for code that asks the kernel.
mount --bind "$folder/boot_id" /proc/sys/kernel/random/boot_id

# Its own systemctl, beside this file.
PATH=$folder:$PATH

say() { echo "$(date +%T.%3N) supervisor: $*" >>"$folder/node.log"; }

# With the host's systemctl, a cluster shutdown would power off the host.
if [ "$(command -v systemctl)" != "$folder/systemctl" ] || ! "$folder/systemctl" is-system-running >/dev/null; then
  say "cannot execute $folder/systemctl; set BELAY_LAB_HOME to a directory that allows programs"
  exit 1
fi

# Completes the node's own `systemctl poweroff`.
power_off() {
  local namespace pid
  say "powering off"
  namespace=$(ip netns identify $$)
  for pid in $(ip netns pids "${namespace:?}"); do [ "$pid" = $$ ] || kill -KILL "$pid" 2>/dev/null; done
  sync --file-system "$folder/../disks/${folder##*/}" 2>/dev/null
  ip -n "$namespace" link set group default down
  : >"$folder/off"
  exit
}

# A wall clock of the node's own (`lab clock`).
if [ -e "$folder/clock" ]; then
  set -- env LD_PRELOAD="$folder/clock.so" BELAY_LAB_CLOCK="$folder/clock" "$@"
fi

echo $$ >"$folder/supervisor.pid"
starts=0
while true; do
  starts=$((starts + 1))
  began=$SECONDS
  "$@" >>"$folder/node.log" 2>&1 </dev/null &
  jvm=$!
  echo "$jvm" >"$folder/jvm.pid.new" && mv "$folder/jvm.pid.new" "$folder/jvm.pid"
  # Whole or not at all: whoever read nothing would take it for none.
  echo "$starts" >"$folder/starts.new" && mv "$folder/starts.new" "$folder/starts"
  wait "$jvm"
  code=$?
  [ ! -e "$folder/stopping" ] || power_off
  # A voter that forgot what it acknowledged: an operator has to do something first.
  [ "$code" != 4 ] || { say "node process $jvm exited with code 4; not restarting"; exit; }
  say "node process $jvm exited with code $code; restarting"
  # A process that cannot even start must not spin.
  [ $((SECONDS - began)) -ge 1 ] || sleep 0.5
done
