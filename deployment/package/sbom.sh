#!/usr/bin/env bash
# Writes HOME/sbom.cdx.json, a CycloneDX list of the software in a staged installation. It includes every packages.txt below
# HOME, whose lines are: NAME VERSION [ARCHITECTURE SOURCE SOURCE-VERSION DISTRIBUTION RELEASE]
#
# usage: sbom.sh HOME [DEPENDENCIES]      DEPENDENCIES is the output of dependency:list, by default target/dependencies.txt
set -euo pipefail
export LC_ALL=C
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd -P)

fail() {
  echo "belay: cannot write the SBOM: $*" >&2
  exit 1
}

[ -d "${1:-}" ] || fail "pass the staged usr/lib/belay as the first argument"
home=$1 dependencies=${2:-$root/target/dependencies.txt}
for file in "$dependencies" "$home"/{version,java/release,{qemu,tools,guest}/packages.txt}; do
  [ -s "$file" ] || fail "$file is missing. Delete target/ and run ./belay package again"
done
belay_version=$(<"$home/version")

# Restricting the characters makes JSON escaping unnecessary.
check() { # <location> <value>…
  local value allowed='^[A-Za-z0-9 ._+~:/@%?&=,-]+$'
  for value in "$@"; do
    [[ $value =~ $allowed ]] || fail "$1 has an empty or invalid name or version: '$value'"
  done
}

component() { # <location> <name> <version> <package URL> [<more JSON fields>]
  check "${@:1:4}"
  printf '    {"type": "library", "name": "%s", "version": "%s", "purl": "%s", %s"evidence": {"occurrences": [{"location": "%s"}]}}\n' \
    "$2" "$3" "${4//+/%2B}" "${5:+$5, }" "$1"
}

debian_packages() {
  local list name version arch source source_version distribution release
  find "$home" -name packages.txt -printf '%P\n' | while read -r list; do
    while read -r name version arch source source_version distribution release || [ -n "$name" ]; do
      # Vulnerabilities are tracked by source package.
      component "$list" "$name" "$version" "pkg:deb/${distribution:-debian}/$name@$version?arch=${arch:-amd64}${release:+&distro=$release}&upstream=${source:-$name}%40${source_version:-$version}"
    done <"$home/$list"
  done
}

java_runtime() {
  local version
  version=$(sed -n 's/^JAVA_VERSION="\(.*\)"/\1/p' "$home/java/release")
  component java openjdk "$version" "pkg:generic/openjdk@$version" "\"cpe\": \"cpe:2.3:a:oracle:openjdk:$version:*:*:*:*:*:*:*\""
}

# Prints FILE GROUP ARTIFACT VERSION [CLASSIFIER] for each GROUP:ARTIFACT:jar[:CLASSIFIER]:VERSION:SCOPE.
coordinates() {
  awk '{ count = split($1, part, ":") } part[3] == "jar" {
    classifier = count == 6 ? part[4] : ""
    print part[2] "-" part[count - 1] (count == 6 ? "-" : "") classifier ".jar", part[1], part[2], part[count - 1], classifier
  }' "$dependencies"
}

# Some jars contain other libraries, such as Netty in Ratis. Those that kept their Maven metadata can be listed.
shaded_libraries() { # <location> <the jar's own artifact>
  local group artifact version
  { unzip -c "$home/$1" 'META-INF/maven/*/pom.properties' 2>/dev/null || [ $? = 11 ]; } | tr -d '\r' |
    awk -F = '/^(groupId|artifactId|version)=/ {
      value[$1] = $2
      if (++count % 3 == 0) print value["groupId"], value["artifactId"], value["version"]
    }' | while read -r group artifact version; do
    [ "$artifact" = "$2" ] || component "$1" "$artifact" "$version" "pkg:maven/$group/$artifact@$version" "\"group\": \"$group\""
  done
}

jars() {
  local jar group artifact version classifier hash
  for jar in "$home"/lib/*.jar; do
    jar=${jar##*/}
    if [[ $jar =~ ^(belay-[a-z-]+)-([0-9].*)\.jar$ ]]; then
      group=dev.belay artifact=${BASH_REMATCH[1]} version=${BASH_REMATCH[2]} classifier=
    else
      read -r _ group artifact version classifier < <(coordinates | awk -v jar="$jar" '$1 == jar') ||
        fail "$jar is not listed in $dependencies. Delete target/ and run ./belay package again"
    fi
    hash=$(sha256sum <"$home/lib/$jar")
    component "lib/$jar" "$artifact" "$version" "pkg:maven/$group/$artifact@$version${classifier:+?classifier=$classifier}" \
      "\"group\": \"$group\", \"hashes\": [{\"alg\": \"SHA-256\", \"content\": \"${hash%% *}\"}]"
    shaded_libraries "lib/$jar" "$artifact"
    case $group in
      org.mvnpm | org.webjars.npm) npm_package "lib/$jar" "$artifact@$version" ;;
    esac
    [ "$artifact" != belay-cluster-node ] || console_libraries "lib/$jar"
  done
}

npm_package() { component "$1" "${2%@*}" "${2##*@}" "pkg:npm/${2/#@/%40}"; } # <location> <name@version>

console_libraries() { # <location>
  local package
  sed -n 's|^ *<npm\.[a-z-]*>\(.*@.*\)</npm\..*|\1|p' "$root/pom.xml" | while read -r package; do npm_package "$1" "$package"; done
}

check version "$belay_version"
trap 'rm -f "$home/sbom.new"' EXIT
{
  cat <<JSON
{
  "bomFormat": "CycloneDX",
  "specVersion": "1.5",
  "version": 1,
  "metadata": {"component": {"type": "application", "name": "belay", "version": "$belay_version"}},
  "components": [
JSON
  {
    debian_packages
    java_runtime
    jars
  } | sort -u | sed '$!s/$/,/'
  printf '  ]\n}\n'
} >"$home/sbom.new"
mv "$home/sbom.new" "$home/sbom.cdx.json"
