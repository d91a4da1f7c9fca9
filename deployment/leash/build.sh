#!/usr/bin/env bash
# Builds belay-leash, belay-links and QEMU's preloaded libraries into the cache, once for each state of their source.
# Prints the path of belay-leash.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd -P)
# shellcheck source-path=SCRIPTDIR source=../setup/lib.sh
. "$here/../setup/lib.sh"

main() {
  local key place
  # It is linked statically, so an update of libc needs a new build.
  key=$({ cat "$here"/{.,../links}/*.[ch] "$here/build.sh" && { installed_packages / libc6-dev 2>/dev/null || true; }; } | sha256sum | cut -c 1-12)
  place=$belay_cache/leash-$key
  if [ ! -x "$place/belay-leash" ]; then
    "$here/../setup/packages.sh"
    staging
    quietly "compiling the watchdog" "$belay_cache/leash.log" \
      gcc -std=gnu17 -O2 -Wall -Wextra -Werror -static -pthread -o "$belay_staging/belay-leash" "$here"/{leash,confine,broker,foreign,epoch,threads}.c
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -static -o "$belay_staging/belay-links" "$here"/../links/{prober,path,route}.c
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -o "$belay_staging/belay-seek.so" "$here"/{seek,writes,changes,trim}.c
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -o "$belay_staging/belay-flash.so" "$here/flash.c"
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -o "$belay_staging/belay-tpm.so" "$here/tpm.c"
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -o "$belay_staging/belay-deltas.so" "$here/deltas.c"
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -U_FORTIFY_SOURCE -o "$belay_staging/belay-header.so" "$here/header.c"
    # With this name, the preloaded library also satisfies the dependency of QEMU's module.
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -pthread -Wl,-soname,libblkio.so.1 \
      -o "$belay_staging/belay-ring.so" "$here/ring.c"
    # With builtins, the replacement for memcpy could be compiled into a call to itself.
    gcc -std=gnu17 -O2 -Wall -Wextra -Werror -shared -fPIC -fno-builtin -U_FORTIFY_SOURCE \
      -o "$belay_staging/belay-pages.so" "$here/pages.c"
    chmod 755 "$belay_staging"
    publish "$belay_staging" "$place"
  fi
  printf '%s\n' "$place/belay-leash"
}

main
