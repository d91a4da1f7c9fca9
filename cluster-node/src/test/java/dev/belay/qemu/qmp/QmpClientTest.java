package dev.belay.qemu.qmp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.input.Mappers;
import dev.belay.os.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

@Timeout(300)
class QmpClientTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final String GREETING =
            "{\"received\":{\"QMP\":{\"version\":{},\"capabilities\":[\"oob\"]}}}";
    private static final String NEGOTIATION =
            "{\"sent\":{\"execute\":\"qmp_capabilities\",\"id\":1,\"arguments\":{\"enable\":[\"oob\"]}}}";
    private static final String NEGOTIATION_REPLY = "{\"received\":{\"return\":{},\"id\":1}}";
    private static final String QUERY = "{\"sent\":{\"execute\":\"query-status\",\"id\":2}}";

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    private final RecordingListener listener = new RecordingListener();

    private static final class RecordingListener implements QmpListener {
        private final List<String> events = new CopyOnWriteArrayList<>();
        private final BlockingQueue<String> closeReasons = new LinkedBlockingQueue<>();

        @Override
        public void onEvent(String name, JsonNode data) {
            events.add(name);
        }

        @Override
        public void onClose(String reason) {
            closeReasons.add(reason);
        }
    }

    /**
     * Starts a fake QEMU. In the script, "sent" and "received" are from the client's point of view,
     * "raw" is written verbatim, and "silence" keeps the connection open without sending anything.
     */
    private ScriptedQmpServer serve(String... script) throws IOException {
        return new ScriptedQmpServer(dir.resolve("qmp"), List.of(script));
    }

    private QmpClient connect() {
        return Await.result(
                QmpClient.connect(dir.resolve("qmp"), TIMEOUT, listener, QmpRecorder.NONE));
    }

    /** The sessions were recorded with QEMU 11.1.3 and its storage daemon. */
    @ParameterizedTest
    @ValueSource(strings = {"start", "panic", "poweroff", "storage", "storage-locked"})
    void handlesRecordedSession(String name) throws Exception {
        var script = loadRecording(name);
        try (var server = new ScriptedQmpServer(dir.resolve("qmp"), script);
                var client = connect()) {
            var replies = new ArrayList<CompletableFuture<JsonNode>>();
            var expectedEvents = new ArrayList<String>();
            for (var line : script) {
                var step = Mappers.PLAIN.readTree(line);
                if (step.path("received").has("event")) {
                    expectedEvents.add(step.at("/received/event").asString());
                }
                if (step.at("/sent/execute").isString()
                        && !step.at("/sent/execute").asString().equals("qmp_capabilities")) {
                    var arguments =
                            step.at("/sent/arguments") instanceof ObjectNode recordedArguments
                                    ? recordedArguments
                                    : QmpClient.arguments();
                    replies.add(
                            client.execute(step.at("/sent/execute").asString(), arguments, TIMEOUT)
                                    .toCompletableFuture());
                    // Wait for the reply but ignore its outcome, because some recorded replies are
                    // errors.
                    replies.getLast().handle((_, _) -> true).get(20, TimeUnit.SECONDS);
                }
            }
            server.completion().get(20, TimeUnit.SECONDS);
            assertThat(listener.closeReasons.poll(20, TimeUnit.SECONDS)).isNotNull();
            assertThat(listener.events).isEqualTo(expectedEvents);
        }
    }

    private static List<String> loadRecording(String name) throws IOException {
        try (var stream = QmpClientTest.class.getResourceAsStream("/qmp/" + name + ".jsonl")) {
            assertThat(stream).isNotNull();
            return new String(stream.readAllBytes(), java.nio.charset.StandardCharsets.UTF_8)
                    .lines()
                    .toList();
        }
    }

    @Test
    void errorReplyCarriesClassAndDescription() throws Exception {
        try (var _ =
                        serve(
                                GREETING,
                                NEGOTIATION,
                                NEGOTIATION_REPLY,
                                QUERY,
                                "{\"received\":{\"id\":2,\"error\":{\"class\":\"GenericError\",\"desc\":\"no such thing\"}}}",
                                "{\"silence\":true}");
                var client = connect()) {
            assertThatThrownBy(() -> Await.result(client.execute("query-status", TIMEOUT)))
                    .isInstanceOfSatisfying(
                            QmpException.class,
                            e -> {
                                assertThat(e.kind()).isEqualTo(QmpException.Kind.REFUSED);
                                assertThat(e.errorClass()).isEqualTo("GenericError");
                                assertThat(e.description()).isEqualTo("no such thing");
                            });
        }
    }

    @Test
    void failsPendingCommandsAndNotifiesListenerOnceOnDisconnect() throws Exception {
        try (var _ = serve(GREETING, NEGOTIATION, NEGOTIATION_REPLY, QUERY);
                var client = connect()) {
            assertThatThrownBy(() -> Await.result(client.execute("query-status", TIMEOUT)))
                    .isInstanceOfSatisfying(
                            QmpException.class,
                            e -> assertThat(e.kind()).isEqualTo(QmpException.Kind.LOST));
            assertThat(listener.closeReasons.poll(20, TimeUnit.SECONDS)).isEqualTo("end of file");
            client.close();
            assertThat(listener.closeReasons).isEmpty();
            assertThatThrownBy(() -> Await.result(client.execute("query-status", TIMEOUT)))
                    .hasMessageContaining("disconnected");
        }
    }

    @Test
    void commandTimeoutLeavesConnectionOpen() throws Exception {
        try (var _ =
                        serve(
                                GREETING,
                                NEGOTIATION,
                                NEGOTIATION_REPLY,
                                QUERY,
                                "{\"sent\":{\"execute\":\"cont\",\"id\":3}}",
                                "{\"received\":{\"return\":{\"late\":true},\"id\":2}}",
                                "{\"received\":{\"return\":{},\"id\":3}}",
                                "{\"silence\":true}");
                var client = connect()) {
            assertThatThrownBy(() ->
                            Await.result(client.execute("query-status", Duration.ofMillis(50))))
                    .isInstanceOfSatisfying(
                            QmpException.class,
                            e -> assertThat(e.kind()).isEqualTo(QmpException.Kind.TIMED_OUT));
            Await.result(client.execute("cont", TIMEOUT));
            assertThat(client.isOpen()).isTrue();
        }
    }

    @Test
    void sendsOutOfBandCommandAsExecOob() throws Exception {
        try (var server =
                        serve(
                                GREETING,
                                NEGOTIATION,
                                NEGOTIATION_REPLY,
                                "{\"sent\":{\"exec-oob\":\"query-yank\",\"id\":2}}",
                                "{\"received\":{\"return\":[],\"id\":2}}");
                var client = connect()) {
            Await.result(client.executeOutOfBand("query-yank", QmpClient.arguments(), TIMEOUT));
            server.completion().get(20, TimeUnit.SECONDS);
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"garbage\\n", "[1,2]\\n", "{\\\"neither\\\":1}\\n"})
    void closesConnectionOnMalformedMessage(String malformedMessage) throws Exception {
        try (var _ =
                        serve(
                                GREETING,
                                NEGOTIATION,
                                NEGOTIATION_REPLY,
                                "{\"raw\":\"" + malformedMessage + "\"}",
                                "{\"silence\":true}");
                var client = connect()) {
            assertThat(listener.closeReasons.poll(20, TimeUnit.SECONDS)).contains("protocol error");
            assertThat(client.isOpen()).isFalse();
        }
    }

    @Test
    void closesConnectionWhenLineExceedsLimit() throws Exception {
        var line = "x".repeat(QmpLineReader.MAX_LINE_BYTES + 20_000);
        try (var _ = serve(GREETING, NEGOTIATION, NEGOTIATION_REPLY, "{\"raw\":\"" + line + "\"}");
                var _ = connect()) {
            assertThat(listener.closeReasons.poll(30, TimeUnit.SECONDS)).contains("line exceeds");
        }
    }

    @Test
    void connectFailsAfterTimeoutWhenSocketIsMissing() {
        assertThatThrownBy(() ->
                        Await.result(
                                QmpClient.connect(
                                        dir.resolve("none"),
                                        Duration.ofMillis(100),
                                        listener,
                                        QmpRecorder.NONE)))
                .isInstanceOf(QmpException.class)
                .hasMessageContaining("cannot connect");
    }

    @Test
    void connectFailsWhenServerSendsNoGreeting() throws Exception {
        try (var _ = serve("{\"silence\":true}")) {
            assertThatThrownBy(() ->
                            Await.result(
                                    QmpClient.connect(
                                            dir.resolve("qmp"),
                                            Duration.ofMillis(200),
                                            listener,
                                            QmpRecorder.NONE)))
                    .isInstanceOf(QmpException.class)
                    .hasMessageContaining("is hung");
        }
        // A QEMU that sends no greeting may just be paused, so the client must not report a lost
        // connection.
        assertThat(listener.closeReasons).isEmpty();
    }

    @Test
    void recordsSessionInReplayFormat() throws Exception {
        var file = dir.resolve("record.jsonl");
        var script =
                List.of(
                        GREETING,
                        NEGOTIATION,
                        NEGOTIATION_REPLY,
                        QUERY,
                        "{\"received\":{\"return\":{},\"id\":2}}");
        try (var server = new ScriptedQmpServer(dir.resolve("qmp"), script);
                var client =
                        Await.result(
                                QmpClient.connect(
                                        dir.resolve("qmp"),
                                        TIMEOUT,
                                        listener,
                                        QmpRecorder.toFile(file)))) {
            Await.result(client.execute("query-status", TIMEOUT));
            server.completion().get(20, TimeUnit.SECONDS);
        }
        assertThat(Files.readAllLines(file))
                .allMatch(line -> line.startsWith("{\"at\":\"2"))
                .map(line -> "{" + line.substring(line.indexOf(',') + 1))
                .isEqualTo(script);
    }
}
