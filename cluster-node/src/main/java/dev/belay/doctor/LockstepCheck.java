package dev.belay.doctor;

import dev.belay.qemu.QemuInstallation;
import dev.belay.replica.HypervisorException;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import tools.jackson.databind.JsonNode;

/**
 * Reports whether this server has passed the lockstep self-test. This check only reads the result
 * and never runs the self-test.
 *
 * @param localNodeStatus supplies the local node's status from the API, if the node is running
 */
record LockstepCheck(
        QemuInstallation qemuInstallation, Supplier<Optional<JsonNode>> localNodeStatus)
        implements Check {
    private static final String SUBJECT = "lockstep";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return List.of(
                localNodeStatus
                        .get()
                        .map(LockstepCheck::evaluateNodeStatus)
                        .orElseGet(() -> evaluate(hasPassedSelfTest())));
    }

    private boolean hasPassedSelfTest() {
        try {
            return qemuInstallation.isLockstepVerified();
        } catch (HypervisorException _) {
            // QEMU is missing, which another check reports.
            return false;
        }
    }

    static Finding evaluate(boolean hasPassedSelfTest) {
        return hasPassedSelfTest
                ? Finding.good(SUBJECT, "This server can run VMs in lockstep.")
                : Finding.unknown(
                        SUBJECT,
                        "The lockstep self-test has not run yet with this QEMU and these settings.",
                        "Start the node and try again. The self-test runs within a minute.");
    }

    static Finding evaluateNodeStatus(JsonNode status) {
        var selfTestResult = status.path("lockstep");
        if (!selfTestResult.isBoolean()) {
            return Finding.unknown(
                    SUBJECT,
                    "The node has not reported its lockstep self-test result yet.",
                    "Try again shortly.");
        }
        return selfTestResult.asBoolean(false)
                ? Finding.good(SUBJECT, "This server can run VMs in lockstep.")
                : Finding.degraded(
                        SUBJECT,
                        "This server cannot run VMs in lockstep. The node reports: "
                                + status.path("explanation").asString(""),
                        "Fix the reported problem. The self-test is retried every five minutes.");
    }
}
