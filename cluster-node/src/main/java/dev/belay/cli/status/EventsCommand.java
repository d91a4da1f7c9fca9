package dev.belay.cli.status;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.input.CheckedJson;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay events}, which prints the cluster's event log from a given offset. */
@Command(name = "events", description = "Show or follow cluster events.")
public final class EventsCommand extends ApiCommand implements Callable<Integer> {
    private static final String AUDIT_EVENT_TYPE = "Asked";
    private static final int PAGE_SIZE = 500;
    private static final Duration RECONNECT_DELAY = Duration.ofSeconds(1);

    @Option(
            names = "--from",
            paramLabel = "<offset>",
            defaultValue = "1",
            description = "Start at this offset. Default: ${DEFAULT-VALUE}")
    private long startOffset;

    @Option(
            names = "--follow",
            description =
                    "Stream new events until interrupted. With --json, prints one event per line")
    private boolean follow;

    @Option(
            names = "--by",
            paramLabel = "<user>",
            description =
                    "Show only requests by this user or token ('root' for root on any server)")
    private Optional<String> requester = Optional.empty();

    @Option(
            names = "--since",
            paramLabel = "<time>",
            converter = Durations.PastTimeConverter.class,
            description =
                    "Show only events since then: a duration such as 2h, or a local date and time such as 2027-01-31T08:00")
    private Optional<Instant> since = Optional.empty();

    @Parameters(
            arity = "0..1",
            paramLabel = "<name>",
            description = "Show only events for this VM or server")
    private @Nullable String vmOrServerName;

    public EventsCommand(Environment environment) {
        super(environment);
    }

    @Override
    public Integer call() {
        return connection.run(follow ? this::streamEvents : this::printAllPages);
    }

    private void printAllPages(Session session) throws InterruptedException {
        long nextOffset = startOffset;
        while (true) {
            var response =
                    session.client()
                            .get(
                                    "/events?from=%d&max=%d%s"
                                            .formatted(nextOffset, PAGE_SIZE, filterQuery()));
            var entries = response.body().path("events");
            // Print the first page even if it is empty, so that --json always produces output.
            if (!entries.isEmpty() || nextOffset == startOffset) {
                session.print(response, () -> entries.forEach(entry -> printEntry(session, entry)));
            }
            var previousOffset = nextOffset;
            nextOffset = response.body().path("next").asLong(previousOffset);
            if (nextOffset == previousOffset) {
                return;
            }
        }
    }

    private String filterQuery() {
        return (vmOrServerName == null ? "" : "&name=" + ApiPaths.encode(vmOrServerName))
                + requester.map(user -> "&by=" + ApiPaths.encode(user)).orElse("")
                + since.map(time -> "&since=" + ApiPaths.encode(time.toString())).orElse("");
    }

    /**
     * Streams events, and reconnects to any available node when the connection is lost. Fails if no
     * node responds.
     */
    private void streamEvents(Session session) throws InterruptedException {
        long nextOffset = startOffset;
        while (true) {
            try (var lines =
                    session.client()
                            .openStream(
                                    "GET", "/events/stream?from=" + nextOffset + filterQuery())) {
                for (var line = lines.readLine(); line != null; line = lines.readLine()) {
                    var resumeOffset = printStreamLine(session, line);
                    nextOffset = resumeOffset.isPresent() ? resumeOffset.getAsLong() : nextOffset;
                }
            } catch (IOException e) {
                session.report(
                        "belay: event stream interrupted (%s); resuming from offset %d"
                                .formatted(e.getMessage(), nextOffset));
            }
            Thread.sleep(RECONNECT_DELAY);
        }
    }

    /**
     * Handles one line of the SSE stream. If the line contains an event, prints the event and
     * returns the next offset.
     */
    private static OptionalLong printStreamLine(Session session, String line) throws IOException {
        if (!line.startsWith("data:") || line.length() <= "data:".length()) {
            return OptionalLong.empty();
        }
        var text = line.substring("data:".length()).strip();
        var entry = CheckedJson.read(() -> ApiClient.MAPPER.readTree(text));
        if (session.isJsonOutput()) {
            session.println(text);
        } else {
            printEntry(session, entry);
        }
        session.out().flush();
        return OptionalLong.of(entry.path("offset").asLong(0) + 1);
    }

    /** Returns a text such as "Stop by ada from 10.0.8.4, login laptop". */
    private static String formatAuditEvent(JsonNode event) {
        var credential = event.path("with").asString("");
        return "%s by %s from %s%s"
                .formatted(
                        event.path("what").asString(""),
                        event.path("who").asString(""),
                        event.path("from").asString(""),
                        credential.isEmpty() ? "" : ", " + credential);
    }

    private static void printEntry(Session session, JsonNode entry) {
        var fields = entry.path("event").deepCopy();
        if (fields instanceof ObjectNode object) {
            object.remove("type");
            object.remove("at");
        }
        session.println(
                "%6d  %s  %s %s  %s  %s"
                        .formatted(
                                entry.path("offset").asLong(0),
                                TextTable.formatValue(entry.path("at")),
                                entry.path("kind").asString(""),
                                entry.path("name").asString(""),
                                entry.path("event").path("type").asString(""),
                                entry.path("event")
                                                .path("type")
                                                .asString("")
                                                .equals(AUDIT_EVENT_TYPE)
                                        ? formatAuditEvent(entry.path("event"))
                                        : fields.isEmpty() ? "" : TextTable.formatValue(fields))
                        .stripTrailing());
    }
}
