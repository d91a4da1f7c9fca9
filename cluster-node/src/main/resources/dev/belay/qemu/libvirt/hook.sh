#!/bin/sh
# Installed by Belay. Refuses to start an adopted VM without a ticket from the node.
# It only reads files, so it also works while the node is down.

# A failure at "reconnect" would end a running VM.
case $2 in prepare | restore | migrate) ;; *) exit 0 ;; esac
xml=$(cat)
uuid=${xml#*<uuid>}
claim=/var/lib/libvirt/belay/${uuid%%<*}.claim
[ -e "$claim" ] || exit 0

ticket=$(printf '%s\n' "$xml" | sed -n 's/.*<belay:start .*ticket="\([0-9a-f-]*\)".*/\1/p')
rm "/run/belay-libvirt/$ticket.ticket" 2>/dev/null && exit 0
echo "Belay protects this VM. Start it with: belay vm start $(head -n 1 "$claim")" >&2
exit 1
