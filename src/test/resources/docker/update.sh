#!/usr/bin/env bash
# The last release's Compose cluster gets the new image, and then the new Compose file, while its VM runs.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

replace_nodes() {
  local server
  for server in alpha bravo; do
    docker exec "belay-$server" belay server maintenance "$server"
    compose up --detach --wait --no-deps "$server"
    docker exec "belay-$server" belay server activate "$server"
    await_protected
  done
  compose up --detach --wait --no-deps witness
  await_protected
}

compose_file=$BELAY_RELEASE/deployment/docker/compose.yaml
docker load --quiet -i "$BELAY_RELEASE"/packages/belay-*-docker.tar.gz
start_cluster_with_vm
eventually belay update --finish
boot=$(eventually boot_id)
old_version=$(belay --version)

echo "The new image, with the container options of the last release."
docker load --quiet -i "$IMAGES"/packages/belay-*-docker.tar.gz
compose up --detach --no-deps power
eventually fence status alpha
replace_nodes
for node in alpha bravo witness; do
  version=$(docker exec "belay-$node" belay --version)
  [ "$version" != "$old_version" ]
done
fence status alpha
eventually all_encrypted

echo "The new container options."
compose_file=$checkout/compose.yaml
compose up --detach --no-deps power
replace_nodes
fence status alpha
eventually belay update --finish
eventually all_encrypted
[ "$(eventually boot_id)" = "$boot" ]
