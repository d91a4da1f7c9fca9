package dev.belay.decision.access;

import java.util.List;
import java.util.Optional;

/**
 * An LDAP or Active Directory domain whose users may log in as {@code user@name}.
 *
 * @param servers URLs, in the order in which they are tried
 * @param caCertificate in PEM; empty to trust the system's certificate authorities
 * @param bindDn the account with which Belay looks up users and groups
 */
public record Directory(
        String name,
        List<String> servers,
        Optional<String> caCertificate,
        String baseDn,
        String bindDn,
        Secret bindPassword,
        String userAttribute,
        List<GroupRole> groups)
        implements LoginProvider {
    public Directory {
        servers = List.copyOf(servers);
        groups = List.copyOf(groups);
    }
}
