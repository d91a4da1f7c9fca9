package dev.belay.cluster.liveness;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Gatherers;
import java.util.stream.Stream;

/**
 * Node-local status that other nodes fetch through the {@link LivenessPort}. Failover does not
 * depend on this report.
 *
 * @param consoleUrl the external URL of the node's web console; may be empty
 * @param hasUndeliveredAlerts whether this node has queued alerts. If this node fails, another node
 *     has to send them.
 * @param concerns the problems that this node has detected locally
 * @param sentAlerts the IDs of the open problems that this node has sent an alert for
 */
public record NodeReport(
        String consoleUrl,
        boolean hasUndeliveredAlerts,
        List<Concern> concerns,
        Set<String> sentAlerts) {

    /** The request line, which is also the prefix of the reply. */
    static final String REQUEST = LivenessPort.PROTOCOL + " report";

    static final int MAX_LENGTH = 64 * 1024;

    private static final int FIELDS_PER_CONCERN = 5;

    /** Takes the place of a concern. Belay 0.4.0 skips it, because it has no slash. */
    private static final String SENT_ALERT = "sent";

    /** The resolution of any further alert may be sent twice. */
    private static final int MAX_SENT_ALERTS = 200;

    public NodeReport {
        concerns = List.copyOf(concerns);
        sentAlerts = Set.copyOf(sentAlerts);
    }

    public NodeReport(String consoleUrl, boolean hasUndeliveredAlerts, List<Concern> concerns) {
        this(consoleUrl, hasUndeliveredAlerts, concerns, Set.of());
    }

    String toLine() {
        return Stream.of(
                        Stream.of(consoleUrl, String.valueOf(hasUndeliveredAlerts)),
                        concerns.stream()
                                .flatMap(concern ->
                                        Stream.of(
                                                concern.id(),
                                                concern.kind().name(),
                                                concern.title(),
                                                concern.explanation(),
                                                concern.remedy())),
                        sentAlerts.stream()
                                .sorted()
                                .limit(MAX_SENT_ALERTS)
                                .flatMap(id -> Stream.of(SENT_ALERT, id, "", "", "")))
                .flatMap(fields -> fields)
                .map(field -> URLEncoder.encode(field, UTF_8))
                .collect(joining(" ", REQUEST + " ", ""));
    }

    /**
     * Parses the output of {@link #toLine}. Returns empty for any other input, such as a refusal.
     */
    static Optional<NodeReport> parse(String line) {
        try {
            var fields =
                    Stream.of(line.split(" ", -1))
                            .skip(2)
                            .map(field -> URLDecoder.decode(field, UTF_8))
                            .toList();
            if (!line.startsWith(REQUEST + " ") || fields.size() % FIELDS_PER_CONCERN != 2) {
                return Optional.empty();
            }
            var records =
                    fields.stream()
                            .skip(2)
                            .gather(Gatherers.windowFixed(FIELDS_PER_CONCERN))
                            .toList();
            var sentAlerts =
                    records.stream()
                            .filter(values -> values.getFirst().equals(SENT_ALERT))
                            .map(values -> values.get(1))
                            .collect(Collectors.toSet());
            var concerns =
                    records.stream()
                            .filter(values -> values.getFirst().contains("/"))
                            .map(values ->
                                    values.getFirst().startsWith(Concern.DRILL_ID_PREFIX)
                                            ? Concern.drillInProgress(
                                                    new ServerName(
                                                            values.getFirst()
                                                                    .substring(
                                                                            Concern.DRILL_ID_PREFIX
                                                                                    .length())))
                                            : Concern.notice(
                                                    values.get(0),
                                                    Concern.Kind.valueOf(values.get(1)),
                                                    values.get(2),
                                                    values.get(3),
                                                    values.get(4)))
                            .toList();
            return Optional.of(
                    new NodeReport(
                            fields.get(0),
                            Boolean.parseBoolean(fields.get(1)),
                            concerns,
                            sentAlerts));
        } catch (IllegalArgumentException _) {
            return Optional.empty();
        }
    }
}
