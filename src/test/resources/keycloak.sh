#!/usr/bin/env bash
# Serves the realm company over HTTPS until it is killed. The user dora is in the group web, and outsider is in none.
#
# usage: keycloak.sh KEYCLOAK DIRECTORY ADDRESS
set -euo pipefail
cp -a "$1" "$2/keycloak"
cd "$2/keycloak"

user() { # <name> <groups>
  cat <<JSON
{"username": "$1", "enabled": true, "firstName": "$1", "lastName": "Test", "email": "$1@example.test", "groups": [$2],
 "credentials": [{"type": "password", "value": "Realm-secret-1"}]}
JSON
}

mkdir -p data/import
cat >data/import/company-realm.json <<JSON
{"realm": "company", "enabled": true, "groups": [{"name": "web"}], "users": [$(user dora '"web"'), $(user outsider '')],
 "oauth2DevicePollingInterval": 1,
 "clients": [{"clientId": "belay", "secret": "Client-secret-1", "redirectUris": ["*"],
   "attributes": {"oauth2.device.authorization.grant.enabled": "true"},
   "protocolMappers": [{"name": "groups", "protocol": "openid-connect", "protocolMapper": "oidc-group-membership-mapper",
     "config": {"claim.name": "groups", "full.path": "false", "id.token.claim": "true"}}]}]}
JSON

# The port opens only when the realm is ready.
export JAVA_OPTS_APPEND="-XX:TieredStopAtLevel=1 -Xmx768m"
exec bin/kc.sh start --optimized --import-realm --cache=local --hostname="https://$3:8443" --server-async-bootstrap=false \
  --https-certificate-file="$2/cert.pem" --https-certificate-key-file="$2/key.pem"
