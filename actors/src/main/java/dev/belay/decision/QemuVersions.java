package dev.belay.decision;

import java.util.Arrays;
import java.util.regex.Pattern;

/** Compares QEMU versions such as {@code 11.1.3}. */
public final class QemuVersions {
    private static final Pattern VERSION = Pattern.compile("\\d{1,9}\\.\\d{1,9}\\.\\d{1,9}");

    private QemuVersions() {}

    /**
     * Returns whether {@code version} is newer than {@code other}, or false if either is malformed.
     */
    public static boolean isNewer(String version, String other) {
        return VERSION.matcher(version).matches()
                && VERSION.matcher(other).matches()
                && Arrays.compare(numbers(version), numbers(other)) > 0;
    }

    public static boolean isSameMinorVersion(String version, String other) {
        return majorAndMinor(version).equals(majorAndMinor(other));
    }

    /**
     * Returns whether a guest can migrate between these QEMU versions. The target must not be
     * older.
     *
     * <p>The CPU models "host" and "max" also require the same major and minor version, because
     * their features vary between releases. For all other models, the VM's machine type determines
     * the features.
     */
    public static boolean canMigrate(String from, String to, String cpu) {
        return from.equals(to)
                || (isNewer(to, from)
                        && (isSameMinorVersion(from, to) || !cpu.matches("(host|max)(,.*)?")));
    }

    private static String majorAndMinor(String version) {
        return version.replaceFirst("\\.\\d+$", "");
    }

    private static int[] numbers(String version) {
        return Arrays.stream(version.split("\\.", -1)).mapToInt(Integer::parseInt).toArray();
    }
}
