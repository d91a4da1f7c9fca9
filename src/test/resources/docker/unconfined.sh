#!/usr/bin/env bash
# With the capabilities that 0.2.0 asked for, VMs run, and doctor names the missing ones.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

mkdir -p "$IMAGES/unconfined"
compose_file=$IMAGES/unconfined/compose.yaml
cp "$BELAY_RELEASE/deployment/docker/belay.conf" "$IMAGES/unconfined/"
grep -vE -- '- (DAC_OVERRIDE|KILL|SET[A-Z]+)$' "$BELAY_RELEASE/deployment/docker/compose.yaml" >"$compose_file"

docker load --quiet -i "$IMAGES/compose.tar"
start_cluster_with_vm
docker exec belay-alpha belay doctor --json || true
