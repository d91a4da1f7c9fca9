#!/usr/bin/env bash
# A container behaves like a machine: its node crashes, it loses power, shuts down, and is fenced.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

docker load --quiet -i "$IMAGES/compose.tar"
start_cluster_with_vm
first=$(server_of_vm)
second=$(other_server "$first")
boot=$(eventually boot_id)

docker exec "belay-$first" sh -c 'grep -ls "^Uid:.18........" /proc/[0-9]*/status' | wc -l | grep -vx '[01]'
prints 'unprivileged and sandboxed' docker exec "belay-$first" belay doctor
prints 'Using AOT-linked classes: true' docker run --rm -e BELAY_JAVA_OPTS=-Xlog:aot belay belay node --help

echo "An invalid configuration stops the container."
status=0
docker run --rm -e BELAY_CONFIG=/etc/hostname belay || status=$?
[ "$status" = 78 ]

echo "The node process crashes, and its VM keeps running."
docker exec "belay-$first" sh -c 'kill -9 $(pidof java)'
eventually docker exec "belay-$first" /usr/lib/belay/docker/health
eventually prints "^$first .* up " belay server list
[ "$(eventually boot_id)" = "$boot" ]

echo "A server loses power, and the VM restarts on the other."
await_protected
docker kill "belay-$first"
next_boot=$(eventually boot_id)
[ "$next_boot" != "$boot" ]
eventually prints "$second" server_of_vm

echo "A server shuts down, and the VM migrates."
docker start "belay-$first"
await_protected
docker stop "belay-$second"
eventually prints "$first" server_of_vm
[ "$(eventually boot_id)" = "$next_boot" ]

echo "The fence agent powers off a running server."
fence off "$first"
[ "$(docker inspect -f '{{.State.Running}}' "belay-$first")" = false ]

compose down --volumes
