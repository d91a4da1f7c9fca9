package dev.belay.http;

import java.util.concurrent.CompletableFuture;
import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class LimitsTest {
    private static final Limits.Rate PLENTY = Limits.DEFAULT.rate();

    @Test
    void whoeverWantsMoreVmsThanThereMayBeIsRefused() {
        try (var node = new TestNode(TestNode.LIMITS.with(2, PLENTY))) {
            assertThat(node.create("web").status()).isEqualTo(201);

            var two = "[%s, %s]".formatted(TestNode.spec("db"), TestNode.spec("mail"));
            assertProblem(
                    node.send("POST", "/api/v1/vms", "application/json", two),
                    409,
                    "too-many-vms",
                    "2 VMs",
                    "already has 1");
            assertThat(node.create("db").status()).isEqualTo(201);
            assertProblem(node.create("mail"), 409, "too-many-vms", "already has 2");
            assertThat(node.admin.vms()).hasSize(2);
        }
    }

    @Test
    void oneThatIsThereAlreadyIsNotOneMore() {
        try (var node = new TestNode(TestNode.LIMITS.with(1, PLENTY))) {
            node.create("web");

            var again =
                    node.send(
                            "POST",
                            "/api/v1/vms?ifMissing=true",
                            "application/json",
                            TestNode.spec("web"));

            assertThat(again.status()).isEqualTo(200);
        }
    }

    @Test
    void whoeverAsksTooOftenIsToldToWaitButHealthIsAlwaysTold() {
        // None comes back while the test runs.
        try (var node = new TestNode(TestNode.LIMITS.with(10, new Limits.Rate(0, 2)))) {
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);

            var third = node.get("/api/v1/vms");

            assertProblem(third, 429, "too-many-requests", "Nothing was changed");
            assertThat(third.raw().headers().firstValue("Retry-After")).contains("1");
            assertThat(node.get("/api/v1/health/live").status()).isEqualTo(200);
            assertThat(node.send("POST", "/api/v1/vms/none/start", "", "").status())
                    .as("an order is always taken")
                    .isEqualTo(404);
        }
    }

    @Test
    void healthIsAnsweredWhileAHandlerComputes() {
        try (var node = new TestNode()) {
            // Loads the classes first, so that other tests' handlers are held up only briefly.
            node.get("/api/v1/health/ready");
            var status =
                    Handlers.start(() -> {
                        var answer =
                                CompletableFuture.supplyAsync(
                                        () -> node.get("/api/v1/health/ready"),
                                        Thread.ofPlatform()::start);
                        while (!answer.isDone()) {
                            Thread.onSpinWait();
                        }
                        return answer.join().status();
                    });
            assertThat(status.join()).isEqualTo(200);
        }
    }

    @Test
    void requestsComeBackWithTime() {
        var clock = new AtomicLong();
        var rate = new RequestRate(new Limits.Rate(10, 2), clock::get);
        assertThat(rate.admitsOneMore()).isTrue();
        assertThat(rate.admitsOneMore()).isTrue();
        assertThat(rate.admitsOneMore()).isFalse();

        clock.addAndGet(Duration.ofMillis(100).toNanos());
        assertThat(rate.admitsOneMore()).isTrue();
        assertThat(rate.admitsOneMore()).isFalse();

        // Not more than at once, however long nobody asked.
        clock.addAndGet(Duration.ofHours(1).toNanos());
        assertThat(rate.admitsOneMore()).isTrue();
        assertThat(rate.admitsOneMore()).isTrue();
        assertThat(rate.admitsOneMore()).isFalse();
    }
}
