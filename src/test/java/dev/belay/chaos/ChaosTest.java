package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.chaos.Talk.Manner;
import dev.belay.chaos.TestedCluster.Guest;
import dev.belay.judge.Judge;
import dev.belay.judge.Violation;
import dev.belay.lab.Fence;
import dev.belay.lab.Lab;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.system.Deep;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A short run on real guests, and one that has to fail. */
@Tag("chaos")
class ChaosTest {
    private static final Path FOLDER = Path.of("target/chaos").toAbsolutePath();
    private static final long SEED = 26;
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    private static final Duration LENGTH =
            Deep.instead(Duration.ofMinutes(2), Duration.ofMinutes(30));

    /** The nodes have the default lease: few faults outlast a longer one. */
    private static final LabCluster.Layout LAYOUT =
            new LabCluster.Layout(2, false, true, LabCluster.Change.NOTHING, Optional.empty());

    private static final Pattern TELLING = Pattern.compile(" (chaos|api|WARN|ERROR) |[Ll]ease");
    private static final int LINES_TOLD = 40;
    private static final int LONGEST_LINE = 200;

    @Test
    void noPromiseIsBrokenWhileThingsFail() throws IOException {
        var plan = new ChaosRun.Plan(SEED, LENGTH, FOLDER);

        var result =
                new ChaosRun(
                                plan,
                                () -> LabCluster.up(LAYOUT, System.err::println),
                                System.err::println)
                        .run();

        result.verdict().report().forEach(System.err::println);
        assertThat(result.verdict().violations())
                .as("seed %d, see %s%n%s", SEED, FOLDER, result.isGood() ? "" : whatCameBefore())
                .isEmpty();
        assertThat(result.faults()).isPositive();
    }

    /** What led to the first broken promise, as a build machine keeps no files. */
    private static String whatCameBefore() throws IOException {
        var lines =
                Files.readAllLines(FOLDER.resolve(Chronicle.FILE)).stream()
                        .takeWhile(line -> !line.contains("BROKEN: "))
                        .filter(TELLING.asPredicate())
                        .map(line -> line.substring(0, Math.min(line.length(), LONGEST_LINE)))
                        .toList();
        return String.join(
                "\n", lines.subList(Math.max(0, lines.size() - LINES_TOLD), lines.size()));
    }

    /**
     * Whoever believes a fence agent that lies runs a VM twice while the old server's lease lasts.
     * Were the judge blind, it would be so here. The lease outlasts the test, however long the
     * second guest takes to boot.
     */
    @Test
    void aVmThatRunsTwiceIsSeen(@TempDir Path folder) throws IOException {
        var history = folder.resolve("history");
        var options =
                LabOptions.of("twice", 2, 1)
                        .withPatience(PATIENCE.multipliedBy(4))
                        .withFence(Fence.LIES)
                        .withSettings("belay { fencing.after-silence = 1s, lease.duration = 10m }")
                        .boundToThisProcess();
        try (var lab = Lab.up(options);
                var recorder = new Recorder(history)) {
            var vm = lab.vm(TestVm.of("twice"));
            var guest = new Guest(vm.name(), vm.address());
            var first = lab.serversRunning(vm.name()).getFirst();
            try (var _ = looks(recorder, guest, "outside", lab);
                    var _ = looks(recorder, guest, first, lab);
                    var _ = AddressWatch.of(recorder, guest).orElseThrow()) {
                lab.cut(first, Lab.Direction.BOTH);

                await().atMost(PATIENCE.multipliedBy(4))
                        .pollInterval(Duration.ofSeconds(1))
                        .untilAsserted(() -> {
                            recorder.flush();
                            var verdict = Judge.judge(history);
                            assertThat(verdict.violations())
                                    .as(
                                            "%s; %s",
                                            verdict.doubts(),
                                            lab.get("/api/v1/vms/twice")
                                                    .map(view -> view.path("explanation")))
                                    .extracting(Violation::rule)
                                    .contains("one boot at a time", "one instance on the network");
                        });
            }
        }
    }

    private static Talk looks(Recorder recorder, Guest guest, String from, Lab lab) {
        return new Talk(
                recorder,
                "looks-" + from,
                guest,
                from,
                Manner.LOOKS,
                PATIENCE,
                () -> from.equals("outside") || Namespace.enter(lab.namespace(from)));
    }
}
