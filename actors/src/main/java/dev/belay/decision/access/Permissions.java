package dev.belay.decision.access;

import java.util.List;
import java.util.regex.Pattern;

/**
 * What somebody may ask for.
 *
 * @param vms names of the VMs for which the role holds, in which {@code *} stands for any letters;
 *     empty: it holds for all VMs, and for what concerns the whole cluster
 */
public record Permissions(Role role, List<String> vms) {
    /** For the names in {@link #vms}. */
    public static final Pattern GLOB_SYNTAX = Pattern.compile("[a-z*][a-z0-9*-]{0,39}");

    public static final int MAX_GLOBS = 20;

    /** Everything that a person may be allowed to do. */
    public static final Permissions ALL = new Permissions(Role.ADMIN, List.of());

    public Permissions {
        vms = List.copyOf(vms);
    }

    public boolean isForAllVms() {
        return vms.isEmpty();
    }

    public boolean appliesTo(String vm) {
        return isForAllVms() || vms.stream().anyMatch(glob -> matches(glob, vm));
    }

    /** Takes one part after the other, each as early as possible, so it never tries twice. */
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

    /** Says it to people, as in "operator of web*". */
    public String describe() {
        return role.label() + (isForAllVms() ? "" : " of " + String.join(", ", vms));
    }
}
