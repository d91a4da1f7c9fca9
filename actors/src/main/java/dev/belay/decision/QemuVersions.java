package dev.belay.decision;

import java.util.Arrays;
import java.util.regex.Pattern;

/** Compares QEMU versions such as {@code 11.1.3}. */
public final class QemuVersions {
    private static final Pattern VERSION = Pattern.compile("\\d{1,9}\\.\\d{1,9}\\.\\d{1,9}");

    private QemuVersions() {}

    /** Returns false if either version is malformed. */
    public static boolean isNewer(String version, String other) {
        return VERSION.matcher(version).matches()
                && VERSION.matcher(other).matches()
                && Arrays.compare(numbers(version), numbers(other)) > 0;
    }

    /** Whether they differ at most in the patch level. */
    public static boolean isSameSeries(String version, String other) {
        return series(version).equals(series(other));
    }

    /**
     * Whether a guest can migrate between these QEMU versions. Its machine type pins the features
     * of a named CPU model, but "host" and "max" get whatever each release supports.
     */
    public static boolean canMigrate(String from, String to, String cpu) {
        return from.equals(to)
                || (isNewer(to, from)
                        && (isSameSeries(from, to) || !cpu.matches("(host|max)(,.*)?")));
    }

    private static String series(String version) {
        return version.replaceFirst("\\.\\d+$", "");
    }

    private static int[] numbers(String version) {
        return Arrays.stream(version.split("\\.", -1)).mapToInt(Integer::parseInt).toArray();
    }
}
