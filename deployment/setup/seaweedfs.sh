#!/usr/bin/env bash
# Prints the path of SeaweedFS, the S3 server for the test of off-site copies. Debian has no package for it.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

place=$belay_cache/s3
if [ ! -x "$place/bin/weed" ]; then
  command -v micromamba >/dev/null ||
    die "this test needs SeaweedFS. Install micromamba, or set BELAY_SEAWEEDFS to the path of the program weed"
  quietly "fetching SeaweedFS" "$belay_cache/seaweedfs.log" micromamba create -y -p "$place" -c conda-forge seaweedfs
fi
printf '%s\n' "$place/bin/weed"
