#!/usr/bin/env bash
# Prints the compiler and Error Prone warnings in a Maven log, and fails if there are any. Skips generated code and the
# files in exempt-java.txt; javac's -Werror cannot exempt files.
#
# usage: java-warnings.sh CHECKOUT LOG
set -euo pipefail

checkout=$1/ awk '
  FILENAME == ARGV[1] { exempt[$0]; next }
  { gsub(/\033\[[0-9;]*m/, "") }
  /^\[/ { show = 0 }
  /^\[WARNING\] .*\.java:/ {
    file = substr($0, length("[WARNING] " ENVIRON["checkout"]) + 1)
    sub(/\.java:.*/, ".java", file)
    show = !(file in exempt) && file !~ /\/generated-(test-)?sources\//
  }
  show { print; found = 1 }
  END { exit found }
' "$1/deployment/lint/exempt-java.txt" "$2"
