package dev.belay.doctor;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What the node that runs here says through its API. */
final class LocalNodeCheck implements Check {
    private static final String SUBJECT = "node";
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(3);
    private static final int UNAUTHORIZED = 401;

    sealed interface QueryResult {
        /** Nobody listens there. */
        record NotRunning() implements QueryResult {}

        /** Something listens there, and does not answer as a node. */
        record InvalidResponse(String reason) implements QueryResult {}

        /** The node answers only those who have its token, or trust its certificate. */
        record CredentialsRequired() implements QueryResult {}

        /**
         * @param readiness whether the node can do its work, or the problem that says why not
         * @param nodes all nodes of the cluster
         */
        record Success(JsonNode readiness, JsonNode nodes) implements QueryResult {}
    }

    private final URI apiUri;
    private final String nodeName;
    private final Duration timeout;

    /** Guarded by this. */
    private @Nullable QueryResult cachedResult;

    LocalNodeCheck(DoctorContext context) {
        this(context.apiUri(), context.settings().self().name().value(), DEFAULT_TIMEOUT);
    }

    /**
     * @param timeout how long the node may take to connect, and to answer
     */
    LocalNodeCheck(URI apiUri, String nodeName, Duration timeout) {
        this.apiUri = apiUri;
        this.nodeName = nodeName;
        this.timeout = timeout;
    }

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return evaluate(cachedQuery());
    }

    /** Whether something answers where this node would, be it only to those who have its token. */
    boolean isRunning() {
        return !(cachedQuery() instanceof QueryResult.NotRunning);
    }

    /** How the cluster sees this node, if it runs and answers. */
    Optional<JsonNode> nodeStatus() {
        return cachedQuery() instanceof QueryResult.Success success
                ? success.nodes()
                        .valueStream()
                        .filter(node -> node.path("name").asText().equals(nodeName))
                        .findFirst()
                : Optional.empty();
    }

    /** Asks the node only once, as several checks want to know. */
    private synchronized QueryResult cachedQuery() {
        var result = cachedResult;
        if (result == null) {
            result = query();
            cachedResult = result;
        }
        return result;
    }

    private QueryResult query() {
        if (apiUri.getScheme().equals("https")) {
            return new QueryResult.CredentialsRequired();
        }
        try {
            var client = new ApiClient.SingleRequestClient(timeout, timeout);
            var nodes = client.get(apiUri.resolve("servers"));
            if (nodes.status() == UNAUTHORIZED) {
                return new QueryResult.CredentialsRequired();
            }
            var readiness = client.get(apiUri.resolve("health/ready"));
            return readiness.isMalformed() || nodes.isMalformed()
                    ? new QueryResult.InvalidResponse("the response is not JSON")
                    : new QueryResult.Success(readiness.body(), nodes.body());
        } catch (ConnectException _) {
            return new QueryResult.NotRunning();
        } catch (IOException e) {
            return new QueryResult.InvalidResponse(String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return new QueryResult.InvalidResponse("the request timed out");
        }
    }

    static List<Finding> evaluate(QueryResult result) {
        return switch (result) {
            case QueryResult.NotRunning _ ->
                    List.of(
                            Finding.unknown(
                                    SUBJECT,
                                    "No node is running on this machine.",
                                    "Start it: systemctl start belay-node. If it exits again, check journalctl -u belay-node."));
            case QueryResult.CredentialsRequired _ ->
                    List.of(
                            Finding.unknown(
                                    SUBJECT,
                                    "Not checked, because the API requires a token or a trusted certificate.",
                                    "Check it manually: belay server list --api <url> --token-file <file> --ca-file <file>"));
            case QueryResult.InvalidResponse invalid ->
                    List.of(
                            Finding.bad(
                                    SUBJECT,
                                    "No valid response from the API: %s.".formatted(invalid.reason()),
                                    "Check the log: journalctl -u belay-node"));
            case QueryResult.Success success -> evaluate(success);
        };
    }

    private static List<Finding> evaluate(QueryResult.Success success) {
        var findings = new ArrayList<Finding>();
        findings.add(readinessFinding(success.readiness()));
        success.nodes()
                .valueStream()
                .filter(node -> node.path("clockAheadSeconds").isNumber())
                .map(LocalNodeCheck::clockSkewFinding)
                .forEach(findings::add);
        return findings;
    }

    private static Finding readinessFinding(JsonNode readiness) {
        if (!readiness.path("ready").asBoolean()) {
            return Finding.bad(
                    SUBJECT,
                    "Running, but not ready: %s."
                            .formatted(readiness.path("why").asText("no reason given")),
                    readiness.path("hint").asText("Wait and try again."));
        }
        var failoverDisabledReason = readiness.path("disarmed").textValue();
        return failoverDisabledReason == null
                ? Finding.good(SUBJECT, "Running and ready.")
                : Finding.poor(
                        SUBJECT,
                        "Running, but VMs will not fail over: %s.".formatted(failoverDisabledReason),
                        "To re-enable automatic failover: belay arm");
    }

    private static Finding clockSkewFinding(JsonNode node) {
        long aheadSeconds = node.path("clockAheadSeconds").asLong();
        return Finding.poor(
                "clock of " + node.path("name").asText(),
                "%d s %s this machine's clock."
                        .formatted(Math.abs(aheadSeconds), aheadSeconds < 0 ? "behind" : "ahead of"),
                "Enable NTP on both machines.");
    }
}
