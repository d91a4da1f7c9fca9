#!/usr/bin/env bash
# Provisions the domain example.test in a directory, and serves its LDAP until it is killed. Run it in a network and
# mount namespace of its own. The user dora is in the group web, which is in the group operators.
#
# usage: domain-controller.sh SAMBA-ROOT DIRECTORY ADDRESS
set -euo pipefail
root=$1 directory=$2 address=$3

mount --bind "$directory" "$root/srv"
mount --rbind /dev "$root/dev"
mount -t proc proc "$root/proc"
for scratch in run tmp var; do mount -t tmpfs tmpfs "$root/$scratch"; done
mkdir -p "$root"/{var/log/samba,var/lib/samba,var/cache/samba,run/samba}

samba_tool() { chroot "$root" /usr/bin/samba-tool "$@"; }
samba_tool domain provision --targetdir=/srv/dc --realm=EXAMPLE.TEST --domain=EXAMPLE --host-name=dc1 --host-ip="$address" \
  --server-role=dc --dns-backend=NONE --adminpass=Admin-secret-1 --option='server services=ldap' \
  --option='vfs objects=dfs_samba4 acl_xattr xattr_tdb' --option='tls keyfile=/srv/key.pem' \
  --option='tls certfile=/srv/cert.pem' --option='tls cafile='

chroot "$root" /usr/bin/python3 - <<'PYTHON'
from samba.auth import system_session
from samba.param import LoadParm
from samba.samdb import SamDB

settings = LoadParm()
settings.load('/srv/dc/etc/smb.conf')
domain = SamDB('/srv/dc/private/sam.ldb', session_info=system_session(), lp=settings)
for user in 'belay', 'dora', 'ada', 'outsider', 'former':
    domain.newuser(user, 'Domain-secret-1')
for group, members in ('web', ['dora', 'former']), ('operators', ['web']), ('viewers', ['ada', 'dora']):
    domain.newgroup(group)
    domain.add_remove_group_members(group, members)
domain.disable_account('sAMAccountName=former')
PYTHON

exec chroot "$root" /usr/sbin/samba --foreground --debug-stdout --model=single --configfile=/srv/dc/etc/smb.conf
