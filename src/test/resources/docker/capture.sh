#!/usr/bin/env bash
# A capture of the cluster network, from its first packet, has no guest data and no secret.
# shellcheck source-path=SCRIPTDIR source=common.sh
. "$(dirname "$0")/common.sh"

capture=$IMAGES/cluster.pcap
captured() { grep -aqF -- "$1" "$capture"; }
connects() { timeout 2 bash -c "</dev/tcp/$1/$2" 2>/dev/null; } # <address> <port>

docker load --quiet -i "$IMAGES/compose.tar"
compose create
bridge=br-$(docker network inspect belay_cluster --format '{{.Id}}' | cut -c 1-12)
tcpdump -i "$bridge" -B 262144 -U -w - >"$capture" 2>"$capture.log" &
tcpdump=$!
eventually grep -s listening "$capture.log"
compose up --detach
for node in 11 12 13; do refute connects "10.94.0.$node" 7356; done
start_cluster_with_vm
all_encrypted
belay status
refute prints ncrypt belay status
refute prints ' ERROR ' compose logs

token=$(docker exec belay-witness cat /etc/belay/shared/token)
fence_secret=$(docker exec belay-power cat /etc/belay/fencing/secret)
[ "$fence_secret" != "$token" ]
refute docker exec belay-power test -e /etc/belay/shared/token

ask_guest 8 written-while-encrypted
belay vm move hello "$(other_server "$(server_of_vm)")" --wait
prints hello curl -sk -H "Authorization: Bearer $token" https://10.94.0.13:7350/api/v1/vms
prints 401 curl -sk -o /dev/null -w '%{http_code}' https://10.94.0.13:7350/api/v1/vms
fence status alpha

echo "Only HTTPS is open on the cluster network, and nothing on the guests' network."
connects 10.94.0.11 7350
refute curl -fs http://10.94.0.11:7350/api/v1/health/ready
refute connects 10.94.1.11 7350
for port in 7355 7356; do refute connects 10.94.0.11 "$port"; done
prints 10.94.0.14:7399 docker exec belay-power ss -ltn

# Once this datagram is in the file, so is all earlier traffic.
echo end-of-encrypted-part >/dev/udp/10.94.0.13/9
eventually captured end-of-encrypted-part
echo "Captured $(stat -c %s "$capture") bytes."
for text in written-while-encrypted 'Linux version' "$token" "$fence_secret"; do refute captured "$text"; done

echo "Without encryption, the same capture does show guest data."
await_protected
belay cluster encrypt --off
eventually prints 'not encrypted' belay status
ask_guest 8 written-in-cleartext
eventually captured written-in-cleartext
docker exec belay-witness sh -c 'touch /run/belay-awaits-encryption && /usr/lib/belay/docker/health'
kill "$tcpdump"
wait "$tcpdump"
grep '^0 packets dropped by kernel' "$capture.log"
