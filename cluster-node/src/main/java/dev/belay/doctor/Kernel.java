package dev.belay.doctor;

import java.util.List;
import java.util.regex.Pattern;

/** Whether Linux is new enough. */
final class Kernel implements Check {
    private static final String ABOUT = "kernel";
    private static final Pattern VERSION = Pattern.compile("^(\\d{1,4})\\.(\\d{1,4})");

    /**
     * QEMU's usual processors need this version with KVM; the gate in front of guests needs only
     * 4.2.
     */
    private static final int NEEDED = 4_05;

    /** From this version on a second copy's memory can be put into huge pages beforehand. */
    private static final int WISHED = 6_01;

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return List.of(judge(System.getProperty("os.version")));
    }

    static Finding judge(String release) {
        var version = VERSION.matcher(release);
        if (!version.find()) {
            return Finding.unknown(
                    ABOUT,
                    "Unrecognized kernel version '%s'.".formatted(release),
                    "Use Linux 6.1 or newer.");
        }
        int number =
                Integer.parseInt(version.group(1)) * 100
                        + Math.min(99, Integer.parseInt(version.group(2)));
        if (number < NEEDED) {
            return Finding.bad(
                    ABOUT,
                    "Linux %s is too old. VMs require at least 4.5.".formatted(release),
                    "Upgrade to Linux 6.1 or newer.");
        }
        return number < WISHED
                ? Finding.poor(
                        ABOUT,
                        "On Linux %s, clients wait longer when the secondary of a lockstep VM takes over."
                                .formatted(release),
                        "Upgrade to Linux 6.1 or newer when possible.")
                : Finding.good(ABOUT, "Linux %s is supported.".formatted(release));
    }
}
