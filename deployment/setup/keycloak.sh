#!/usr/bin/env bash
# Prints a directory with Keycloak, the identity provider for the tests of OpenID Connect. Needs JAVA_HOME.
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

version=26.7.3
home=$belay_cache/keycloak-$version

fetch() {
  cd "$belay_staging"
  "$belay_setup/maven.sh" -B org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy -DoutputDirectory="$PWD" \
    -Dartifact="org.keycloak:keycloak-quarkus-dist:$version:tar.gz"
  tar -xzf ./*.tar.gz
  JAVA_OPTS_APPEND=-XX:TieredStopAtLevel=1 "keycloak-$version/bin/kc.sh" build --db=dev-file
  publish "keycloak-$version" "$home"
}

lock keycloak
if [ ! -d "$home" ]; then
  staging
  quietly "fetching Keycloak $version" "$belay_cache/keycloak.log" fetch
fi
echo "$home"
