# shellcheck shell=bash
# Sourced by DockerTest's scripts, which run in docker-engine.sh. IMAGES is the directory with the images under test.
set -eu
checkout=$(cd "$(dirname "${BASH_SOURCE[0]}")/../../../.." && pwd -P)
compose_file=$checkout/compose.yaml
power_address=10.94.0.14

compose() { docker-compose -f "$compose_file" "$@" 2>&1; }
belay() { docker exec belay-witness belay "$@"; }

eventually() { # <command>…
  local deadline=$((SECONDS + 180))
  until "$@"; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for: $*"
    sleep 0.5
  done
}

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# `set -e` ignores a command that is negated with "!".
refute() { if "$@"; then fail "unexpected success of: $*"; fi; }

prints() { "${@:2}" 2>&1 | grep -- "$1"; } # <pattern> <command>…

ask_guest() { # <port> <line>
  # shellcheck disable=SC2016 # expanded by the inner shell
  timeout 10 bash -c 'exec 3<>"/dev/tcp/10.94.1.100/$0" && echo "$1" >&3 && head -n 1 <&3' "$@" 2>/dev/null
}

boot_id() { ask_guest 9 '' | grep -o '^[^ ]*'; }
await_protected() { eventually prints ' PROTECTED' belay vm list; }
server_of_vm() { belay vm list | awk 'NR == 2 { print $6 }'; }
other_server() { if [ "$1" = alpha ]; then echo bravo; else echo alpha; fi; }
all_encrypted() { [ "$(belay cluster keys --json | grep -o '"encrypted":true,"closed":true' | wc -l)" = 3 ]; }

fence() { # <action> <server>
  printf 'action=%s\nplug=belay-%s\nip=%s\n' "$1" "$2" "$power_address" |
    docker exec -i belay-witness /usr/lib/belay/docker/fence-container
}

start_cluster_with_vm() {
  compose up --detach
  docker exec belay-alpha belay vm create -f /usr/lib/belay/docker/hello.yaml --wait
  eventually prints 'docker kill' docker logs belay-guide
  await_protected
  eventually boot_id
}

show_logs() {
  local container
  belay vm list || true
  for container in $(docker ps --all --format '{{.Names}}'); do
    echo "--- $container"
    docker logs --tail 80 "$container" 2>&1 | cut -c 1-400
  done
}
trap '[ $? = 0 ] || show_logs' EXIT
