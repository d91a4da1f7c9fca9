#!/usr/bin/env bash
# Runs the Maven version that Belay is tested with. Unlike the standard wrapper, this needs an installed Maven (3.6.3 or
# newer) for the first download, which therefore follows the mirror, proxy and local repository in settings.xml.
#
# usage: maven.sh [MAVEN-ARGUMENT…]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

version=3.10.3
sha512=008350813d96c3c8acfb9aab794f4ee6604d6834a48b313201a4dbd37836b65b1a116dd1f70a6352155fd9cde0296574beb00ee74e9d3484ecd233932d298fe9
home=$belay_cache/maven-$version

# A subshell, so that the lock and the staging directory are gone before Maven runs.
download() (
  lock maven
  [ ! -x "$home/bin/mvn" ] || exit 0
  hash mvn unzip 2>/dev/null ||
    die "the build needs Maven and unzip. On Debian or Ubuntu: apt-get install maven unzip"
  staging
  cd "$belay_staging"
  say "downloading Maven $version …"
  if ! mvn -B org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy -DoutputDirectory="$PWD" \
    -Dartifact="org.apache.maven:apache-maven:$version:zip:bin" >"$belay_cache/maven.log" 2>&1; then
    say "could not download Maven $version (see $belay_cache/maven.log); using $(command -v mvn)"
    exit 0
  fi
  archive=apache-maven-$version-bin.zip
  [ "$(sha512sum <"$archive")" = "$sha512  -" ] ||
    die "$archive has the wrong SHA-512 checksum. Delete org/apache/maven/apache-maven from your local Maven" \
      "repository, check the mirror in settings.xml, and try again"
  unzip -q "$archive"
  publish "apache-maven-$version" "$home"
)

[ -x "$home/bin/mvn" ] || download
[ -x "$home/bin/mvn" ] || exec mvn "$@"
exec "$home/bin/mvn" "$@"
