package dev.belay.doctor;

import dev.belay.os.Tool;
import java.time.Duration;
import java.util.List;

/** Checks that this machine's clock is synchronized with NTP. */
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

    /** Returns the command's output, or "" if the command fails. */
    private static String outputOf(String... command) {
        var result = Tool.run(COMMAND_TIMEOUT, List.of(command));
        return result.isSuccess() ? result.output().strip() : "";
    }

    /**
     * Evaluates the output of timedatectl and chronyc.
     *
     * @param timedatectlOutput "yes" (synchronized), "no", or empty if the command failed
     * @param chronyOutput the tracking report, with a line such as {@code Leap status : Normal}
     */
    static Finding evaluate(String timedatectlOutput, String chronyOutput) {
        if (timedatectlOutput.equals("yes")
                || chronyOutput.matches("(?s).*Leap status\\s*: (Normal|Insert|Delete).*")) {
            return Finding.good(SUBJECT, "Synchronized with NTP.");
        }
        return timedatectlOutput.equals("no") || chronyOutput.contains("Not synchronised")
                ? Finding.degraded(
                        SUBJECT,
                        "Not synchronized, so timestamps in reports may be inconsistent. VMs are not at risk.",
                        REMEDY)
                : Finding.unknown(
                        SUBJECT,
                        "Neither timedatectl nor chronyc reports whether the clock is synchronized.",
                        REMEDY);
    }
}
