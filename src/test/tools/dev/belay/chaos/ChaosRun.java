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
import java.util.Locale;

/** A run: clients of a cluster's VMs, faults by a seed, and the judge's verdict. */
final class ChaosRun {
    static final String HISTORY_FILE = "history";
    private static final Duration PROTECTION_TIMEOUT = Duration.ofSeconds(120);

    /** A guest that boots anew says nothing to whoever waits for the old one. */
    private static final Duration RESTART_READ_TIMEOUT = Duration.ofSeconds(10);

    /** Longer than any failover that keeps connections. */
    private static final Duration LOCKSTEP_READ_TIMEOUT = Duration.ofSeconds(60);

    /**
     * @param duration how long faults are made; the end takes some minutes more
     * @param directory gets the history and, if something is wrong, all logs
     * @param onlyFaults the words of the faults that are made; empty: all that the cluster can have
     */
    record Plan(long seed, Duration duration, Path directory, List<String> onlyFaults) {
        Plan(long seed, Duration duration, Path directory) {
            this(seed, duration, directory, List.of());
        }

        /**
         * Those kinds of a cluster's faults that are made.
         *
         * @throws LabException if a word is none of theirs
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

    /** Brings the cluster up, or finds it. */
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
     * The history of the earlier run in this folder.
     *
     * @throws LabException if there is none
     */
    static Path historyFile(Path directory) {
        var history = directory.resolve(HISTORY_FILE);
        if (!Files.isRegularFile(history)) {
            throw new LabException(
                    "%s contains no history. Specify the --out directory of an earlier run"
                            .formatted(directory));
        }
        return history;
    }

    /** Ends the run early: mends what is broken, and judges what has been seen until now. */
    void stop() {
        waiter.stop();
    }

    Result run() throws IOException {
        Files.createDirectories(plan.directory());
        var history = plan.directory().resolve(HISTORY_FILE);
        try (var recorder = new HistoryRecorder(history);
                var _ = new HostStallMonitor(recorder, plan.directory());
                var cluster = clusterFactory.open()) {
            recorder.record("chaos", "seed", "number", plan.seed(), "wall", Instant.now());
            var result = new Execution(cluster, recorder).run(history);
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

        Result run(Path history) throws IOException {
            if (cluster.hasRealUsers()) {
                cluster.guests().forEach(Execution::requireTestGuest);
            }
            var vmNames = cluster.guests().stream().map(Guest::name).toList();
            long faultCount = 0;
            try (var statusPoller = new VmStatusPoller(recorder, cluster, vmNames)) {
                progress.report("waiting until all VMs are protected");
                if (!waiter.await(PROTECTION_TIMEOUT, () -> statusPoller.allProtectedFor(Duration.ofSeconds(2)))) {
                    throw new LabException(
                            "cannot start until all of these VMs are protected: %s. Run belay vm list for details"
                                    .formatted(String.join(", ", vmNames)));
                }
                for (var guest : cluster.guests()) {
                    DiskReader.recordInitialLineCount(recorder, guest);
                    startClients(guest);
                    ArpProber.start(recorder, guest).ifPresent(probers::add);
                }
                var roundRunner = new RoundRunner(cluster, vmNames, statusPoller, recorder, waiter, progress);
                var schedule = new FaultSchedule(plan.seed(), vmNames.size(), plan.selectFaults(cluster.supportedFaults()));
                var deadline = System.nanoTime() + plan.duration().toNanos();
                while (System.nanoTime() < deadline && !waiter.isStopped()) {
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
                if (!waiter.isStopped()) {
                    readDisks(statusPoller);
                }
            } finally {
                clients.forEach(RecordingClient::close);
                probers.forEach(ArpProber::close);
            }
            recorder.close();
            return new Result(HistoryChecker.check(history), faultCount);
        }

        /**
         * Refuses a guest that is not the test guest: a name that was mistyped is somebody's VM.
         */
        private static void requireTestGuest(Guest guest) {
            if (!RecordingClient.isTestGuest(guest.address())) {
                throw new LabException(
                        "VM '%s' at %s does not respond like Belay's test guest and was not touched. See docs/developer/chaos.md to create a test VM"
                                .formatted(guest.name(), guest.address()));
            }
        }

        /**
         * Reads what is on the disks. If that fails, it is a doubt, and the rest is judged all the
         * same.
         */
        private void readDisks(VmStatusPoller statusPoller) {
            try {
                new DiskReader(cluster, statusPoller, recorder, waiter, progress).readAllCopies();
            } catch (LabException | InjectionFailedException e) {
                progress.report("cannot read the disks: " + e.getMessage());
            }
        }

        private void startClients(Guest guest) {
            var readTimeout = restartsOnFailover(guest) ? RESTART_READ_TIMEOUT : LOCKSTEP_READ_TIMEOUT;
            for (var workload : Workload.values()) {
                startClient(guest, workload, "outside", readTimeout);
            }
            // Clients in the servers' own networks see copies that are cut off from all others.
            cluster.servers().forEach(server -> startClient(guest, Workload.LOOKS, server, readTimeout));
        }

        private void startClient(Guest guest, Workload workload, String location, Duration readTimeout) {
            // The name is new in each run, as the disk also has the lines of earlier ones.
            var name =
                    "%s-%s-%s-%s"
                            .formatted(
                                    guest.name(),
                                    workload.name().toLowerCase(Locale.ROOT),
                                    location,
                                    runId);
            clients.add(
                    new RecordingClient(
                            recorder,
                            name,
                            guest,
                            location,
                            workload,
                            readTimeout,
                            // This is done each time, as a server comes back from a power cut with
                            // a new namespace.
                            () -> location.equals("outside") || cluster.enterNetworkOf(location)));
        }

        private boolean restartsOnFailover(Guest guest) {
            return cluster.get("/api/v1/vms/" + guest.name())
                    .filter(vm -> vm.path("level").asText().equals("RESTART"))
                    .isPresent();
        }
    }
}
