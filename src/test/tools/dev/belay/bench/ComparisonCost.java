package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.os.TimeMark;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import tools.jackson.databind.JsonNode;

/**
 * A guest's disk speed in one workload, without and during a scheduled comparison of its disk
 * copies. The two alternate, so that other activity on the machine affects both about equally.
 *
 * @param ratios the speed during a comparison relative to that without, for each round
 */
record ComparisonCost(
        String workload,
        double normalMibPerSecond,
        double comparingMibPerSecond,
        double ratio,
        List<Double> ratios) {
    private static final int DISK_GIB = 2;

    /** One cycle of the throttle. A shorter sample would mostly see its rest. */
    private static final Duration SAMPLE_TIME = Duration.ofSeconds(8);

    private static final int MAX_SAMPLE_ATTEMPTS = 4;

    private static final List<Load> LOADS =
            List.of(
                    new Load("4K read", "if=/dev/vdb of=/dev/null iflag=direct bs=4k count=512", 2),
                    new Load(
                            "4K write", "if=/tmp/data of=/dev/vdb oflag=direct bs=4k count=256", 1),
                    new Load("1M read", "if=/dev/vdb of=/dev/null iflag=direct bs=1M count=64", 64),
                    new Load(
                            "1M write",
                            "if=/tmp/data of=/dev/vdb oflag=direct bs=1M count=16",
                            16));

    /** One call of {@code dd} in the guest, which transfers {@code mib} MiB. */
    private record Load(String name, String operands, int mib) {}

    static List<ComparisonCost> measure(int roundCount, LabOptions.ProgressListener progress)
            throws IOException {
        progress.report("starting a lab and a VM with %d GiB of data".formatted(DISK_GIB));
        try (var testbed =
                LockstepTestbed.startWithCustomVm(lab ->
                        lab.createVm(
                                        RestartTestbed.VM_NAME,
                                        address -> ResyncTime.spec(address, DISK_GIB))
                                .address())) {
            ResyncTime.awaitProtected(testbed);
            if (!testbed.vmJson().has("diskCopies")) {
                progress.report("skipped, because this release has no scheduled comparisons");
                return List.of();
            }
            testbed.lab().awaitGuest(testbed.guestAddress(), LockstepTestbed.TIMEOUT);
            // The copies differ while they are being filled.
            setCompareInterval(testbed, "0");
            ResyncTime.fillBothDiskCopies(testbed, DISK_GIB);
            try (var shell = new GuestShell(testbed.guestAddress())) {
                // Zeros could be stored as holes. Reading the disk is faster than /dev/urandom.
                shell.run("dd if=/dev/vdb of=/tmp/data iflag=direct bs=1M count=16");
                for (var load : LOADS) {
                    // The first call pays for translating the guest's code, and for cold regions.
                    shell.run("dd " + load.operands());
                }
                var normal = new ArrayList<List<Double>>();
                var comparing = new ArrayList<List<Double>>();
                for (int round = 1; round <= roundCount; round++) {
                    progress.report("round %d: without a comparison".formatted(round));
                    normal.add(measurePhase(testbed, shell, false));
                    progress.report("round %d: during a comparison".formatted(round));
                    comparing.add(measurePhase(testbed, shell, true));
                }
                return IntStream.range(0, LOADS.size())
                        .mapToObj(i ->
                                summarize(LOADS.get(i), column(normal, i), column(comparing, i)))
                        .toList();
            }
        }
    }

    private static List<Double> column(List<List<Double>> rounds, int index) {
        return rounds.stream().map(round -> round.get(index)).toList();
    }

    private static ComparisonCost summarize(
            Load load, List<Double> normal, List<Double> comparing) {
        var ratios =
                IntStream.range(0, normal.size())
                        .mapToObj(i -> comparing.get(i) / normal.get(i))
                        .toList();
        return new ComparisonCost(
                load.name(), mean(normal), mean(comparing), mean(comparing) / mean(normal), ratios);
    }

    /** A median would drop the samples in which the comparison read most. */
    private static double mean(List<Double> speeds) {
        return speeds.stream().mapToDouble(Double::doubleValue).average().orElseThrow();
    }

    /** Returns the speed of each load. Both kinds of phase begin with a fresh node process. */
    private static List<Double> measurePhase(
            LockstepTestbed testbed, GuestShell shell, boolean isComparing) throws IOException {
        setCompareInterval(testbed, isComparing ? "1s" : "0");
        // Discard one sample, because the node's startup still competes with the guest.
        var _ = measureLoad(testbed, shell, LOADS.getFirst(), isComparing);
        var speeds = new ArrayList<Double>();
        for (var load : LOADS) {
            speeds.add(measureLoad(testbed, shell, load, isComparing));
        }
        return speeds;
    }

    /** The setting is read at startup, and the guest keeps running while its node restarts. */
    private static void setCompareInterval(LockstepTestbed testbed, String interval)
            throws IOException {
        var lab = testbed.lab();
        var server = testbed.primaryServer();
        Files.writeString(
                lab.configFile(server),
                "\nbelay.mirror.compare-interval = " + interval + "\n",
                StandardOpenOption.APPEND);
        lab.crashNodeProcess(server);
        lab.awaitReady(LockstepTestbed.TIMEOUT);
    }

    /** Repeats a sample if a comparison began or ended during it. */
    private static double measureLoad(
            LockstepTestbed testbed, GuestShell shell, Load load, boolean isComparing)
            throws IOException {
        for (int attempt = 0; attempt < MAX_SAMPLE_ATTEMPTS; attempt++) {
            LockstepTestbed.await(
                    isComparing
                            ? "a scheduled comparison to run"
                            : "the scheduled comparison to end",
                    () -> isInPhase(testbed.vmJson(), isComparing));
            var before = testbed.vmJson();
            double speed = mibPerSecond(shell, load);
            var after = testbed.vmJson();
            if (isInPhase(before, isComparing)
                    && isInPhase(after, isComparing)
                    && before.at("/diskCopies/comparedAt")
                            .equals(after.at("/diskCopies/comparedAt"))) {
                return speed;
            }
        }
        throw new LabException(
                "a comparison began or ended during each of %d samples of %s, so %d GiB are too little data"
                        .formatted(MAX_SAMPLE_ATTEMPTS, load.name(), DISK_GIB));
    }

    private static boolean isInPhase(JsonNode vm, boolean isComparing) {
        var comparing = vm.at("/diskCopies/comparing");
        return vm.path("current").asBoolean()
                && vm.path("protection").asString().equals("PROTECTED")
                && comparing.isBoolean()
                && comparing.asBoolean() == isComparing;
    }

    private static double mibPerSecond(GuestShell shell, Load load) throws IOException {
        var start = TimeMark.now();
        long mib = 0;
        while (!start.isOlderThan(SAMPLE_TIME)) {
            shell.run("dd " + load.operands());
            mib += load.mib();
        }
        return mib * 1e9 / start.elapsed().toNanos();
    }

    static String formatTable(List<ComparisonCost> costs) {
        return ColumnFormatter.formatTable(
                1,
                List.of(
                        "GUEST WORKLOAD",
                        "NORMAL, MIB/S",
                        "DURING A COMPARISON, MIB/S",
                        "RATIO",
                        "BY ROUND"),
                costs.stream()
                        .map(cost ->
                                List.of(
                                        cost.workload,
                                        ColumnFormatter.formatNumber(cost.normalMibPerSecond),
                                        ColumnFormatter.formatNumber(cost.comparingMibPerSecond),
                                        ColumnFormatter.formatNumber(cost.ratio),
                                        String.join(
                                                " ",
                                                cost.ratios.stream()
                                                        .map(ColumnFormatter::formatNumber)
                                                        .toList())))
                        .toList());
    }
}
