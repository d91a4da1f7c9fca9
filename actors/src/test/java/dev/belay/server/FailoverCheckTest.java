package dev.belay.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.typesafe.config.ConfigFactory;
import dev.belay.decision.Samples;
import dev.belay.decision.StartReport;
import dev.belay.decision.vm.placement.FailoverCandidates.Candidate;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/**
 * Tests a server's check for missing prerequisites. Candidates are the VMs that could fail over to
 * that server.
 */
class FailoverCheckTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("pekko.loglevel = OFF"));
    private static final VmName DB = new VmName("db");
    private static final Candidate WEB_CANDIDATE = candidate(Samples.WEB);

    private final BlockingQueue<Map<VmName, StartReport>> reports = new LinkedBlockingQueue<>();
    private final AtomicInteger checkCount = new AtomicInteger();
    private volatile List<Candidate> candidates = List.of(WEB_CANDIDATE);

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private static Candidate candidate(VmName name, String... diskConflicts) {
        return new Candidate(Samples.spec(name), List.of(diskConflicts));
    }

    private CompletionStage<StartReport> fakeCheck(VmSpec vm) {
        checkCount.incrementAndGet();
        return CompletableFuture.completedFuture(
                vm.name().equals(DB)
                        ? StartReport.of(List.of("No bridge.", "No kernel."))
                        : StartReport.PASSED);
    }

    private Map<VmName, StartReport> nextReport() throws InterruptedException {
        var report = reports.poll(60, TimeUnit.SECONDS);
        assertThat(report).isNotNull();
        return report;
    }

    @Test
    void checksNewVmImmediatelyAndCachesResults() throws InterruptedException {
        var actor =
                KIT.spawn(FailoverCheck.create(() -> candidates, this::fakeCheck, reports::add));
        actor.tell(new FailoverCheck.Tick());
        assertThat(nextReport()).isEmpty();

        candidates = List.of(WEB_CANDIDATE, candidate(DB));
        actor.tell(new FailoverCheck.Tick());
        assertThat(nextReport())
                .isEqualTo(Map.of(DB, StartReport.blockedBy("No bridge. No kernel.")));

        actor.tell(new FailoverCheck.Tick());
        candidates = List.of(WEB_CANDIDATE);
        actor.tell(new FailoverCheck.Tick());
        assertThat(nextReport()).as("the VM is no longer a candidate").isEmpty();
        assertThat(checkCount).hasValue(2);
    }

    /**
     * The checks of two VMs hang until they time out after 200 ms. Their cached results expire
     * after only 50 ms, so one of the two checks is always due again. The third VM must still be
     * checked.
     */
    @Test
    void hangingCheckDoesNotBlockChecksOfOtherVms() {
        var firstHangingVm = new VmName("one");
        var secondHangingVm = new VmName("two");
        candidates = List.of(candidate(firstHangingVm), candidate(secondHangingVm), candidate(DB));
        var checkedVms = new ConcurrentLinkedQueue<VmName>();
        var actor =
                KIT.spawn(
                        FailoverCheck.create(
                                () -> candidates,
                                vm -> {
                                    checkedVms.add(vm.name());
                                    return vm.name().equals(DB)
                                            ? fakeCheck(vm)
                                            : new CompletableFuture<>();
                                },
                                reports::add,
                                Duration.ofMillis(50),
                                Duration.ofMillis(200)));
        await().atMost(Duration.ofSeconds(60))
                .until(() -> {
                    actor.tell(new FailoverCheck.Tick());
                    return Collections.frequency(checkedVms, DB) >= 3;
                });
        assertThat(reports)
                .anyMatch(report ->
                        report.keySet().equals(Set.of(firstHangingVm, secondHangingVm, DB)));
        assertThat(checkedVms)
                .as("a check that still hangs is not repeated")
                .containsOnlyOnce(firstHangingVm, secondHangingVm);
    }

    @Test
    void computesCandidatesOncePerRound() throws InterruptedException {
        var computeCount = new AtomicInteger();
        var manyCandidates =
                IntStream.range(0, 20).mapToObj(k -> candidate(new VmName("vm" + k))).toList();
        KIT.spawn(
                        FailoverCheck.create(
                                () -> {
                                    computeCount.incrementAndGet();
                                    return manyCandidates;
                                },
                                this::fakeCheck,
                                reports::add))
                .tell(new FailoverCheck.Tick());

        assertThat(nextReport()).isEmpty();
        assertThat(checkCount).hasValue(20);
        assertThat(computeCount).hasValue(1);
    }

    @Test
    void reportsDiskConflictWithoutRunningCheck() throws InterruptedException {
        candidates = List.of(candidate(DB, "VM 'web' uses the same disk."));
        KIT.spawn(FailoverCheck.create(() -> candidates, this::fakeCheck, reports::add))
                .tell(new FailoverCheck.Tick());

        assertThat(nextReport())
                .isEqualTo(Map.of(DB, StartReport.blockedBy("VM 'web' uses the same disk.")));
        assertThat(checkCount).hasValue(0);
    }
}
