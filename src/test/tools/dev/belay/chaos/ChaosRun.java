package dev.belay.chaos;

import dev.belay.chaos.RecordingClient.Workload;
import dev.belay.chaos.TargetCluster.Guest;
import dev.belay.judge.HistoryChecker;
import dev.belay.judge.HistoryChecker.Verdict;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions.ProgressListener;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * One chaos run. It starts clients for a cluster's VMs, injects a seeded sequence of faults,
 * records everything in a history file, and then checks that history against Belay's guarantees.
 */
final class ChaosRun {
    static final String HISTORY_FILE = "history";
    private static final Duration PROTECTION_TIMEOUT = Duration.ofSeconds(120);

    /**
     * The read timeout at level RESTART. Waiting longer would be useless, because a rebooted guest
     * never replies on its old connections.
     */
    private static final Duration RESTART_LEVEL_READ_TIMEOUT = Duration.ofSeconds(10);

    /** Longer than any lockstep failover, because connections survive such a failover. */
    private static final Duration DEFAULT_READ_TIMEOUT = Duration.ofSeconds(60);

    /**
     * The parameters of a run.
     *
     * @param duration how long faults are injected; the final checks take a few more minutes
     * @param directory where the history is written, along with all logs if the run fails
     * @param onlyFaults the labels of the faults to inject, or empty for all supported faults
     */
    record Plan(long seed, Duration duration, Path directory, List<String> onlyFaults) {
        Plan(long seed, Duration duration, Path directory) {
            this(seed, duration, directory, List.of());
        }

        /**
         * Returns the supported faults that this plan includes.
         *
         * @throws LabException if the plan lists an unsupported fault
         */
        List<FaultKind> selectFaults(Collection<FaultKind> supported) {
            var labels = supported.stream().map(FaultKind::label).toList();
            onlyFaults.stream()
                    .filter(label -> !labels.contains(label))
                    .findFirst()
                    .ifPresent(label -> {
                        throw new LabException(
                                "fault %s is unknown or unavailable. Available faults: %s"
                                        .formatted(label, String.join(", ", labels)));
                    });
            return supported.stream()
                    .filter(kind -> onlyFaults.isEmpty() || onlyFaults.contains(kind.label()))
                    .toList();
        }
    }

    record Result(Verdict verdict, long faultCount) {
        boolean passed() {
            return verdict.isPassing();
        }
    }

    /** Starts a cluster, or connects to an existing one. */
    interface ClusterFactory {
        TargetCluster open() throws IOException;
    }

    private final Plan plan;
    private final ClusterFactory clusterFactory;
    private final ProgressListener progress;
    private final StoppableWaiter waiter = new StoppableWaiter();

    ChaosRun(Plan plan, ClusterFactory clusterFactory, ProgressListener progress) {
        this.plan = plan;
        this.clusterFactory = clusterFactory;
        this.progress = progress;
    }

    /**
     * Returns the history file of an earlier run.
     *
     * @throws LabException if the directory has none
     */
    static Path historyFile(Path directory) {
        var historyFile = directory.resolve(HISTORY_FILE);
        if (!Files.isRegularFile(historyFile)) {
            throw new LabException(
                    "%s contains no history. Specify the --out directory of an earlier run"
                            .formatted(directory));
        }
        return historyFile;
    }

    /** Stops the run early. Active faults are undone, and the history so far is checked. */
    void stop() {
        waiter.stop();
    }

    Result run() throws IOException {
        Files.createDirectories(plan.directory());
        var historyFile = plan.directory().resolve(HISTORY_FILE);
        try (var recorder = new HistoryRecorder(historyFile);
                var _ = new HostStallMonitor(recorder, plan.directory());
                var cluster = clusterFactory.open()) {
            recorder.record("chaos", "seed", "number", plan.seed(), "wall", Instant.now());
            var result = new Execution(cluster, recorder).run(historyFile);
            if (!result.passed()) {
                cluster.saveLogs(plan.directory());
                FailureTimeline.write(plan.directory(), result.verdict());
            }
            return result;
        }
    }

    private final class Execution {
        private final TargetCluster cluster;
        private final HistoryRecorder recorder;
        private final String runId = Long.toString(Instant.now().getEpochSecond(), 36);
        private final List<RecordingClient> clients = new ArrayList<>();
        private final List<ArpProber> probers = new ArrayList<>();

        Execution(TargetCluster cluster, HistoryRecorder recorder) {
            this.cluster = cluster;
            this.recorder = recorder;
        }

        Result run(Path historyFile) throws IOException {
            if (cluster.hasRealUsers()) {
                cluster.guests().forEach(Execution::requireTestGuest);
            }
            var vmNames = cluster.guests().stream().map(Guest::name).toList();
            long faultCount = 0;
            var alerts = cluster.alertFile().map(file -> new AlertRecorder(file, recorder));
            try (var statusPoller = new VmStatusPoller(recorder, cluster, vmNames)) {
                progress.report("waiting until all VMs are protected");
                if (!waiter.await(
                        PROTECTION_TIMEOUT,
                        () -> statusPoller.haveAllVmsBeenProtectedFor(Duration.ofSeconds(2)))) {
                    throw new LabException(
                            "cannot start until all of these VMs are protected: %s. Run belay vm list for details"
                                    .formatted(String.join(", ", vmNames)));
                }
                for (var guest : cluster.guests()) {
                    DiskReader.recordInitialLineCount(recorder, guest);
                    startClients(guest);
                    ArpProber.start(recorder, guest).ifPresent(probers::add);
                }
                var roundRunner =
                        new RoundRunner(cluster, vmNames, statusPoller, recorder, waiter, progress);
                var schedule =
                        new FaultSchedule(
                                plan.seed(),
                                vmNames,
                                plan.selectFaults(cluster.supportedFaults()),
                                cluster::appliesTo);
                var deadlineNanos = System.nanoTime() + plan.duration().toNanos();
                while (System.nanoTime() < deadlineNanos && !waiter.isStopped()) {
                    if (!roundRunner.run(schedule.next()) && !waiter.isStopped()) {
                        progress.report("protection was not restored for all VMs");
                        if (cluster.hasRealUsers()) {
                            break;
                        }
                    }
                }
                roundRunner.awaitStableProtection();
                faultCount = roundRunner.injectedFaultCount();
                clients.forEach(RecordingClient::close);
                alerts.ifPresent(recorded -> {
                    recorded.awaitResolutions(cluster, waiter);
                    recorded.close();
                });
                if (!waiter.isStopped()) {
                    readDisks(statusPoller);
                }
            } finally {
                alerts.ifPresent(AlertRecorder::close);
                clients.forEach(RecordingClient::close);
                probers.forEach(ArpProber::close);
            }
            recorder.close();
            return new Result(HistoryChecker.check(historyFile), faultCount);
        }

        /**
         * Rejects a VM that does not run the test guest, because a mistyped VM name could disrupt a
         * production VM.
         */
        private static void requireTestGuest(Guest guest) {
            if (!RecordingClient.isTestGuest(guest.address())) {
                throw new LabException(
                        "VM '%s' at %s does not respond like Belay's test guest and was not touched. See docs/developer/chaos.md to create a test VM"
                                .formatted(guest.name(), guest.address()));
            }
        }

        /**
         * Reads the guests' disks. A failure makes the result inconclusive, but the rest of the
         * history is still checked.
         */
        private void readDisks(VmStatusPoller statusPoller) {
            try {
                new DiskReader(cluster, statusPoller, recorder, waiter, progress).readAllCopies();
            } catch (LabException | InjectionFailedException e) {
                progress.report("cannot read the disks: " + e.getMessage());
            }
        }

        private void startClients(Guest guest) {
            var readTimeout =
                    isAtRestartLevel(guest) ? RESTART_LEVEL_READ_TIMEOUT : DEFAULT_READ_TIMEOUT;
            for (var workload : Workload.values()) {
                startClient(guest, workload, "outside", readTimeout);
            }
            // Run one client in each server's network namespace. Such a client can reach a VM on
            // its own server even during a partition.
            cluster.servers()
                    .forEach(server ->
                            startClient(guest, Workload.READ_BOOT_ID, server, readTimeout));
        }

        /**
         * Starts a client. Its {@code location} is a server's name, or "outside" for a client that
         * runs on none of the servers.
         */
        private void startClient(
                Guest guest, Workload workload, String location, Duration readTimeout) {
            // Each client writes its name to the guest's disk. The run ID in the name distinguishes
            // this run's writes from those of earlier runs.
            var name = "%s-%s-%s-%s".formatted(guest.name(), workload, location, runId);
            clients.add(
                    new RecordingClient(
                            recorder,
                            name,
                            guest,
                            location,
                            workload,
                            readTimeout,
                            // Reenter the namespace for every connection, because a power cut
                            // replaces the server's namespace.
                            () ->
                                    location.equals("outside")
                                            || cluster.tryEnterNetworkOf(location)));
        }

        private boolean isAtRestartLevel(Guest guest) {
            return cluster.get("/api/v1/vms/" + guest.name())
                    .filter(vm -> vm.path("level").asString().equals("RESTART"))
                    .isPresent();
        }
    }
}
