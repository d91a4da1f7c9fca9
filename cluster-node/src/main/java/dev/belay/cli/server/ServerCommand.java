package dev.belay.cli.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Answer;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.cluster.ArmCommands;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.LoadTable;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.Table;
import dev.belay.cli.common.WaitLimit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code belay server …}. */
@Command(
        name = "server",
        description = "Manage the cluster's servers and witnesses.")
public final class ServerCommand extends ApiCommand {

    public ServerCommand(Environment environment) {
        super(environment);
    }

    @Command(description = "List all nodes.")
    int list() {
        return target.run(session -> {
            var answer = session.client().get("/servers");
            var notice =
                    session.json()
                            ? Optional.<String>empty()
                            : ArmCommands.notice(session.client().get("/disarm").body());
            if (!session.json()) {
                session.client()
                        .find("/cluster/encryption")
                        .ifPresent(state -> speech(answer.body(), state.body()));
            }
            session.print(
                    answer,
                    () -> {
                        notice.ifPresent(session::println);
                        open(answer.body()).ifPresent(session::println);
                        clocks(answer.body()).forEach(session::println);
                        cutOff(answer.body()).forEach(session::println);
                        votes(answer.body()).ifPresent(session::println);
                        Table.print(
                                session.out(),
                                answer.body(),
                                "name",
                                "role",
                                "state",
                                "health",
                                "voter",
                                "traffic",
                                "incarnation",
                                "memoryMiB",
                                "reservedMiB",
                                "qemu",
                                "vms",
                                "secondaries",
                                "api");
                    });
        });
    }

    /** Adds to each node how it speaks to the others. */
    private static void speech(JsonNode nodes, JsonNode encryption) {
        for (var told : encryption.path("nodes")) {
            var traffic = told.path("encrypted").asBoolean() ? "encrypted" : "plaintext";
            nodes.valueStream()
                    .filter(node -> node.path("name").equals(told.path("name")))
                    .forEach(node -> ((ObjectNode) node).put("traffic", traffic));
        }
    }

    /** A warning about nodes whose API answers anybody. */
    private static Optional<String> open(JsonNode nodes) {
        var open =
                nodes.valueStream()
                        .filter(node -> node.path("openToAll").asBoolean())
                        .map(node -> node.path("name").asText())
                        .toList();
        return open.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "NO AUTHENTICATION: the API on %s requires no token, so anyone who can reach it can stop and delete every VM. Set belay.http.token-file there"
                                .formatted(String.join(", ", open)));
    }

    /** A warning for each pair of nodes that do not hear each other. */
    private static List<String> cutOff(JsonNode nodes) {
        return nodes.valueStream()
                .flatMap(node -> {
                    var name = node.path("name").asText();
                    return node.path("cutOffFrom")
                            .valueStream()
                            .map(JsonNode::asText)
                            .filter(other -> name.compareTo(other) < 0)
                            .map(other ->
                                    "CUT OFF: %s and %s cannot reach each other, although other nodes can reach both. Check the network between them"
                                            .formatted(name, other));
                })
                .toList();
    }

    /** A warning if the next node that fails stops all VMs. */
    private static Optional<String> votes(JsonNode nodes) {
        var silent =
                nodes.valueStream()
                        .filter(node -> node.path("voter").asBoolean())
                        .filter(node -> !node.path("reachable").asBoolean())
                        .map(node -> node.path("name").asText())
                        .toList();
        boolean isNeeded = nodes.valueStream().anyMatch(node -> node.path("needed").asBoolean());
        return isNeeded && !silent.isEmpty()
                ? Optional.of(
                        "QUORUM AT RISK: with %s down, losing one more voting node breaks quorum and pauses all VMs. Bring all voting nodes back before you shut down another"
                                .formatted(String.join(" and ", silent)))
                : Optional.empty();
    }

    /** A warning for each clock that is far from that of the node that answers. */
    private static List<String> clocks(JsonNode nodes) {
        return nodes.valueStream()
                .filter(node -> node.path("clockAheadSeconds").isNumber())
                .map(node -> {
                    long ahead = node.path("clockAheadSeconds").asLong();
                    return "CLOCKS DIFFER: the clock on %s is %d s %s the queried node. Synchronize the clocks with NTP"
                            .formatted(
                                    node.path("name").asText(),
                                    Math.abs(ahead),
                                    ahead < 0 ? "behind" : "ahead of");
                })
                .toList();
    }

    @Command(
            description = {
                "Add a node: print the join command to run on the new machine.",
                "The join token is single-use and valid for one hour."
            })
    int add() {
        return target.run(session -> {
            var answer = session.client().change("POST", "/servers");
            var ticket = answer.body();
            var words = ticket.path("address").asText() + " " + ticket.path("token").asText();
            session.printLine(
                    answer, () -> "On the new machine, within an hour:  belay join " + words);
        });
    }

    @Command(
            description = {
                "Permanently remove a node from the cluster. Its name cannot be reused.",
                "Evacuate a server first (belay server maintenance). A failed server must be fenced."
            })
    int remove(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return target.run(session -> {
            var answer = session.client().change("DELETE", ApiPaths.server(name));
            var rest = Table.joined(answer.body().path("nodes"));
            session.printLine(
                    answer, () -> name + " was removed. Remaining cluster nodes: " + rest);
        });
    }

    @Command(description = "Show a node's details.")
    int show(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return target.run(session -> {
            var answer = session.client().get(ApiPaths.server(name));
            session.print(answer, () -> Table.printFields(session.out(), inLines(answer.body())));
        });
    }

    /** The same node, with a line for each of its parts. */
    private static JsonNode inLines(JsonNode node) {
        var parts = ApiClient.MAPPER.createObjectNode();
        for (var part : node.path("components")) {
            var why = part.path("why").asText();
            parts.put(
                    (part.path("kind").asText() + " " + part.path("name").asText()).strip(),
                    part.path("health").asText() + (why.isEmpty() ? "" : ": " + why));
        }
        return parts.isEmpty()
                ? node
                : node.<ObjectNode>deepCopy().<ObjectNode>set("components", parts);
    }

    @Command(
            description = "Release a server from quarantine so that it can receive VMs again.")
    int release(@Parameters(paramLabel = "<name>", description = "Server name") String name) {
        return target.run(session ->
                tell(session, session.client().change("POST", ApiPaths.server(name) + "/release")));
    }

    @Command(
            description = {
                "Put a server in maintenance mode and evacuate it. It receives no VMs until you activate it.",
                "VMs are live-migrated, unless they have a local disk or no other server can host them.",
                "VMs that cannot be migrated stay on the server and are listed."
            })
    int maintenance(
            @Parameters(paramLabel = "<name>", description = "Server name") String name,
            @Option(
                            names = "--restart-vms",
                            description =
                                    "Shut down VMs that cannot be live-migrated and start them on another server")
                    boolean restart,
            @Option(names = "--no-wait", description = "Do not wait for the evacuation to finish")
                    boolean noWait,
            @Option(
                            names = "--timeout",
                            paramLabel = "<seconds>",
                            converter = Durations.Seconds.class,
                            description =
                                    "Maximum time to wait. Default: 600, extended to cover copying disks or memory")
                    @Nullable Integer timeout) {
        return target.run(session -> {
            var path = ApiPaths.server(name);
            var query = restart ? "?restartVms=true" : "";
            var answer = session.client().change("POST", path + "/maintenance" + query);
            var limit = new WaitLimit(timeout, 600);
            var progress = new EvacuationProgress(session, path, name, restart, limit);
            tell(session, noWait ? answer : progress.untilEmpty());
        });
    }

    @Command(
            description = "Take a server out of maintenance mode so that it can receive VMs again.")
    int activate(@Parameters(paramLabel = "<name>", description = "Server name") String name) {
        return target.run(session ->
                tell(
                        session,
                        session.client().change("POST", ApiPaths.server(name) + "/activate")));
    }

    @Command(
            name = "confirm-off",
            description = {
                "Confirm that a server is powered off, so that its VMs fail over when its lease expires.",
                "Check the machine itself first. If it is still running, its VMs will be stopped there.",
                "WARNING: If the server is already fenced, Belay relies on your confirmation alone.",
                "If you are wrong, a lockstep VM may run twice (split brain)."
            })
    int confirmOff(
            @Parameters(paramLabel = "<name>", description = "Server name") String name,
            @Option(
                            names = "--yes-i-checked",
                            required = true,
                            description =
                                    "Confirm that you have personally checked that the server is off")
                    boolean checked) {
        return target.run(session -> {
            var body = ApiClient.MAPPER.createObjectNode().put("confirm", checked ? name : "");
            tell(session, session.client().post(ApiPaths.server(name) + "/confirm-off", body));
        });
    }

    @Command(
            description = {
                "Allow a node that lost its data directory to rejoin with an empty one.",
                "The node does not count toward quorum until it has caught up, so all other nodes must be up."
            })
    int readmit(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return target.run(session -> {
            tell(session, session.client().change("POST", ApiPaths.server(name) + "/readmit"));
            if (!session.json()) {
                session.println("Now start the node. It will catch up automatically.");
            }
        });
    }

    private static void tell(Session session, Answer answer) {
        var body = answer.body();
        var name = body.path("name").asText();
        var state = body.path("state").asText() + ". " + body.path("explanation").asText();
        session.printLine(answer, () -> name + ": " + state);
        if (!session.json()) {
            if (body.path("needed").asBoolean() && !body.path("maintenance").isNull()) {
                session.println(
                        "WARNING: do not power off %s yet. The cluster would lose quorum and pause all VMs."
                                .formatted(name));
            }
            warnings(body.path("maintenance")).forEach(session::println);
        }
    }

    private static List<String> warnings(JsonNode maintenance) {
        return maintenance
                .path("unprotected")
                .valueStream()
                .map(vm ->
                        "WARNING: %s has no redundancy, because no other server can host its secondary or mirror right now."
                                .formatted(vm.asText()))
                .toList();
    }

    @Command(
            description =
                    "Show a server's CPU, memory, disk and network load, and its free disk space.")
    int load(
            @Parameters(paramLabel = "<name>", description = "Server name") String name,
            @Mixin LoadTable table) {
        return target.run(session -> table.print(session, ApiPaths.server(name)));
    }

    @Command(
            description = "List the bridges that VMs can be attached to.")
    int bridges() {
        return target.run(
                session -> session.printTable(session.client().get("/bridges"), "name", "servers"));
    }
}
