package dev.belay.decision.access;

import dev.belay.model.Since;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A role and the VMs that it applies to.
 *
 * @param vms globs for VM names, in which {@code *} matches any characters. If the list is empty,
 *     the role applies to all VMs and to cluster-wide operations.
 * @param files whether the files in these VMs' backups may be read, which an admin always may
 */
public record Permissions(Role role, List<String> vms, @Since(5) boolean files) {
    public static final Pattern GLOB_SYNTAX = Pattern.compile("[a-z*][a-z0-9*-]{0,39}");

    public static final int MAX_GLOBS = 20;

    public static final Permissions ALL = new Permissions(Role.ADMIN, List.of());

    public Permissions {
        vms = List.copyOf(vms);
    }

    public Permissions(Role role, List<String> vms) {
        this(role, vms, false);
    }

    public boolean mayReadFiles() {
        return files || role == Role.ADMIN;
    }

    public boolean isForAllVms() {
        return vms.isEmpty();
    }

    public boolean appliesTo(String vm) {
        return isForAllVms() || vms.stream().anyMatch(glob -> matches(glob, vm));
    }

    /**
     * Matches each literal part of the glob at its earliest position, which avoids backtracking.
     */
    private static boolean matches(String glob, String vm) {
        var parts = glob.split("\\*", -1);
        if (parts.length == 1) {
            return glob.equals(vm);
        }
        var suffix = parts[parts.length - 1];
        if (!vm.startsWith(parts[0])) {
            return false;
        }
        int offset = parts[0].length();
        for (int i = 1; i < parts.length - 1; i++) {
            int matchIndex = vm.indexOf(parts[i], offset);
            if (matchIndex < 0) {
                return false;
            }
            offset = matchIndex + parts[i].length();
        }
        return vm.length() - suffix.length() >= offset && vm.endsWith(suffix);
    }

    /** Returns a description for users, such as "operator of web*". */
    public String describe() {
        return role.label()
                + (isForAllVms() ? "" : " of " + String.join(", ", vms))
                + (files ? " with files" : "");
    }

    /** Returns why nobody can be given these permissions. */
    public Optional<String> problem() {
        return role == Role.ADMIN && !isForAllVms()
                ? Optional.of(
                        "The admin role cannot be limited to specific VMs, because admins can grant access. Use the operator role, or omit the VM list")
                : Optional.empty();
    }

    /** Returns why a user, as opposed to an API token, cannot be given these permissions. */
    public Optional<String> problemForUser() {
        return role == Role.METRICS
                ? Optional.of("The metrics role is only for API tokens")
                : problem();
    }
}
