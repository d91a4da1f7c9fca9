package dev.belay.http;

import static dev.belay.http.ProblemAssert.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Await;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class ApiLimitsTest {
    private static final ApiLimits.Rate DEFAULT_RATE = ApiLimits.DEFAULT.rate();
    private static final Duration NEVER = Duration.ofHours(1);
    private static final ApiLimits NO_TIMEOUTS = new ApiLimits(NEVER, NEVER, 10, DEFAULT_RATE);

    @Test
    void rejectsVmsBeyondLimit() {
        try (var node = new TestNode(TestNode.LIMITS.withMaxVmsAndRate(2, DEFAULT_RATE))) {
            assertThat(node.createVm("web").status()).isEqualTo(201);

            var twoSpecs =
                    "[%s, %s]".formatted(TestNode.validVmSpec("db"), TestNode.validVmSpec("mail"));
            assertProblem(
                    node.send("POST", "/api/v1/vms", "application/json", twoSpecs),
                    409,
                    "too-many-vms",
                    "2 VMs",
                    "already has 1");
            assertThat(node.createVm("db").status()).isEqualTo(201);
            assertProblem(node.createVm("mail"), 409, "too-many-vms", "already has 2");
            assertThat(node.cluster.vms()).hasSize(2);
        }
    }

    @Test
    void existingVmDoesNotCountTwiceTowardLimit() {
        try (var node = new TestNode(TestNode.LIMITS.withMaxVmsAndRate(1, DEFAULT_RATE))) {
            node.createVm("web");

            var response =
                    node.send(
                            "POST",
                            "/api/v1/vms?ifMissing=true",
                            "application/json",
                            TestNode.validVmSpec("web"));

            assertThat(response.status()).isEqualTo(200);
        }
    }

    @Test
    void throttlesReadsButNotHealthChecksOrCommands() {
        // With a rate of zero, no permit is refilled during the test.
        try (var node =
                new TestNode(TestNode.LIMITS.withMaxVmsAndRate(10, new ApiLimits.Rate(0, 2)))) {
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);
            assertThat(node.get("/api/v1/vms").status()).isEqualTo(200);

            var throttledResponse = node.get("/api/v1/vms");

            assertProblem(throttledResponse, 429, "too-many-requests", "Nothing was changed");
            assertThat(throttledResponse.raw().headers().firstValue("Retry-After")).contains("1");
            assertThat(node.get("/api/v1/health/live").status()).isEqualTo(200);
            assertThat(node.send("POST", "/api/v1/vms/none/start", "", "").status())
                    .as("commands are not rate limited")
                    .isEqualTo(404);
        }
    }

    @Test
    void concurrencyLimitExemptsPowerOffConfirmationAndTaskCancellation() {
        // The first request must still be waiting when a slow machine has sent the last one.
        try (var node = new TestNode(NO_TIMEOUTS, NEVER)) {
            node.createVm("web");
            node.cluster.vmRequests.clear();
            node.cluster.isUnresponsive = true;
            var startRequest =
                    HttpRequest.newBuilder(node.uri().resolve("/api/v1/vms/web/start"))
                            .POST(HttpRequest.BodyPublishers.noBody())
                            .build();
            try {
                for (int i = 0; i < HandlerGroup.MAX_CONCURRENT; i++) {
                    var _ =
                            node.client.sendAsync(
                                    startRequest, HttpResponse.BodyHandlers.discarding());
                    int sent = i + 1;
                    assertThat(
                                    Await.until(
                                            Duration.ofMinutes(1),
                                            1,
                                            () -> node.cluster.vmRequests.size() == sent))
                            .as("request %d reached the cluster", sent)
                            .isTrue();
                }

                assertThat(node.post("/api/v1/vms/none/start").status()).isEqualTo(429);
                assertThat(node.post("/api/v1/servers/none/confirm-off").status()).isEqualTo(404);
                assertThat(node.send("DELETE", "/api/v1/tasks/none", "", "").status())
                        .isEqualTo(409);
            } finally {
                node.client.shutdownNow();
            }
        }
    }

    @Test
    void serverTimeoutReportsUnknownOutcomeOnlyForChanges() {
        try (var node = new TestNode(NO_TIMEOUTS, Duration.ofSeconds(2))) {
            node.cluster.isUnresponsive = true;

            var pendingRead =
                    CompletableFuture.supplyAsync(
                            () -> node.get("/api/v1/vms/web"), Thread.ofPlatform()::start);
            var change = node.post("/api/v1/vms/web/start");
            var read = pendingRead.join();

            assertProblem(change, 503, "outcome-unknown", "may have taken effect");
            assertThat(change.body().path("safeToRepeat").asBoolean(true)).isFalse();
            assertProblem(read, 503, "not-answering", "Nothing was changed");
            assertThat(List.of(change, read))
                    .allSatisfy(response ->
                            assertThat(response.raw().headers().firstValue("Connection"))
                                    .contains("close"));
        }
    }

    @Test
    void healthCheckRespondsWhileAnotherHandlerIsBusy() {
        try (var node = new TestNode()) {
            // Send a warm-up request to load the classes. This shortens the busy wait below, which
            // delays other tests' handlers.
            node.get("/api/v1/health/ready");
            var status =
                    HandlerGroup.supplyAsync(() -> {
                        var response =
                                CompletableFuture.supplyAsync(
                                        () -> node.get("/api/v1/health/ready"),
                                        Thread.ofPlatform()::start);
                        while (!response.isDone()) {
                            Thread.onSpinWait();
                        }
                        return response.join().status();
                    });
            assertThat(status.join()).isEqualTo(200);
        }
    }

    @Test
    void refillsPermitsOverTime() {
        var nowNanos = new AtomicLong();
        var limiter = new RequestRateLimiter(new ApiLimits.Rate(10, 2), nowNanos::get);
        assertThat(limiter.tryAcquire()).isTrue();
        assertThat(limiter.tryAcquire()).isTrue();
        assertThat(limiter.tryAcquire()).isFalse();

        nowNanos.addAndGet(Duration.ofMillis(100).toNanos());
        assertThat(limiter.tryAcquire()).isTrue();
        assertThat(limiter.tryAcquire()).isFalse();

        // Permits never exceed the burst size, however long the limiter was idle.
        nowNanos.addAndGet(Duration.ofHours(1).toNanos());
        assertThat(limiter.tryAcquire()).isTrue();
        assertThat(limiter.tryAcquire()).isTrue();
        assertThat(limiter.tryAcquire()).isFalse();
    }
}
