package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.chaos.RecordingClient.Workload;
import dev.belay.chaos.TargetCluster.Guest;
import dev.belay.judge.HistoryChecker;
import dev.belay.judge.Violation;
import dev.belay.lab.FenceBehavior;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.system.DeepMode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs a chaos test on real guests. Also verifies that the checker detects a deliberately caused
 * violation.
 */
@Tag("chaos")
class ChaosTest {
    private static final Path OUTPUT_DIRECTORY = Path.of("target/chaos").toAbsolutePath();
    private static final long SEED = 26;
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private static final Duration RUN_DURATION =
            DeepMode.select(Duration.ofMinutes(2), Duration.ofMinutes(30));

    /**
     * Uses the default lease duration. With a longer lease, most faults would end before the lease
     * expired.
     */
    private static final LabCluster.Layout CLUSTER_LAYOUT =
            new LabCluster.Layout(
                    2, false, true, false, LabCluster.ClusterChange.NOTHING, Optional.empty(), 2);

    private static final Pattern RELEVANT_LINE =
            Pattern.compile(" (chaos|api|WARN|ERROR) |[Ll]ease");
    private static final int MAX_CONTEXT_LINES = 40;
    private static final int MAX_LINE_LENGTH = 200;

    @Test
    void keepsGuaranteesUnderRandomFaults() throws IOException {
        var plan = new ChaosRun.Plan(SEED, RUN_DURATION, OUTPUT_DIRECTORY);

        var result =
                new ChaosRun(
                                plan,
                                () -> LabCluster.start(CLUSTER_LAYOUT, System.err::println),
                                System.err::println)
                        .run();

        result.verdict().report().forEach(System.err::println);
        assertThat(result.verdict().violations())
                .as(
                        "seed %d, see %s%n%s",
                        SEED, OUTPUT_DIRECTORY, result.passed() ? "" : timelineBeforeViolation())
                .isEmpty();
        assertThat(result.verdict().inconclusiveReasons()).isEmpty();
        assertThat(result.faultCount()).isPositive();
    }

    /**
     * Returns the events that led up to the first violation. They go into the failure message,
     * because CI keeps no output files.
     */
    private static String timelineBeforeViolation() throws IOException {
        var lines =
                Files.readAllLines(OUTPUT_DIRECTORY.resolve(FailureTimeline.FILE_NAME)).stream()
                        .takeWhile(line -> !line.contains("BROKEN: "))
                        .filter(RELEVANT_LINE.asPredicate())
                        .map(line -> line.substring(0, Math.min(line.length(), MAX_LINE_LENGTH)))
                        .toList();
        return String.join(
                "\n", lines.subList(Math.max(0, lines.size() - MAX_CONTEXT_LINES), lines.size()));
    }

    /**
     * The fence agent falsely confirms a power-off, so the cluster starts the VM on another server
     * while the first instance keeps running. The long lease keeps that instance alive until the
     * second has booted.
     */
    @Test
    void detectsVmThatRunsTwice(@TempDir Path directory) throws IOException {
        var history = directory.resolve("history");
        var options =
                LabOptions.of("twice", 2, 1)
                        .withStartupTimeout(TIMEOUT.multipliedBy(4))
                        .withFenceAgents(FenceBehavior.LIES)
                        .withSettings("belay { fencing.after-silence = 1s, lease.duration = 10m }")
                        .boundToThisProcess();
        try (var lab = Lab.up(options);
                var recorder = new HistoryRecorder(history)) {
            var vm = lab.createVm(TestVm.of("twice"));
            var guest = new Guest(vm.name(), vm.address());
            var originalServer = lab.serversRunning(vm.name()).getFirst();
            try (var _ = startBootIdClient(recorder, guest, "outside", lab);
                    var _ = startBootIdClient(recorder, guest, originalServer, lab);
                    var _ = ArpProber.start(recorder, guest).orElseThrow()) {
                lab.cutNetwork(originalServer, Lab.Direction.BOTH);

                await().atMost(TIMEOUT.multipliedBy(4))
                        .pollInterval(Duration.ofSeconds(1))
                        .untilAsserted(() -> {
                            recorder.flush();
                            var verdict = HistoryChecker.check(history);
                            assertThat(verdict.violations())
                                    .as(
                                            "%s; %s",
                                            verdict.inconclusiveReasons(),
                                            lab.get("/api/v1/vms/twice")
                                                    .map(view -> view.path("explanation")))
                                    .extracting(Violation::rule)
                                    .contains("one boot at a time", "one instance on the network");
                        });
            }
        }
    }

    /**
     * Starts a client that polls the guest's boot ID, from the given server or from outside the
     * cluster.
     */
    private static RecordingClient startBootIdClient(
            HistoryRecorder recorder, Guest guest, String location, Lab lab) {
        return new RecordingClient(
                recorder,
                "looks-" + location,
                guest,
                location,
                Workload.READ_BOOT_ID,
                TIMEOUT,
                () ->
                        location.equals("outside")
                                || NetworkNamespace.enter(lab.namespace(location)));
    }
}
