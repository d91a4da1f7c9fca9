package dev.belay.cli.cluster;

import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;

/**
 * Implements {@code belay cluster} and its subcommands for encryption. The API field "closed" is
 * true once a node has closed its unencrypted ports.
 */
@Command(
        name = "cluster",
        subcommands = {LinkCommand.class, CapacityCommand.class, ShutdownCommand.class},
        description =
                "Manage links, encryption, addresses and failover capacity; shut down or recover the cluster.")
public final class ClusterCommand extends ApiCommand {
    private static final String ENCRYPTION_PATH = "/cluster/encryption";
    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    public ClusterCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description = {
                "Encrypt all cluster traffic. Nodes switch over one by one while VMs keep running.",
                "Afterward, only the API and the 'belay join' port are reachable from outside the cluster."
            })
    int encrypt(
            @Option(names = "--off", description = "Turn encryption off") boolean disable,
            @Option(
                            names = "--lost-key",
                            paramLabel = "<node>",
                            description =
                                    "With --off: a node that is down and has lost its data directory")
                    Optional<String> nodeWithLostKey) {
        return connection.run(session -> {
            if (nodeWithLostKey.isPresent() && !disable) {
                throw new CliException(
                        "A node that has lost its key cannot read encrypted traffic.",
                        "Add --off, then turn encryption on again once the node is back.");
            }
            var start = TimeMark.now();
            var query = nodeWithLostKey.map(node -> "?lostKey=" + ApiPaths.encode(node));
            session.client()
                    .sendWithoutBody(
                            disable ? "DELETE" : "POST", ENCRYPTION_PATH + query.orElse(""));
            var response =
                    awaitEncryptionState(
                            session,
                            start,
                            disable
                                    ? ClusterCommand::isFullyUnencrypted
                                    : ClusterCommand::isFullyEncrypted);
            session.printSummary(
                    response, () -> describeOutcome(response.body(), disable, start.elapsed()));
        });
    }

    @Command(
            name = "new-key",
            description = {
                "Rotate a node's key, for example after a leak. VMs keep running.",
                "All nodes must be up."
            })
    int rotateKey(@Parameters(paramLabel = "<node>", description = "Node name") String node) {
        return connection.run(session -> {
            var start = TimeMark.now();
            var oldKey = publicKeyOf(session.client().get(ENCRYPTION_PATH), node);
            session.client()
                    .sendWithoutBody("POST", "/servers/" + ApiPaths.encode(node) + "/new-key");
            session.report(
                    "Distributing the new key to the other nodes. This takes a few seconds …");
            while (true) {
                var response = session.client().get(ENCRYPTION_PATH);
                if (!publicKeyOf(response, node).equals(oldKey)) {
                    long seconds = start.elapsed().toSeconds();
                    session.printSummary(
                            response, () -> "%s has a new key (%d s).".formatted(node, seconds));
                    return;
                }
                if (start.isOlderThan(TIMEOUT)) {
                    throw new CliException(
                            "Timed out after %d s: %s is still using its old key."
                                    .formatted(TIMEOUT.toSeconds(), node),
                            "The node keeps retrying. Check its log: journalctl -u belay-node");
                }
                Thread.sleep(POLL_INTERVAL);
            }
        });
    }

    private static String publicKeyOf(Response response, String node) {
        return response.body()
                .path("nodes")
                .valueStream()
                .filter(entry -> entry.path("name").asString("").equals(node))
                .map(entry -> entry.path("key").asString(""))
                .findFirst()
                .orElse("");
    }

    private static Response awaitEncryptionState(
            Session session, TimeMark start, Predicate<JsonNode> isDone)
            throws InterruptedException {
        var lastProgress = "";
        while (true) {
            var response = session.client().get(ENCRYPTION_PATH);
            boolean allReachable =
                    response.body()
                            .path("nodes")
                            .valueStream()
                            .allMatch(ClusterCommand::isReachable);
            // Do not wait for nodes that are down. The change completes by itself when they return.
            if (isDone.test(response.body())
                    || start.isOlderThan(TIMEOUT)
                    || (!allReachable && areReachableNodesReadyToSwitch(response.body()))) {
                return response;
            }
            var progress = describeProgress(response.body());
            if (!progress.equals(lastProgress)) {
                session.report(progress);
                lastProgress = progress;
            }
            Thread.sleep(POLL_INTERVAL);
        }
    }

    private static boolean isFullyEncrypted(JsonNode state) {
        return state.path("closed").asBoolean(false)
                && state.path("nodes")
                        .valueStream()
                        .allMatch(node -> node.path("closed").asBoolean(false));
    }

    private static boolean isFullyUnencrypted(JsonNode state) {
        return state.path("nodes")
                .valueStream()
                .noneMatch(node ->
                        node.path("encrypted").asBoolean(false)
                                || node.path("closed").asBoolean(false));
    }

    private static boolean isReachable(JsonNode node) {
        return node.path("reachable").asBoolean(false);
    }

    /**
     * Returns whether each reachable node has published its key (to turn encryption on) or reopened
     * its unencrypted ports (to turn it off).
     */
    private static boolean areReachableNodesReadyToSwitch(JsonNode state) {
        boolean isEncryptionDesired = state.path("wanted").asBoolean(false);
        return state.path("nodes")
                .valueStream()
                .filter(ClusterCommand::isReachable)
                .allMatch(node ->
                        isEncryptionDesired
                                ? !node.path("key").isNull()
                                : !node.path("closed").asBoolean(false));
    }

    private static String describeProgress(JsonNode state) {
        var encryptedNodes = nodeNames(state, node -> node.path("encrypted").asBoolean(false));
        return encryptedNodes.isEmpty()
                ? "No node is encrypting all of its cluster traffic"
                : "Encryption is active on %s".formatted(formatList(encryptedNodes));
    }

    private static String describeOutcome(JsonNode state, boolean disable, Duration elapsed) {
        var allNodes = nodeNames(state, _ -> true);
        var unreachable = nodeNames(state, node -> !isReachable(node));
        var elapsedText = String.format(Locale.ROOT, "%.0f s", elapsed.toMillis() / 1000.0);
        if (disable ? isFullyUnencrypted(state) : isFullyEncrypted(state)) {
            return disable
                    ? "Cluster traffic is no longer encrypted on %s (%s)."
                            .formatted(formatList(allNodes), elapsedText)
                    : "Cluster traffic is encrypted on %s (%s). Only the API and the belay join port are reachable from outside the cluster."
                            .formatted(formatList(allNodes), elapsedText);
        }
        if (!unreachable.isEmpty()) {
            return disable
                    ? "%s %s down. Traffic stays encrypted until all nodes are back."
                            .formatted(
                                    formatList(unreachable), unreachable.size() == 1 ? "is" : "are")
                    : "%s %s down. Until all nodes are back, encryption is incomplete and the ports stay open. Run this command again to check."
                            .formatted(
                                    formatList(unreachable),
                                    unreachable.size() == 1 ? "is" : "are");
        }
        throw new CliException(
                "Not all nodes have switched after %s. %s."
                        .formatted(elapsedText, describeProgress(state)),
                "The nodes keep retrying. Each needs wg and WireGuard. On the remaining nodes, run belay doctor, which checks both, and see journalctl -u belay-node.");
    }

    private static List<String> nodeNames(JsonNode state, Predicate<JsonNode> filter) {
        return state.path("nodes")
                .valueStream()
                .filter(filter)
                .map(node -> node.path("name").asString(""))
                .toList();
    }

    private static String formatList(List<String> names) {
        return names.size() < 2
                ? String.join("", names)
                : String.join(", ", names.subList(0, names.size() - 1)) + " and " + names.getLast();
    }

    @Command(
            description =
                    "Show each node's public key. Compare the output on two nodes to detect tampering in transit.")
    int keys() {
        return connection.run(session -> {
            var response = session.client().get(ENCRYPTION_PATH);
            var nodes = response.body().path("nodes");
            session.print(
                    response,
                    () ->
                            TextTable.print(
                                    session.out(), nodes, "name", "key", "encrypted", "closed"));
        });
    }

    @Command(description = "Show the cluster links, with their state, loss and round-trip time.")
    int links() {
        return connection.run(LinkCommand::list);
    }
}
