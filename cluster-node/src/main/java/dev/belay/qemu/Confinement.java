package dev.belay.qemu;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides whether new QEMU and storage daemon processes on this server are confined, that is, run
 * with reduced privileges instead of as root. Their parent, the watchdog process, applies the
 * confinement. Thread-safe.
 */
public final class Confinement {
    private static final Logger log = LoggerFactory.getLogger(Confinement.class);

    /** Matches transient errors of {@code belay-leash}, the watchdog. */
    private static final Pattern TRANSIENT_ERROR =
            Pattern.compile(
                    "(?m)^belay-leash: .*(temporarily unavailable|allocate memory|open files)");

    private final QemuSettings settings;
    private volatile boolean hasPassedTest;

    Confinement(QemuSettings settings) {
        this.settings = settings;
    }

    /**
     * Returns whether to confine a new process. Until confinement has worked once, each call blocks
     * briefly to test it.
     */
    boolean shouldConfine() {
        if (!settings.confinement().enabled()) {
            return false;
        }
        if (!hasPassedTest) {
            findProblem(settings)
                    .ifPresentOrElse(
                            reason ->
                                    log.warn(
                                            "VMs on this server run unconfined, as root: {}. See belay doctor",
                                            reason),
                            () -> hasPassedTest = true);
        }
        return hasPassedTest;
    }

    /**
     * Tests confinement on QEMU and the storage daemon, and returns the error if either fails to
     * run. This method blocks.
     */
    public static Optional<String> findProblem(QemuSettings settings) {
        for (var program : List.of(settings.qemuBinary(), settings.storageDaemon())) {
            var result =
                    Tool.run(
                            settings.timeout(),
                            List.of(
                                    settings.watchdog().toString(),
                                    "--confine",
                                    "/dev/null",
                                    "--",
                                    program.toString(),
                                    "--version"));
            if (result.status() < 0 || TRANSIENT_ERROR.matcher(result.output()).find()) {
                // The failure is transient, so throw instead of falling back to running the VM as
                // root.
                throw new HypervisorException(
                        "Cannot test confinement: " + result.errorMessage(), true);
            }
            if (!result.isSuccess()) {
                return Optional.of(result.errorMessage().replace("belay-leash: ", ""));
            }
        }
        return Optional.empty();
    }
}
