package dev.belay.cli.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import dev.belay.os.TimeMark;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Predicate;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay cluster …}. */
@Command(
        name = "cluster",
        description = "Manage cluster traffic encryption and node keys.")
public final class ClusterCommand extends ApiCommand {
    private static final String ENCRYPTION = "/cluster/encryption";
    private static final Duration PAUSE = Duration.ofMillis(250);
    private static final Duration PATIENCE = Duration.ofSeconds(60);

    public ClusterCommand(Environment environment) {
        super(environment);
    }

    @Command(
            description = {
                "Encrypt all cluster traffic. Nodes switch over one by one while VMs keep running.",
                "Afterward, only the API and the 'belay join' port are reachable from outside the cluster."
            })
    int encrypt(
            @Option(names = "--off", description = "Turn encryption off") boolean off,
            @Option(
                            names = "--lost-key",
                            paramLabel = "<node>",
                            description =
                                    "With --off: a node that is down and has lost its data directory")
                    Optional<String> lostKey) {
        return target.run(session -> {
            if (lostKey.isPresent() && !off) {
                throw new CliException(
                        "A node that has lost its key cannot read encrypted traffic.",
                        "Add --off, then turn encryption on again once the node is back.");
            }
            var start = TimeMark.now();
            var query = lostKey.map(node -> "?lostKey=" + ApiPaths.encoded(node));
            session.client().change(off ? "DELETE" : "POST", ENCRYPTION + query.orElse(""));
            var answer = await(session, start, off ? ClusterCommand::isOff : ClusterCommand::isOn);
            session.printLine(answer, () -> outcome(answer.body(), off, start.elapsed()));
        });
    }

    @Command(
            name = "new-key",
            description = {
                "Rotate a node's key, for example after a leak. VMs keep running.",
                "All nodes must be up."
            })
    int newKey(@Parameters(paramLabel = "<node>", description = "Node name") String node) {
        return target.run(session -> {
            var start = TimeMark.now();
            var before = key(session.client().get(ENCRYPTION), node);
            session.client().change("POST", "/servers/" + ApiPaths.encoded(node) + "/new-key");
            session.report(
                    "Distributing the new key to the other nodes. This takes a few seconds …");
            while (true) {
                var answer = session.client().get(ENCRYPTION);
                if (!key(answer, node).equals(before)) {
                    long seconds = start.elapsed().toSeconds();
                    session.printLine(
                            answer, () -> "%s has a new key (%d s).".formatted(node, seconds));
                    return;
                }
                if (start.isOlderThan(PATIENCE)) {
                    throw new CliException(
                            "Timed out after %d s: %s is still using its old key."
                                    .formatted(PATIENCE.toSeconds(), node),
                            "The node keeps retrying. Check its log: journalctl -u belay-node");
                }
                Thread.sleep(PAUSE);
            }
        });
    }

    private static String key(Answer answer, String node) {
        return answer.body()
                .path("nodes")
                .valueStream()
                .filter(one -> one.path("name").asText().equals(node))
                .map(one -> one.path("key").asText())
                .findFirst()
                .orElse("");
    }

    private static Answer await(Session session, TimeMark start, Predicate<JsonNode> goal)
            throws InterruptedException {
        var told = "";
        while (true) {
            var answer = session.client().get(ENCRYPTION);
            boolean isAllThere =
                    answer.body().path("nodes").valueStream().allMatch(ClusterCommand::answers);
            // Who is off follows when it is back; the others are as far as they get without it.
            if (goal.test(answer.body())
                    || start.isOlderThan(PATIENCE)
                    || (!isAllThere && areOthersDone(answer.body()))) {
                return answer;
            }
            var now = state(answer.body());
            if (!now.equals(told)) {
                session.report(now);
                told = now;
            }
            Thread.sleep(PAUSE);
        }
    }

    private static boolean isOn(JsonNode state) {
        return state.path("closed").asBoolean()
                && state.path("nodes")
                        .valueStream()
                        .allMatch(node -> node.path("closed").asBoolean());
    }

    private static boolean isOff(JsonNode state) {
        return state.path("nodes")
                .valueStream()
                .noneMatch(node ->
                        node.path("encrypted").asBoolean() || node.path("closed").asBoolean());
    }

    private static boolean answers(JsonNode node) {
        return node.path("reachable").asBoolean();
    }

    private static boolean areOthersDone(JsonNode state) {
        boolean wanted = state.path("wanted").asBoolean();
        return state.path("nodes")
                .valueStream()
                .filter(ClusterCommand::answers)
                .allMatch(node ->
                        wanted ? !node.path("key").isNull() : !node.path("closed").asBoolean());
    }

    private static String state(JsonNode state) {
        var speaking = names(state, node -> node.path("encrypted").asBoolean());
        return speaking.isEmpty()
                ? "No node is encrypting all of its cluster traffic"
                : "Encryption is active on %s".formatted(join(speaking));
    }

    private static String outcome(JsonNode state, boolean off, Duration took) {
        var all = names(state, _ -> true);
        var away = names(state, node -> !answers(node));
        var seconds = String.format(Locale.ROOT, "%.0f s", took.toMillis() / 1000.0);
        if (off ? isOff(state) : isOn(state)) {
            return off
                    ? "Cluster traffic is no longer encrypted on %s (%s)."
                            .formatted(join(all), seconds)
                    : "Cluster traffic is encrypted on %s (%s). Only the API and the belay join port are reachable from outside the cluster."
                            .formatted(join(all), seconds);
        }
        if (!away.isEmpty()) {
            return off
                    ? "%s %s down. Traffic stays encrypted until all nodes are back."
                            .formatted(join(away), away.size() == 1 ? "is" : "are")
                    : "%s %s down. Until all nodes are back, encryption is incomplete and the ports stay open. Run this command again to check."
                            .formatted(join(away), away.size() == 1 ? "is" : "are");
        }
        throw new CliException(
                "Not all nodes have switched after %s. %s.".formatted(seconds, state(state)),
                "The nodes keep retrying. On the remaining nodes, check journalctl -u belay-node and run belay doctor.");
    }

    private static List<String> names(JsonNode state, Predicate<JsonNode> which) {
        return state.path("nodes")
                .valueStream()
                .filter(which)
                .map(node -> node.path("name").asText())
                .toList();
    }

    private static String join(List<String> names) {
        return names.size() < 2
                ? String.join("", names)
                : String.join(", ", names.subList(0, names.size() - 1)) + " and " + names.getLast();
    }

    @Command(
            description =
                    "Show each node's public key. Compare the output on two nodes to detect tampering in transit.")
    int keys() {
        return target.run(session -> {
            var answer = session.client().get(ENCRYPTION);
            var nodes = answer.body().path("nodes");
            session.print(
                    answer,
                    () -> Table.print(session.out(), nodes, "name", "key", "encrypted", "closed"));
        });
    }
}
