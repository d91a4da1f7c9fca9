#!/usr/bin/env bash
# Fetches axe-core, which checks the accessibility of the web console, and prints the path of its script.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "$0")/lib.sh"

"$belay_setup/packages.sh" --only npm
mapfile -t axe < <(sed -n 's#.*<npm\.axe[^>]*>\(.*\)</.*#\1#p' "$belay_setup/../../pom.xml")
"$belay_setup/npm-package.sh" "${axe[@]}" "$belay_cache/axe-core" package/axe.min.js
echo "$belay_cache/axe-core/package/axe.min.js"
