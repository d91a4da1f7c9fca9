#!/usr/bin/env bash
# Runs the Maven version that Belay is tested with. Unlike the standard wrapper, this needs an installed Maven (3.6.3 or
# newer) for the first download, which therefore follows the mirror, proxy and local repository in settings.xml.
#
# usage: maven.sh [MAVEN-ARGUMENT…]
set -euo pipefail
# shellcheck source-path=SCRIPTDIR source=lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"

version=3.9.16
sha512=ed41650d42485cfc243fad22158caf9cbb5dc408ce7a09ddb94dd42a019de929ca43065bfa450612cf12bf78b5cafa3884b96c090de326ff590448c933454af3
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
