#!/usr/bin/env bash
# A fence agent for the servers of a lab, called as those of the package fence-agents are: key=value lines on
# standard input, one of them action=off or action=status; the exit status answers (status: 0 is on, 2 is off).
# Beside them it takes the victim's namespace, its folder in the lab, and a behaviour (`lab up --fence`).
while IFS='=' read -r key value; do
  case $key in
    action) action=$value ;;
    behaviour) behaviour=$value ;;
    namespace) namespace=$value ;;
    folder) folder=$value ;;
  esac
done

running() { ip netns pids "$namespace" 2>/dev/null; }

# A killed process is no longer listed as running once its main thread has exited.
live_thread() { # <process>…
  local pid task
  for pid in "$@"; do
    for task in "/proc/$pid/task/"*; do
      [ -e "$task/ns/mnt" ] && echo "${task##*/}" && return
    done
  done
  return 1
}

# A node sees neither the other nodes' disks nor the control groups.
release_disk() { # <a thread of the victim>
  nsenter --target "$1" --mount fsfreeze --unfreeze "$folder/../disks/${folder##*/}"
  # shellcheck disable=SC2016 # the inner shell expands these
  unshare --mount sh -c '
    if mount -t cgroup -o blkio lab /sys/fs/cgroup; then file=blkio.throttle.read_bps_device unlimited=0
    else mount -t cgroup2 lab /sys/fs/cgroup; file=io.max unlimited=rbps=max; fi
    read -r device _ <"/sys/fs/cgroup/$0/$file" && echo "$device $unlimited" >"/sys/fs/cgroup/$0/$file"' "$namespace"
}

# As `lab kill` does it: the cables first, so that nobody hears last words; then everything at once.
power_off() {
  ip -n "$namespace" link set dev cl0 down 2>/dev/null
  ip -n "$namespace" link set dev cl1 down 2>/dev/null
  ip -n "$namespace" link set dev up0 down 2>/dev/null
  local pids thread
  while pids=$(running) && [ -n "$pids" ]; do
    # shellcheck disable=SC2086 # one word per process
    kill -KILL $pids 2>/dev/null
    # Who waits for a disk that hangs does not die before it answers.
    # shellcheck disable=SC2086
    while thread=$(live_thread $pids); do release_disk "$thread" 2>/dev/null; done
  done
  : >"$folder/off"
}

is_off() { [ -e "$folder/off" ] && [ -z "$(running)" ]; }

case $behaviour:$action in
  works:off) power_off ;;
  works:status) if is_off; then exit 2; fi ;;
  hangs:*) exec sleep infinity ;;
  lies:off) ;;
  lies:status) exit 2 ;;
  *)
    echo "unsupported action '$action'" >&2
    exit 1
    ;;
esac
