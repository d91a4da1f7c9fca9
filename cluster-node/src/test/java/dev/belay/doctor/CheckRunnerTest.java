package dev.belay.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(300)
class CheckRunnerTest {
    private static final Finding GOOD = Finding.good("a", "Passed.");
    private static final Finding BROKEN = Finding.bad("b", "Failed.", "Fix the cause.");

    private final List<String> reportedSlowChecks = new ArrayList<>();

    private record FakeCheck(String subject, Supplier<Finding> result) implements Check {
        @Override
        public List<Finding> run() {
            return List.of(result.get());
        }
    }

    /**
     * Runs the checks. The runner reports unfinished checks after each interval, and gives up on
     * them after two intervals.
     */
    private List<Finding> runChecks(Duration reportInterval, Check... checks)
            throws InterruptedException {
        return new CheckRunner(reportInterval, 2).run(List.of(checks), reportedSlowChecks::addAll);
    }

    @Test
    void sortsWorstFindingFirst() throws InterruptedException {
        assertThat(
                        runChecks(
                                Duration.ofSeconds(10),
                                new FakeCheck("a", () -> GOOD),
                                new FakeCheck("b", () -> BROKEN)))
                .containsExactly(BROKEN, GOOD);
        assertThat(reportedSlowChecks).isEmpty();
    }

    @Test
    void exceptionInOneCheckDoesNotAffectOtherChecks() throws InterruptedException {
        Check throwingCheck =
                new FakeCheck(
                        "b",
                        () -> {
                            throw new IllegalStateException("no such thing");
                        });

        assertThat(runChecks(Duration.ofSeconds(10), throwingCheck, new FakeCheck("a", () -> GOOD)))
                .extracting(Finding::subject)
                .containsExactly("b", "a");
    }

    @Test
    void reportsAndInterruptsCheckThatTimesOut() throws InterruptedException {
        var interrupted = new CountDownLatch(1);
        Check hangingCheck =
                new FakeCheck(
                        "hanging",
                        () -> {
                            try {
                                new CountDownLatch(1).await();
                            } catch (InterruptedException _) {
                                interrupted.countDown();
                            }
                            return GOOD;
                        });

        var quickCheckRan = new CountDownLatch(1);
        var quickCheck =
                new FakeCheck(
                        "a",
                        () -> {
                            quickCheckRan.countDown();
                            return GOOD;
                        });
        // The callback for slow checks blocks the runner until the quick check has run. Otherwise
        // the quick check could also time out on a busy machine.
        assertThat(
                        new CheckRunner(Duration.ofMillis(50), 2)
                                .run(
                                        List.of(hangingCheck, quickCheck),
                                        names -> {
                                            reportedSlowChecks.addAll(names);
                                            awaitLatch(quickCheckRan);
                                        }))
                .containsExactly(hangingCheck.timeoutFinding(), GOOD);
        assertThat(reportedSlowChecks).contains("hanging");
        interrupted.await();
    }

    private static void awaitLatch(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Test
    void reportsBusyMachineWhenMostChecksTimeOut() throws InterruptedException {
        var neverReleased = new CountDownLatch(1);
        Supplier<Finding> hangingBody =
                () -> {
                    try {
                        neverReleased.await();
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                    return BROKEN;
                };

        assertThat(
                        runChecks(
                                Duration.ofMillis(50),
                                new FakeCheck("disk", hangingBody),
                                new FakeCheck("clock", hangingBody)))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Finding.Verdict.UNKNOWN);
                    assertThat(finding.description()).contains("busy", "disk, clock");
                });
    }

    @Test
    void waitsForCheckThatHasItsOwnTimeout() throws InterruptedException {
        var result = new CompletableFuture<List<Finding>>();
        var expected = List.of(Finding.good("kvm", "It works."));
        var slowCheck =
                new Check() {
                    @Override
                    public String subject() {
                        return "kvm";
                    }

                    @Override
                    public List<Finding> run() {
                        return result.join();
                    }

                    @Override
                    public boolean hasOwnTimeout() {
                        return true;
                    }
                };
        var reportCount = new AtomicInteger();

        var findings =
                new CheckRunner(Duration.ofMillis(1), 2)
                        .run(
                                List.of(slowCheck),
                                _ -> {
                                    if (reportCount.incrementAndGet() == 5) {
                                        result.complete(expected);
                                    }
                                });

        assertThat(findings).isEqualTo(expected);
    }
}
