package dev.belay.decision.access;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;

/** A service that proves a user's name and groups. Belay calls that user {@code USER@name}. */
public sealed interface LoginProvider permits Directory, OidcProvider {
    /** No local name can contain this, so a provider's user never takes one over. */
    String SEPARATOR = "@";

    String name();

    /** In PEM; empty to trust the system's certificate authorities. */
    Optional<String> caCertificate();

    List<GroupRole> groups();

    /** What the members of a group may do. */
    record GroupRole(String group, Permissions permissions) {}

    static boolean isExternal(String userName) {
        return userName.contains(SEPARATOR);
    }

    /** Returns whether sessions stay valid when these settings replace the others. */
    default boolean admitsSameUsersAs(LoginProvider other) {
        return admissionSettings(this).equals(admissionSettings(other));
    }

    private static List<Object> admissionSettings(LoginProvider provider) {
        return switch (provider) {
            case Directory ldap -> List.of(ldap.groups(), ldap.baseDn(), ldap.userAttribute());
            case OidcProvider oidc -> List.of(oidc.groups(), oidc.issuer(), oidc.groupsClaim());
        };
    }

    /** Returns the highest role of a user's groups, for all VMs that these groups give it for. */
    default Optional<Permissions> permissionsOf(Predicate<String> isMemberOf) {
        var granted =
                groups().stream()
                        .filter(entry -> isMemberOf.test(entry.group()))
                        .map(GroupRole::permissions)
                        .toList();
        return granted.stream()
                .map(Permissions::role)
                .max(Comparator.naturalOrder())
                .map(role -> {
                    var highest =
                            granted.stream()
                                    .filter(permissions -> permissions.role() == role)
                                    .toList();
                    List<String> vms =
                            highest.stream().anyMatch(Permissions::isForAllVms)
                                    ? List.of()
                                    : highest.stream()
                                            .flatMap(permissions -> permissions.vms().stream())
                                            .distinct()
                                            .toList();
                    return new Permissions(role, vms, grantFilesOf(vms, granted));
                });
    }

    /** One group's access to files must not spread to the VMs of another group. */
    private static boolean grantFilesOf(List<String> vms, List<Permissions> granted) {
        var withFiles = granted.stream().filter(Permissions::files).toList();
        return withFiles.stream().anyMatch(Permissions::isForAllVms)
                || (!vms.isEmpty()
                        && withFiles.stream()
                                .flatMap(permissions -> permissions.vms().stream())
                                .toList()
                                .containsAll(vms));
    }
}
