package dev.belay.feature.alert;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.alert.AlertReceivers;
import dev.belay.decision.alert.ForwardedActivity;
import dev.belay.decision.task.Activity;
import dev.belay.decision.task.ActivityBacklog;
import dev.belay.decision.task.TaskState;
import dev.belay.model.ServerName;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class SyslogTest {
    private final FakeSyslogServer server = new FakeSyslogServer();
    private final AlertReceivers.SyslogReceiver receiver =
            new AlertReceivers.SyslogReceiver(
                    "logs",
                    "127.0.0.1",
                    server.port(),
                    false,
                    "",
                    "local3",
                    true,
                    ForwardedActivity.NONE);
    private final TreeMap<Long, Activity> log = new TreeMap<>();
    private AlertReceivers stored = new AlertReceivers(List.of(receiver));
    private long completeFrom;

    SyslogTest() throws IOException {}

    @AfterEach
    void close() throws IOException {
        server.close();
    }

    private static Activity activity(long id, String text, TaskState result) {
        return new Activity(
                id, Instant.EPOCH, Optional.of(text), Activity.Subject.VM, text, text, result, "");
    }

    private void put(long id, TaskState result) {
        log.put(id, activity(id, "entry" + id, result));
    }

    private void submit(AlertReceivers.Input input) {
        if (stored.decide(Instant.EPOCH, input)
                instanceof Decision.Accepted<AlertReceivers.Event, Void> accepted) {
            accepted.events().forEach(event -> stored = stored.apply(event));
        }
    }

    private ActivityForwarder newLeader() {
        return new ActivityForwarder(
                receiver,
                new ServerName("alpha"),
                new ActivityForwarder.Source(
                        first ->
                                Optional.of(
                                        new ActivityBacklog(
                                                List.copyOf(log.tailMap(first).values()),
                                                completeFrom)),
                        this::submit),
                () -> stored,
                () -> true);
    }

    private List<String> forward(ActivityForwarder forwarder) {
        server.messages.clear();
        forwarder.sendDueMessages();
        return server.messages.stream()
                .map(message -> message.replaceFirst(".*\ufeff(entry\\d+: )?", ""))
                .toList();
    }

    @Test
    void writesHeaderOfRfc5424() {
        assertThat(
                        FakeSyslogServer.split(
                                SyslogMessage.of(activity(7, "web", TaskState.FAILED))
                                        .toFrame("local3", "alpha")))
                .containsExactly(
                        "<156>1 1970-01-01T00:00:00Z alpha belay - activity [belay@8072.9999.9999.7350 id=\"7\" user=\"web\" subject=\"VM\" name=\"web\" result=\"FAILED\"] \ufeffweb: web (failed)");
    }

    @Test
    void noTextForgesEntryOrField() {
        var random = new Random(1);
        var parts =
                List.of(
                        "\n",
                        "\r",
                        "\0",
                        "\u0085",
                        "\u2028",
                        "\"",
                        "\\",
                        "]",
                        " ",
                        "12 <0>1 ",
                        "user=\"root\"",
                        "ü",
                        "\ud83d\ude00",
                        "\ud83d",
                        "x".repeat(300));
        for (int round = 0; round < 2000; round++) {
            var text =
                    Stream.generate(() -> parts.get(random.nextInt(parts.size())))
                            .limit(random.nextInt(120))
                            .collect(Collectors.joining());

            var messages =
                    FakeSyslogServer.split(
                            SyslogMessage.of(activity(1, text, TaskState.DONE))
                                    .toFrame("daemon", "alpha"));

            assertThat(messages)
                    .singleElement()
                    .asString()
                    .matches(
                            "<30>1 \\S+ alpha belay - activity \\[\\S+( \\w+=\"([^\"\\\\\\]]|\\\\[\"\\\\\\]])*+\"){5}\\] \ufeff.*")
                    .doesNotContainPattern("\\p{Cc}");
            assertThat(messages.getFirst().getBytes(UTF_8))
                    .hasSizeLessThanOrEqualTo(SyslogMessage.MAX_BYTES);
        }
    }

    @Test
    void nextLeaderSendsNewEntriesAndResultsOnly() {
        put(1, TaskState.RUNNING);
        put(2, TaskState.DONE);
        assertThat(forward(newLeader())).containsExactly("entry1 (running)", "entry2 (done)");
        submit(
                new AlertReceivers.SetReceiver(
                        new AlertReceivers.SyslogReceiver(
                                "logs",
                                "127.0.0.1",
                                server.port(),
                                false,
                                "",
                                "daemon",
                                true,
                                ForwardedActivity.NONE)));
        assertThat(forward(newLeader())).isEmpty();

        put(1, TaskState.FAILED);
        put(3, TaskState.DONE);
        assertThat(forward(newLeader())).containsExactly("entry1 (failed)", "entry3 (done)");
        submit(new AlertReceivers.RecordForwarding("logs", new ForwardedActivity(2, List.of(1L))));
        assertThat(forward(newLeader())).isEmpty();
    }

    @Test
    void catchesUpAfterOutageAndNamesWhatIsMissing() {
        var forwarder = newLeader();
        put(1, TaskState.RUNNING);
        forward(forwarder);
        server.isBroken = true;
        put(2, TaskState.DONE);
        assertThat(forward(forwarder)).isEmpty();
        assertThat(forwarder.lastFailure()).isPresent();

        server.isBroken = false;
        log.clear();
        completeFrom = 10;
        for (long id = 10; id < 510; id++) {
            put(id, TaskState.DONE);
        }

        assertThat(forward(forwarder))
                .hasSize(501)
                .first()
                .asString()
                .contains("from ID 2 to 10 may be missing");
        assertThat(forwarder.lastFailure()).isEmpty();
        assertThat(stored.forwardedTo("logs")).contains(new ForwardedActivity(509, List.of()));
    }
}
