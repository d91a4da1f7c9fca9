package dev.belay.bench;

import dev.belay.lab.LabException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/**
 * Measures recovery after a VM's QEMU process crashes, and after the node process on the VM's
 * server crashes.
 */
final class ProcessCrashBenchmark {
    /**
     * Longer than a lease, so a VM that is running after this time proves that the restarted node
     * has renewed the lease.
     */
    private static final Duration OBSERVATION_TIME = Duration.ofMillis(4500);

    private ProcessCrashBenchmark() {}

    static List<Metric> measureQemuCrash(Benchmark.Plan plan) {
        var restartMillis = new ArrayList<Double>();
        try (var testbed = RestartTestbed.start(RestartTestbed.options(), plan.progress())) {
            for (int run = 1; run <= plan.runs(); run++) {
                // Each run uses a new VM, because repeated crashes trigger a restart backoff.
                testbed.createVm();
                testbed.awaitStable();
                var oldQemu = testbed.qemu();
                var killedAt = Instant.now();
                ProcessHandle.of(oldQemu.pid()).orElseThrow().destroyForcibly();
                restartMillis.add(testbed.millisUntilReplaced(oldQemu, killedAt));
                // Wait before looking up the new process. The lookup could miss it while the
                // launcher script replaces itself with QEMU.
                testbed.awaitStable();
                var newServer = testbed.qemu().node();
                if (!newServer.equals(oldQemu.node())) {
                    throw new LabException(
                            "QEMU was killed on %s but restarted on a different server, %s"
                                    .formatted(oldQemu.node(), newServer));
                }
                plan.progress()
                        .report(
                                "QEMU killed on %s, restarted after %.0f ms"
                                        .formatted(newServer, restartMillis.getLast()));
                testbed.deleteVm();
            }
        }
        return List.of(Metric.of("QEMU killed -> started again", "ms", restartMillis, 150));
    }

    /**
     * Measures recovery from a crash of the node process, and counts how often the VM is disturbed.
     * The VM counts as disturbed if its QEMU process or its epoch changes.
     */
    static List<Metric> measureNodeCrash(Benchmark.Plan plan) {
        var disturbedCount = 0;
        var readyMillis = new ArrayList<Double>();
        var runs = 2 * plan.runs();
        try (var testbed = RestartTestbed.start(RestartTestbed.options(), plan.progress())) {
            testbed.createVm();
            for (int run = 1; run <= runs; run++) {
                testbed.awaitStable();
                var qemu = testbed.qemu();
                var epoch = testbed.epoch();
                var killedAtNanos = System.nanoTime();
                testbed.lab().crashNodeProcess(qemu.node());
                testbed.lab().awaitReady(qemu.node(), Duration.ofSeconds(60));
                readyMillis.add((System.nanoTime() - killedAtNanos) / 1e6);
                var remaining = OBSERVATION_TIME.minusNanos(System.nanoTime() - killedAtNanos);
                RestartTestbed.sleep(remaining.isNegative() ? Duration.ZERO : remaining);
                var isUndisturbed =
                        testbed.lab().qemuProcesses(RestartTestbed.VM_NAME).equals(List.of(qemu))
                                && testbed.epoch() == epoch;
                disturbedCount += isUndisturbed ? 0 : 1;
                plan.progress()
                        .report(
                                "node process on %s killed: ready after %.0f ms, VM %s"
                                        .formatted(
                                                qemu.node(),
                                                readyMillis.getLast(),
                                                isUndisturbed ? "undisturbed" : "DISTURBED"));
            }
        }
        return List.of(
                Metric.of("node process killed -> ready again", "ms", readyMillis),
                Metric.of(
                        "... VMs disturbed in %d crashes".formatted(runs),
                        "VMs",
                        List.of((double) disturbedCount),
                        0));
    }
}
