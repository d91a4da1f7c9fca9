# shellcheck shell=bash disable=SC2154 # lib.sh and the sourcing script set the variables.
# Builds a small guest from Debian's packages: its kernel from $belay_staging/kernel, and its programs from
# $belay_staging/tools. Sourced by build.sh and rescue.sh, which set kernel_release.

# linux-image-cloud-amd64 only depends on the package of the moment.
kernel_package() { debian_resolve "$kernel_release" linux-image-cloud-amd64 | grep '^linux-image-[0-9]'; }

# Lists a module after its dependencies, which even a security update can change. Skips built-in modules.
add_module() { # <directory> <module>
  local file dependency dependencies copy=$1/$2.ko
  [ ! -e "$copy" ] || return 0
  file=$(find "$belay_staging/kernel" -name "$2.ko*" -print -quit)
  case $file in
    '') return ;;
    *.xz) xz -dc "$file" >"$copy" ;;
    *.zst) zstd -qdc "$file" >"$copy" ;;
    *) cp "$file" "$copy" ;;
  esac
  dependencies=$(LC_ALL=C sed -zn 's/^depends=//p' "$copy" | tr ',\0' '  ')
  for dependency in $dependencies; do add_module "$1" "$dependency"; done
  echo "$2" >>"$1/order"
}

add_busybox() { # <root of the initramfs>
  local applet busybox=$belay_staging/tools/usr/bin/busybox
  cp "$busybox" "$1/bin/"
  "$busybox" --list | grep -vx busybox | while read -r applet; do ln -s busybox "$1/bin/$applet"; done
}

# A program of the guest's packages, with their libraries: this machine may have others.
tool() { # <words for their loader>
  local tools=$belay_staging/tools/usr
  "$tools/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2" --inhibit-cache --library-path "$tools/lib/x86_64-linux-gnu" "$@"
}

# Copies programs to /sbin, with the libraries that they name, libc among them.
add_programs() { # <root of the initramfs> <path in the packages>…
  local tools=$belay_staging/tools program library libraries=usr/lib/x86_64-linux-gnu
  mkdir -p "$1/lib64" "$1/$libraries"
  ln -s "$libraries" "$1/lib"
  cp "$tools/$libraries/ld-linux-x86-64.so.2" "$1/lib64/"
  for program in "${@:2}"; do
    cp "$tools/$program" "$1/sbin/"
    tool --list "$tools/$program" |
      awk '$3 ~ /^\// {print $3}' | while read -r library; do cp -L "$library" "$1/$libraries/"; done
  done
}

# The same bytes from the same parts: names in order, no times, no owners.
pack() { # <root of the initramfs>
  find "$1" -exec touch -h -d @0 {} +
  (cd "$1" && find . -print0 | LC_ALL=C sort -z | cpio -0 -o -H newc -R 0:0 --reproducible --quiet)
}
