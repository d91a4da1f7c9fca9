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
class ExaminationTest {
    private static final Finding GOOD = Finding.good("a", "It is.");
    private static final Finding BAD = Finding.bad("b", "It is not.", "Mend it.");

    private final List<String> told = new ArrayList<>();

    private record Fake(String about, Supplier<Finding> result) implements Check {
        @Override
        public List<Finding> look() {
            return List.of(result.get());
        }
    }

    private List<Finding> examine(Duration pause, Check... checks) throws InterruptedException {
        return new Examination(pause, 2).of(List.of(checks), told::addAll);
    }

    @Test
    void theWorstComesFirst() throws InterruptedException {
        assertThat(
                        examine(
                                Duration.ofSeconds(10),
                                new Fake("a", () -> GOOD),
                                new Fake("b", () -> BAD)))
                .containsExactly(BAD, GOOD);
        assertThat(told).isEmpty();
    }

    @Test
    void aCheckThatFailsDoesNotHarmTheOthers() throws InterruptedException {
        Check broken =
                new Fake(
                        "b",
                        () -> {
                            throw new IllegalStateException("no such thing");
                        });

        assertThat(examine(Duration.ofSeconds(10), broken, new Fake("a", () -> GOOD)))
                .extracting(Finding::about)
                .containsExactly("b", "a");
    }

    @Test
    void whatTakesTooLongIsToldAndGivenUp() throws InterruptedException {
        var ended = new CountDownLatch(1);
        Check endless =
                new Fake(
                        "endless",
                        () -> {
                            try {
                                new CountDownLatch(1).await();
                            } catch (InterruptedException _) {
                                ended.countDown();
                            }
                            return GOOD;
                        });

        var looked = new CountDownLatch(1);
        var quick =
                new Fake(
                        "a",
                        () -> {
                            looked.countDown();
                            return GOOD;
                        });
        // Time counts only when the quick one had its processor.
        assertThat(
                        new Examination(Duration.ofMillis(50), 2)
                                .of(
                                        List.of(endless, quick),
                                        names -> {
                                            told.addAll(names);
                                            awaitLook(looked);
                                        }))
                .containsExactly(endless.late(), GOOD);
        assertThat(told).contains("endless");
        ended.await();
    }

    private static void awaitLook(CountDownLatch looked) {
        try {
            looked.await();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    @Test
    void whenMostTakeTooLongTheMachineIsBusy() throws InterruptedException {
        var never = new CountDownLatch(1);
        Supplier<Finding> endless =
                () -> {
                    try {
                        never.await();
                    } catch (InterruptedException _) {
                        Thread.currentThread().interrupt();
                    }
                    return BAD;
                };

        assertThat(
                        examine(
                                Duration.ofMillis(50),
                                new Fake("disk", endless),
                                new Fake("clock", endless)))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.verdict()).isEqualTo(Finding.Verdict.UNKNOWN);
                    assertThat(finding.fact()).contains("busy", "disk, clock");
                });
    }

    @Test
    void aCheckWithItsOwnLimitIsAwaited() throws InterruptedException {
        var result = new CompletableFuture<List<Finding>>();
        var found = List.of(Finding.good("kvm", "It works."));
        var slow =
                new Check() {
                    @Override
                    public String about() {
                        return "kvm";
                    }

                    @Override
                    public List<Finding> look() {
                        return result.join();
                    }

                    @Override
                    public boolean hasOwnLimit() {
                        return true;
                    }
                };
        var reports = new AtomicInteger();

        var findings =
                new Examination(Duration.ofMillis(1), 2)
                        .of(
                                List.of(slow),
                                _ -> {
                                    if (reports.incrementAndGet() == 5) {
                                        result.complete(found);
                                    }
                                });

        assertThat(findings).isEqualTo(found);
    }
}
