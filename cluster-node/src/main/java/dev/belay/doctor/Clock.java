package dev.belay.doctor;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;

/** Whether somebody sets this machine's clock. */
final class Clock implements Check {
    private static final String ABOUT = "clock";
    private static final Duration LIMIT = Duration.ofSeconds(3);
    private static final String REMEDY =
            "Enable NTP: run timedatectl set-ntp true, or install chrony.";

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return List.of(
                judge(
                        said("timedatectl", "show", "--property=NTPSynchronized", "--value"),
                        said("chronyc", "-n", "tracking")));
    }

    /** What a command prints; empty when it fails. */
    private static String said(String... command) {
        var result = Tool.run(LIMIT, List.of(command));
        return result.ok() ? result.output().strip() : "";
    }

    /**
     * @param systemd yes or no
     * @param chrony its report; a line of it is {@code Leap status : Normal}
     */
    static Finding judge(String systemd, String chrony) {
        if (systemd.equals("yes")
                || chrony.matches("(?s).*Leap status\\s*: (Normal|Insert|Delete).*")) {
            return Finding.good(ABOUT, "Synchronized with NTP.");
        }
        return systemd.equals("no") || chrony.contains("Not synchronised")
                ? Finding.poor(
                        ABOUT,
                        "Not synchronized, so timestamps in reports may be inconsistent. VMs are not at risk.",
                        REMEDY)
                : Finding.unknown(
                        ABOUT,
                        "Neither timedatectl nor chronyc reports whether the clock is synchronized.",
                        REMEDY);
    }
}
