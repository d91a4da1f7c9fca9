#!/usr/bin/env bash
# Runs the project's own Maven version, whatever the machine's is. The standard wrapper script names a
# download server; this one lets the Maven that is there fetch the distribution from wherever it is
# configured to fetch, and falls back on it when that fails.
set -euo pipefail

version=3.9.16
home="${MAVEN_USER_HOME:-$HOME/.m2}/wrapper/apache-maven-$version"

if [ ! -x "$home/bin/mvn" ]; then
  command -v mvn >/dev/null || {
    echo "mvnw: Maven was not found; install it first (Debian/Ubuntu: apt-get install maven)" >&2
    exit 1
  }
  echo "mvnw: fetching Maven $version …" >&2
  staging=$(mktemp -d)
  trap 'rm -rf "$staging"' EXIT
  if mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.8.1:get \
      -Dartifact="org.apache.maven:apache-maven:$version:zip:bin" -Dtransitive=false >"$staging/log" 2>&1; then
    repository="${MAVEN_REPOSITORY:-$HOME/.m2/repository}"
    (cd "$staging" && unzip -q "$repository/org/apache/maven/apache-maven/$version/apache-maven-$version-bin.zip")
    mkdir -p "$(dirname "$home")"
    mv -T "$staging/apache-maven-$version" "$home" 2>/dev/null || true
  fi
fi

if [ -x "$home/bin/mvn" ]; then
  exec "$home/bin/mvn" "$@"
fi
echo "mvnw: Maven $version could not be fetched; using $(command -v mvn)" >&2
exec mvn "$@"
