#!/usr/bin/env bash
# Runs ShellCheck on the shell scripts, and ESLint and TypeScript's JSDoc check on the JavaScript. Files that are listed in
# exempt.txt are older than these checks. For Java, see java-warnings.sh.
#
# usage: lint.sh [DIRECTORY]        without DIRECTORY, this checkout
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"
cd "${1:-$here/../..}"

all_files() {
  find . \( -name target -o -name .git -o -name node_modules -o -path ./src/test/releases \) -prune -o -type f -printf '%P\n'
}

files() { all_files | { grep -vxF -f "$here/exempt.txt" || true; } | sort; }

shell_scripts() {
  local file line
  files | while read -r file; do
    case ${file##*/} in
      *.sh | *.bash) echo "$file" ;;
      *) if LC_ALL=C read -r -n 200 line <"$file" && [[ $line =~ ^#!.*[/\ ](ba|da)?sh($|\ ) ]]; then echo "$file"; fi ;;
    esac
  done
}

# The tools and their configuration lie together in the cache, so that the checkout has no node_modules.
install_tools() {
  lock lint
  [ ! -d "$tools" ] || return 0
  mkdir "$belay_staging/tools"
  cp "$here"/{package.json,package-lock.json,eslint.config.js,tsconfig.json} "$belay_staging/tools"
  quietly "installing ESLint and TypeScript" "$belay_cache/lint.log" \
    npm ci --prefix "$belay_staging/tools" --ignore-scripts --no-audit --no-fund ${BELAY_NPM:+"--registry=$BELAY_NPM"}
  publish "$belay_staging/tools" "$tools"
}

# TypeScript also reports on the files that these import, some of which are exempt.
check_types() { # <file>…
  local output errors
  # shellcheck disable=SC2016 # JavaScript's own
  node -e '
    const [tools, ...files] = process.argv.slice(1).map((file) => require("path").resolve(file));
    // The console serves lit-html beside its own files.
    const rootDirs = [`${process.cwd()}/cluster-node/src/main/resources/dev/belay/console`, `${tools}/node_modules/lit-html`];
    const paths = { uplot: [`${tools}/node_modules/uplot`] };
    console.log(JSON.stringify({ extends: `${tools}/tsconfig.json`, compilerOptions: { rootDirs, paths }, files }));
  ' "$tools" "$@" >"$belay_staging/tsconfig.json"
  output=$("$tools/node_modules/.bin/tsc" --pretty false --project "$belay_staging" 2>&1) && return
  errors=$(awk -F '(' 'NR == FNR { exempt[$0]; next } /^[^ ]/ { hide = ($1 in exempt) } !hide' "$here/exempt.txt" - <<<"$output")
  [ -n "$output" ] && [ -z "$errors" ] && return
  echo "$errors"
  return 1
}

node_directory=$("$here/../setup/node.sh")
PATH=$node_directory:$PATH
"$here/../setup/packages.sh" --only shellcheck
tools=$belay_cache/lint-$(cat "$here"/{package-lock.json,eslint.config.js,tsconfig.json} | sha256sum | cut -c 1-12)
staging
install_tools

mapfile -t scripts < <(shell_scripts)
mapfile -t javascript < <(files | grep -E '\.[cm]?js$')
# Tests need no type annotations, and the linter's configuration imports what only the cache has.
mapfile -t typed < <(printf '%s\n' "${javascript[@]}" | grep -vE '^$|(^|/)src/test/|eslint\.config\.js$')

# Prints each relative import as the two files. This includes the exempt files, through which a circle may run.
imports() {
  local file target
  all_files | { grep '\.js$' || true; } | while read -r file; do
    sed -n "s#^\(import\|export\) .*'\./\([^']*\.js\)';\$#\2#p" "$file" | while read -r target; do
      echo "./$file $(dirname "./$file")/$target"
    done
  done
}

status=0
imports | tsort >/dev/null || { warn "these scripts import each other in a circle"; status=1; }
[ ${#scripts[@]} = 0 ] || shellcheck --external-sources --source-path=SCRIPTDIR "${scripts[@]}" || status=1
[ ${#javascript[@]} = 0 ] ||
  "$tools/node_modules/.bin/eslint" --config "$tools/eslint.config.js" --max-warnings 0 "${javascript[@]}" || status=1
[ ${#typed[@]} = 0 ] || check_types "${typed[@]}" || status=1
[ "$status" = 0 ] || die "lint failed"
say "lint passed (shell scripts: ${#scripts[@]}, JavaScript files: ${#javascript[@]})"
