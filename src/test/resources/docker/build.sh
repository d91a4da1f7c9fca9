#!/usr/bin/env bash
# Builds the images under test: with Compose alone, with ./belay package, and that of the last release.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

trap - EXIT
"$checkout/deployment/setup/packages.sh" --only tcpdump curl jq
BELAY_BASE_IMAGE=$("$checkout/deployment/docker/base-image.sh")
export BELAY_BASE_IMAGE
compose build
docker save -o "$IMAGES/compose.tar" belay:latest
"$checkout/belay" package --only image --out "$IMAGES/packages"

release=$("$checkout/deployment/setup/release.sh")
compgen -G "$release/packages/*-docker.tar.gz" ||
  BELAY_REFRESH=no "$release/belay" package --only image --out "$release/packages"
