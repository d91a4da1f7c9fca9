#!/usr/bin/env bash
# Two containers join the encrypted cluster of a packaged node, as in docker.md, and a VM migrates between them.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

on_alpha() { nsenter --net --mount --target "$alpha" env -u BELAY_QEMU -u BELAY_QSD -u BELAY_QEMU_IMG -u BELAY_LEASH "$@"; }
belay() { on_alpha /usr/lib/belay/belay "$@"; }
join_token() { belay server add | grep -o '10\.95\.0\.11 [^ ]*' | cut -d ' ' -f 2; }

docker load --quiet -i "$IMAGES"/packages/belay-*-docker.tar.gz
docker network create --subnet 10.95.0.0/24 --opt com.docker.network.bridge.name=cluster cluster

# alpha is a machine with the packaged files.
unshare --net --mount sleep infinity &
alpha=$!
eventually grep -qx sleep "/proc/$alpha/comm"
ip link add alpha up master cluster type veth peer name eno1 netns "$alpha"
mkdir -p "$IMAGES/alpha"
on_alpha sh -ec "
  mount -t sysfs sysfs /sys
  mount -t tmpfs tmpfs /run
  mount -t overlay overlay -o lowerdir=$IMAGES/packages/stage/usr/lib:/usr/lib /usr/lib
  ip address add 10.95.0.11/24 dev eno1
  ip link set eno1 up
  ip link set lo up"
echo "belay { node.data-dir = \"$IMAGES/alpha\", qemu.accel = tcg }" >"$IMAGES/alpha.conf"
belay init --encrypted --name alpha --config "$IMAGES/alpha.conf"
on_alpha setsid nice -n -15 /usr/lib/belay/belay node --config "$IMAGES/alpha.conf" >"$IMAGES/alpha.log" 2>&1 &
eventually prints encrypted belay server list

# All three machines share this one's CPUs. Below Docker's own cgroup, alpha's priority would starve the containers.
common=(--cgroup-parent / --cpu-shares 26200 --tmpfs /run --cap-drop ALL --cap-add SYS_NICE)
encryption=(--cap-add NET_ADMIN --device /dev/net/tun)
bravo=("${common[@]}" "${encryption[@]}" --network host -v bravo:/var/lib/belay -v bravo-etc:/etc/belay)
for capability in NET_RAW SYS_PTRACE DAC_OVERRIDE KILL SETGID SETPCAP SETUID; do bravo+=(--cap-add "$capability"); done
witness=("${common[@]}" --network cluster --ip 10.95.0.13 -v witness:/var/lib/belay -v witness-etc:/etc/belay)

prints "has joined the cluster. Start the node's container" docker run --rm "${bravo[@]}" belay belay join --name bravo 10.95.0.11 "$(join_token)"
docker run --detach --name belay-bravo "${bravo[@]}" belay
eventually docker exec belay-bravo /usr/lib/belay/docker/health

join_witness=(belay belay join --witness --name witness 10.95.0.11 "$(join_token)")
prints NET_ADMIN docker run --rm "${witness[@]}" "${join_witness[@]}"
docker run --rm "${witness[@]}" "${encryption[@]}" "${join_witness[@]}"
docker run --detach --name belay-witness "${witness[@]}" "${encryption[@]}" belay
eventually docker exec belay-witness /usr/lib/belay/docker/health
eventually all_encrypted

sed '/^nics:/,$d' "$checkout/deployment/docker/hello.yaml" >"$IMAGES/hello.yaml"
belay vm create -f "$IMAGES/hello.yaml" --wait
for _ in there back; do
  await_protected
  target=$(other_server "$(server_of_vm)")
  belay vm move hello "$target" --wait
  eventually prints "$target" server_of_vm
done

echo "A second link carries the traffic of the package and of both containers."
path_count_is() { [ "$(belay cluster links | grep -c -- "$2")" = "$1" ]; } # <number> <pattern>
docker network create --subnet 10.95.1.0/24 --opt com.docker.network.bridge.name=second second
docker network connect --ip 10.95.1.13 second belay-witness
ip link add alpha2 up master second type veth peer name eno2 netns "$alpha"
on_alpha sh -ec 'ip address add 10.95.1.11/24 dev eno2; ip link set eno2 up'
belay cluster link add 10.95.1.0/24
eventually path_count_is 12 ' UP '
await_protected
events=$(belay events hello)
ip link set alpha down
eventually path_count_is 4 ' main  *DOWN '
await_protected
[ "$(belay events hello)" = "$events" ]
ip link set alpha up
eventually path_count_is 12 ' UP '

echo "Fencing is confirmed even if the tunnel ends with the container."
docker exec belay-bravo /usr/lib/belay/make-token /etc/belay/fence-secret
docker cp belay-bravo:/etc/belay/fence-secret - | docker cp - belay-witness:/etc/belay/
docker run --detach --name belay-power --network host --cap-drop ALL --no-healthcheck \
  -e BELAY_POWER=belay-bravo -e BELAY_POWER_ADDRESS=10.95.0.1 -v "$BELAY_DOCKER_SOCKET:/var/run/docker.sock" \
  -v bravo-etc:/etc/belay:ro --entrypoint /usr/lib/belay/docker/power belay
power_address=10.95.0.1
eventually fence status bravo
fence off bravo

prints 'traffic is encrypted' docker run --rm --network cluster "${encryption[@]}" belay belay init --encrypted --name other
