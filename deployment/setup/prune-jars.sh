#!/usr/bin/env bash
# Deletes the jars that earlier builds left in a directory. The launcher loads all of them, and an old version would win.
#
# usage: prune-jars.sh DIRECTORY CLASS-PATH…        keeps the jars whose file names are on a class path
set -euo pipefail
shopt -s nullglob
directory=$1
shift

IFS=:
for jar in "$directory"/*.jar; do
  # An AOT cache works only with the class path that it was trained on.
  [[ :$*: = *[/:]"${jar##*/}":* ]] || rm -f "$jar" "$directory"/../*.aot
done
