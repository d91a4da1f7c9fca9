package dev.belay.doctor;

import dev.belay.cli.client.ApiClient;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/** Queries the local node's API to check its readiness and the clock skew between nodes. */
final class LocalNodeCheck implements Check {
    private static final String SUBJECT = "node";
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(3);
    private static final int UNAUTHORIZED = 401;

    sealed interface QueryResult {
        /** No process is listening on the API port. */
        record NotRunning() implements QueryResult {}

        /** The request failed, or the response is not JSON. */
        record Failure(String reason) implements QueryResult {}

        /**
         * The API requires a token or HTTPS. An HTTPS API is not contacted, so it is unknown
         * whether the node is running.
         */
        record CredentialsRequired() implements QueryResult {}

        /**
         * The node responded.
         *
         * @param readiness the response of the readiness endpoint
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
     * Creates a check. The timeout applies separately to each connection attempt and each response.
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
        return evaluate(queryOnce());
    }

    /** Returns false only if the connection to the node's API was refused. */
    boolean mayBeRunning() {
        return !(queryOnce() instanceof QueryResult.NotRunning);
    }

    /** Returns the local node's entry in the API's node list, if the query succeeded. */
    Optional<JsonNode> nodeStatus() {
        return queryOnce() instanceof QueryResult.Success success
                ? success.nodes()
                        .valueStream()
                        .filter(node -> node.path("name").asString("").equals(nodeName))
                        .findFirst()
                : Optional.empty();
    }

    /** Caches the result, because several checks use it. */
    private synchronized QueryResult queryOnce() {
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
            var nodesResponse = client.get(apiUri.resolve("servers"));
            if (nodesResponse.status() == UNAUTHORIZED) {
                return new QueryResult.CredentialsRequired();
            }
            var readinessResponse = client.get(apiUri.resolve("health/ready"));
            return readinessResponse.isMalformed() || nodesResponse.isMalformed()
                    ? new QueryResult.Failure("the response is not JSON")
                    : new QueryResult.Success(readinessResponse.body(), nodesResponse.body());
        } catch (ConnectException _) {
            return new QueryResult.NotRunning();
        } catch (IOException e) {
            return new QueryResult.Failure(String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return new QueryResult.Failure("the request timed out");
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
            case QueryResult.Failure failure ->
                    List.of(
                            Finding.bad(
                                    SUBJECT,
                                    "No valid response from the API: %s."
                                            .formatted(failure.reason()),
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
        if (!readiness.path("ready").asBoolean(false)) {
            return Finding.bad(
                    SUBJECT,
                    "Running, but not ready: %s."
                            .formatted(readiness.path("why").asString("no reason given")),
                    readiness.path("hint").asString("Wait and try again."));
        }
        var failoverDisabledReason = readiness.path("disarmed").stringValue(null);
        return failoverDisabledReason == null
                ? Finding.good(SUBJECT, "Running and ready.")
                : Finding.degraded(
                        SUBJECT,
                        "Running, but VMs will not fail over: %s."
                                .formatted(failoverDisabledReason),
                        "To re-enable automatic failover: belay arm");
    }

    private static Finding clockSkewFinding(JsonNode node) {
        long aheadSeconds = node.path("clockAheadSeconds").asLong(0);
        return Finding.degraded(
                "clock of " + node.path("name").asString(""),
                "%d s %s this machine's clock."
                        .formatted(
                                Math.abs(aheadSeconds), aheadSeconds < 0 ? "behind" : "ahead of"),
                "Enable NTP on both machines.");
    }
}
