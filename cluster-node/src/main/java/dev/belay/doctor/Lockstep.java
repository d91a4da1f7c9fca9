package dev.belay.doctor;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.qemu.Installation;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;

/**
 * Whether VMs were seen to run in lockstep here. Nothing is tried out for it.
 *
 * @param running how the cluster sees the node that runs here
 */
record Lockstep(Installation installation, Supplier<Optional<JsonNode>> running) implements Check {
    private static final String ABOUT = "lockstep";

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return List.of(running.get().map(Lockstep::told).orElseGet(() -> judge(isProven())));
    }

    private boolean isProven() {
        try {
            return installation.isProven();
        } catch (HypervisorException _) {
            // There is no QEMU, which another check tells.
            return false;
        }
    }

    static Finding judge(boolean isProven) {
        return isProven
                ? Finding.good(ABOUT, "This server can run VMs in lockstep.")
                : Finding.unknown(
                        ABOUT,
                        "The lockstep self-test has not run yet with this QEMU and these settings.",
                        "Start the node and try again. The self-test runs within a minute.");
    }

    /**
     * @param node as the API shows it
     */
    static Finding told(JsonNode node) {
        var proved = node.path("lockstep");
        if (!proved.isBoolean()) {
            return Finding.unknown(
                    ABOUT,
                    "The node has not reported its lockstep self-test result yet.",
                    "Try again shortly.");
        }
        return proved.asBoolean()
                ? Finding.good(ABOUT, "This server can run VMs in lockstep.")
                : Finding.poor(
                        ABOUT,
                        "This server cannot run VMs in lockstep. The node reports: "
                                + node.path("explanation").asText(),
                        "Fix the reported problem. The self-test is retried every five minutes.");
    }
}
