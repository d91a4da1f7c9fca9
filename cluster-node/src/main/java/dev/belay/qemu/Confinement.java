package dev.belay.qemu;

import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.function.IntSupplier;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Decides whether the processes that start on this server are confined. Thread-safe. */
public final class Confinement {
    private static final Logger log = LoggerFactory.getLogger(Confinement.class);

    /** Older nodes write no grants, so after a rollback a confined VM could not get a mirror. */
    public static final int SINCE = 3;

    private static final Pattern OVERLOAD =
            Pattern.compile(
                    "(?m)^belay-leash: .*(temporarily unavailable|allocate memory|open files)");

    private final QemuSettings settings;
    private final IntSupplier clusterVersion;
    private volatile boolean works;

    Confinement(QemuSettings settings, IntSupplier clusterVersion) {
        this.settings = settings;
        this.clusterVersion = clusterVersion;
    }

    /** Blocks briefly, until confinement has worked once. */
    boolean applies() {
        if (!settings.confinement().enabled() || clusterVersion.getAsInt() < SINCE) {
            return false;
        }
        if (!works) {
            obstacle(settings)
                    .ifPresentOrElse(
                            why ->
                                    log.warn(
                                            "VMs on this server run unconfined, as root: {}. See belay doctor",
                                            why),
                            () -> works = true);
        }
        return works;
    }

    /** Runs both programs confined, and returns why that fails. Blocks. */
    public static Optional<String> obstacle(QemuSettings settings) {
        for (var program : List.of(settings.system(), settings.storageDaemon())) {
            var result =
                    Tool.run(
                            settings.patience(),
                            List.of(
                                    settings.leash().toString(),
                                    "--confine",
                                    "/dev/null",
                                    "--",
                                    program.toString(),
                                    "--version"));
            if (result.status() < 0 || OVERLOAD.matcher(result.output()).find()) {
                // An overloaded server is no reason to run a VM as root.
                throw new HypervisorException(
                        "Cannot test confinement: " + result.complaint(), true);
            }
            if (!result.ok()) {
                return Optional.of(result.complaint().replace("belay-leash: ", ""));
            }
        }
        return Optional.empty();
    }
}
