# shellcheck shell=bash
# The protocol between fence-container and power. Each message is one line:
#
#   agent: challenge AGENT_NONCE
#   power: POWER_NONCE
#   agent: ACTION CONTAINER SIGNATURE
#   power: SIGNATURE REPLY
#
# Replies are signed too, because a forged "off" would start a VM twice (safety.md 15). Signatures cover both nonces,
# against replay, and the address of power, because the containers of different hosts may have the same name.

secret_file=${BELAY_FENCE_SECRET_FILE:-/etc/belay/fence-secret}

# Containers that were set up for 0.3.0 have only the shared token.
has_own_secret() { [ -n "${BELAY_FENCE_SECRET_FILE:-}" ] || [ -e "$secret_file" ]; }

load_secret() {
  local file=$secret_file
  has_own_secret || file=${BELAY_TOKEN_FILE:-/etc/belay/token}
  secret=$(tr -d '[:space:]' <"$file") && [ "${#secret}" -ge 16 ] && return
  echo "$file must contain a fencing secret of at least 16 characters" >&2
  return 1
}

new_nonce() { od -An -N16 -tx1 /dev/urandom | tr -d ' '; }

is_nonce() { [[ $1 =~ ^[0-9a-f]{32}$ ]]; }

# BLAKE2 resists length extension, so a secret prefix makes it a MAC. OpenSSL's HMAC would show the key in `ps`.
sign() { printf '%s\n' "$secret" "$@" | b2sum -l 256 | cut -d ' ' -f 1; } # <field>…

is_signed() { [ -n "$1" ] && [ "$1" = "$(sign "${@:2}")" ]; } # <signature> <field>…
