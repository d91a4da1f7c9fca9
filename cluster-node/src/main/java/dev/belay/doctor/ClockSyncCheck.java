package dev.belay.doctor;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;

/** Whether somebody sets this machine's clock. */
final class ClockSyncCheck implements Check {
    private static final String SUBJECT = "clock";
    private static final Duration COMMAND_TIMEOUT = Duration.ofSeconds(3);
    private static final String REMEDY =
            "Enable NTP: run timedatectl set-ntp true, or install chrony.";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return List.of(
                evaluate(
                        outputOf("timedatectl", "show", "--property=NTPSynchronized", "--value"),
                        outputOf("chronyc", "-n", "tracking")));
    }

    /** What a command prints; empty when it fails. */
    private static String outputOf(String... command) {
        var result = Tool.run(COMMAND_TIMEOUT, List.of(command));
        return result.isSuccess() ? result.output().strip() : "";
    }

    /**
     * @param timedatectlOutput yes or no
     * @param chronyOutput its report; a line of it is {@code Leap status : Normal}
     */
    static Finding evaluate(String timedatectlOutput, String chronyOutput) {
        if (timedatectlOutput.equals("yes")
                || chronyOutput.matches("(?s).*Leap status\\s*: (Normal|Insert|Delete).*")) {
            return Finding.good(SUBJECT, "Synchronized with NTP.");
        }
        return timedatectlOutput.equals("no") || chronyOutput.contains("Not synchronised")
                ? Finding.poor(
                        SUBJECT,
                        "Not synchronized, so timestamps in reports may be inconsistent. VMs are not at risk.",
                        REMEDY)
                : Finding.unknown(
                        SUBJECT,
                        "Neither timedatectl nor chronyc reports whether the clock is synchronized.",
                        REMEDY);
    }
}
