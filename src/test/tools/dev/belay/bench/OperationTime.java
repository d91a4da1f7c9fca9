package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import java.io.IOException;
import java.util.List;
import java.util.function.IntToDoubleFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * How long a command takes on an idle VM whose disk is full of data. Repeated commands give their
 * median.
 */
record OperationTime(String operation, int gib, double seconds) {
    private static final int RUNS = 3;

    static List<OperationTime> measure(LockstepTestbed testbed, int gib) {
        var lab = testbed.lab();
        var restart = median("start to protected", gib, _ -> timeStartToProtected(testbed));
        var _ = lab.sharedDirectory().toFile().mkdirs();
        var target = lab.sharedDirectory().toString();
        return List.of(
                restart,
                new OperationTime("full backup", gib, time(lab, "backup", "--to", target)),
                median("incremental backup", gib, _ -> time(lab, "backup", "--to", target)),
                new OperationTime("first snapshot", gib, time(lab, "snapshot", "first", "--wait")),
                median(
                        "later snapshot",
                        gib,
                        run -> time(lab, "snapshot", "later" + run, "--wait")));
    }

    private static double timeStartToProtected(LockstepTestbed testbed) {
        var lab = testbed.lab();
        lab.awaitGuest(testbed.guestAddress(), LockstepTestbed.TIMEOUT);
        time(lab, "stop", "--wait");
        return ImportBench.measureSeconds(() -> {
            RestoreBench.runBelay(lab, "vm", "start", RestartTestbed.VM_NAME, "--wait");
            ResyncTime.awaitProtected(testbed);
        });
    }

    /** Measures only the start, on disks that are filled by cloning, which takes no time. */
    static OperationTime measureStart(int gib, int runCount) throws IOException {
        try (var testbed =
                LockstepTestbed.startWithCustomVm(lab -> {
                    XfsDisks.mount(lab);
                    return lab.createVm(
                                    RestartTestbed.VM_NAME,
                                    address -> ResyncTime.spec(address, gib))
                            .address();
                })) {
            var lab = testbed.lab();
            ResyncTime.awaitProtected(testbed);
            for (var server : lab.servers()) {
                XfsDisks.fillByCloning(lab.diskCopy(server, RestartTestbed.VM_NAME).file());
            }
            var seconds =
                    Stream.generate(() -> timeStartToProtected(testbed)).limit(runCount).toList();
            return new OperationTime("start to protected on XFS", gib, Metric.median(seconds));
        }
    }

    /** Uses one server, so that no resync competes with the next measurement. */
    static List<OperationTime> measureOnXfs(int gib) throws IOException {
        try (var lab = Lab.up(LabOptions.of("xfsbench", 2, 1).boundToThisProcess())) {
            XfsDisks.mount(lab);
            RestoreBench.runBelay(lab, "server", "maintenance", lab.servers().getLast());
            var vm = lab.createVm(RestartTestbed.VM_NAME, address -> ResyncTime.spec(address, gib));
            lab.awaitGuest(vm.address(), LockstepTestbed.TIMEOUT);
            ResyncTime.fillDiskCopy(lab.disksDirectory(lab.servers().getFirst()), gib);
            return List.of(
                    median(
                            "snapshot on XFS",
                            gib,
                            run -> time(lab, "snapshot", "s" + run, "--wait")),
                    median(
                            "revert on XFS",
                            gib,
                            run -> time(lab, "revert", "s" + run, "--yes", "--wait")));
        }
    }

    private static OperationTime median(String operation, int gib, IntToDoubleFunction run) {
        return new OperationTime(
                operation,
                gib,
                IntStream.range(0, RUNS).mapToDouble(run).sorted().toArray()[RUNS / 2]);
    }

    private static double time(Lab lab, String command, String... options) {
        var arguments =
                Stream.concat(Stream.of("vm", command, RestartTestbed.VM_NAME), Stream.of(options))
                        .toArray(String[]::new);
        return ImportBench.measureSeconds(() -> RestoreBench.runBelay(lab, arguments));
    }

    static String formatTable(List<OperationTime> times) {
        return ColumnFormatter.formatTable(
                1,
                List.of("OPERATION", "DATA, GIB", "SECONDS"),
                times.stream()
                        .map(time ->
                                List.of(
                                        time.operation,
                                        Integer.toString(time.gib),
                                        ColumnFormatter.formatNumber(time.seconds)))
                        .toList());
    }
}
