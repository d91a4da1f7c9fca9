package dev.belay.feature.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.state.VmEvent;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(300)
class EventStreamTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void deliversEachEventOnceAndInOrderWhileMoreAreAppended() throws Exception {
        appendEvents(250);
        try (var client = new SseClient("/api/v1/events/stream?from=1", "")) {
            client.awaitTotalEvents(100);
            appendEvents(250);
            client.awaitTotalEvents(500);

            assertThat(client.eventIds).isEqualTo(LongStream.rangeClosed(1, 500).boxed().toList());
        }
    }

    @Test
    void reconnectResumesWithoutGapsOrDuplicates() throws Exception {
        appendEvents(10);
        List<Long> receivedIds;
        try (var client = new SseClient("/api/v1/events/stream?from=1", "")) {
            client.awaitTotalEvents(10);
            receivedIds = new ArrayList<>(client.eventIds);
        }
        appendEvents(10);
        // Reconnect like a browser, with the original URL and the last received ID.
        try (var client =
                new SseClient("/api/v1/events/stream?from=1", "" + receivedIds.getLast())) {
            client.awaitTotalEvents(10);
            appendEvents(5);
            client.awaitTotalEvents(15);
            receivedIds.addAll(client.eventIds);
        }

        assertThat(receivedIds).isEqualTo(LongStream.rangeClosed(1, 25).boxed().toList());
    }

    @Test
    void streamsOnlyNewEventsWhenNoOffsetIsGiven() throws Exception {
        appendEvents(3);
        try (var client = new SseClient("/api/v1/events/stream", "")) {
            Awaitility.await()
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> client.heartbeatCount() > 0);
            appendEvents(1);
            client.awaitTotalEvents(1);

            assertThat(client.eventIds).containsExactly(4L);
        }
    }

    @Test
    void streamReportsExpiredEventsAndContinuesThroughArchive() throws Exception {
        appendEvents(300);
        node.cluster.feed.expiredTo = 100;
        node.cluster.feed.trimmedTo = 250;
        try (var client = new SseClient("/api/v1/events/stream?from=1", "")) {
            client.awaitTotalEvents(201);

            assertThat(client.eventIds)
                    .isEqualTo(LongStream.rangeClosed(100, 300).boxed().toList());
        }
    }

    @Test
    void filtersEventsByVmName() throws Exception {
        appendEvents(2);
        node.cluster.feed.append("vm|db", new VmEvent.VmStopped(FakeCluster.START_TIME));
        appendEvents(2);
        node.cluster.feed.append("vm|db", new VmEvent.VmStopped(FakeCluster.START_TIME));
        try (var client = new SseClient("/api/v1/events/stream?from=1&name=db", "")) {
            client.awaitTotalEvents(2);

            assertThat(client.eventIds).containsExactly(3L, 6L);
        }
    }

    @Test
    void sendsHeartbeatsWhileIdleAndRemovesListenerOnDisconnect() throws Exception {
        try (var client = new SseClient("/api/v1/events/stream", "")) {
            Awaitility.await()
                    .atMost(Duration.ofSeconds(60))
                    .until(() -> client.heartbeatCount() >= 2);
            assertThat(node.cluster.feed.listeners).hasSize(1);
        }

        Awaitility.await()
                .atMost(Duration.ofSeconds(60))
                .until(() -> node.cluster.feed.listeners.isEmpty());
    }

    @Test
    void slowClientDoesNotDelayOtherClients() throws Exception {
        var unreadResponse =
                node.client.send(
                        HttpRequest.newBuilder(node.uri().resolve("/api/v1/events/stream?from=1"))
                                .build(),
                        HttpResponse.BodyHandlers.ofInputStream());
        var clients = new ArrayList<SseClient>();
        for (int i = 0; i < 20; i++) {
            clients.add(new SseClient("/api/v1/events/stream?from=1", ""));
        }
        appendEvents(2000);
        for (var client : clients) {
            client.awaitTotalEvents(2000);
            assertThat(client.eventIds).isEqualTo(LongStream.rangeClosed(1, 2000).boxed().toList());
            client.close();
        }
        unreadResponse.body().close();
    }

    private void appendEvents(int count) {
        for (int i = 0; i < count; i++) {
            node.cluster.feed.append("vm|web", new VmEvent.VmStopped(FakeCluster.START_TIME));
        }
    }

    private final class SseClient implements AutoCloseable {
        final List<Long> eventIds = Collections.synchronizedList(new ArrayList<>());
        private final List<String> lines = Collections.synchronizedList(new ArrayList<>());
        private final java.io.InputStream body;
        private final CompletableFuture<Void> readTask;

        SseClient(String path, String lastEventId) throws Exception {
            var request = HttpRequest.newBuilder(node.uri().resolve(path));
            if (!lastEventId.isEmpty()) {
                request.header("Last-Event-ID", lastEventId);
            }
            var response =
                    node.client.send(request.build(), HttpResponse.BodyHandlers.ofInputStream());
            assertThat(response.statusCode()).isEqualTo(200);
            assertThat(response.headers().firstValue("Content-Type").orElse(""))
                    .startsWith("text/event-stream");
            body = response.body();
            readTask =
                    CompletableFuture.runAsync(this::read, task -> Thread.ofVirtual().start(task));
        }

        private void read() {
            try (var reader =
                    new java.io.BufferedReader(
                            new java.io.InputStreamReader(
                                    body, java.nio.charset.StandardCharsets.UTF_8))) {
                for (var line = reader.readLine(); line != null; line = reader.readLine()) {
                    lines.add(line);
                    // A standard SSE client would treat an empty data line as a message.
                    assertThat(line).isNotEqualTo("data:");
                    if (line.startsWith("id:")) {
                        eventIds.add(Long.parseLong(line.substring(3).strip()));
                    }
                }
            } catch (java.io.IOException e) {
                // The test closed the stream.
            }
        }

        void awaitTotalEvents(int count) {
            Awaitility.await().atMost(Duration.ofSeconds(30)).until(() -> eventIds.size() >= count);
        }

        long heartbeatCount() {
            return List.copyOf(lines).stream().filter(line -> line.equals(":")).count();
        }

        @Override
        public void close() throws Exception {
            body.close();
            readTask.get();
        }
    }
}
