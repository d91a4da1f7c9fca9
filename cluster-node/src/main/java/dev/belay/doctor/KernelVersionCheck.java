package dev.belay.doctor;

import java.util.List;
import java.util.regex.Pattern;

/** Checks that the Linux kernel is recent enough. Versions are encoded as major * 100 + minor. */
final class KernelVersionCheck implements Check {
    private static final String SUBJECT = "kernel";
    private static final Pattern VERSION = Pattern.compile("^(\\d{1,4})\\.(\\d{1,4})");

    /**
     * With KVM, QEMU's default CPU models need Linux 4.5. Belay's packet filter needs only Linux
     * 4.2.
     */
    private static final int MIN_VERSION = 4_05;

    /**
     * Linux 6.1 can move the memory of a lockstep secondary to huge pages in advance, which speeds
     * up a takeover.
     */
    private static final int RECOMMENDED_VERSION = 6_01;

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return List.of(evaluate(System.getProperty("os.version")));
    }

    static Finding evaluate(String release) {
        var matcher = VERSION.matcher(release);
        if (!matcher.find()) {
            return Finding.unknown(
                    SUBJECT,
                    "Unrecognized kernel version '%s'.".formatted(release),
                    "Use Linux 6.1 or newer.");
        }
        int version =
                Integer.parseInt(matcher.group(1)) * 100
                        + Math.min(99, Integer.parseInt(matcher.group(2)));
        if (version < MIN_VERSION) {
            return Finding.bad(
                    SUBJECT,
                    "Linux %s is too old. VMs require at least 4.5.".formatted(release),
                    "Upgrade to Linux 6.1 or newer.");
        }
        return version < RECOMMENDED_VERSION
                ? Finding.degraded(
                        SUBJECT,
                        "On Linux %s, clients wait longer when the secondary of a lockstep VM takes over."
                                .formatted(release),
                        "Upgrade to Linux 6.1 or newer when possible.")
                : Finding.good(SUBJECT, "Linux %s is supported.".formatted(release));
    }
}
