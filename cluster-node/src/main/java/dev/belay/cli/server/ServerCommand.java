package dev.belay.cli.server;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.ApiClient.Response;
import dev.belay.cli.client.ApiPaths;
import dev.belay.cli.client.CliException;
import dev.belay.cli.cluster.ArmCommands;
import dev.belay.cli.common.ApiCommand;
import dev.belay.cli.common.Durations;
import dev.belay.cli.common.Environment;
import dev.belay.cli.common.Session;
import dev.belay.cli.common.TextTable;
import dev.belay.cli.common.UsageTable;
import dev.belay.cli.common.WaitLimit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/** Implements {@code belay server}, which manages the cluster's nodes. */
@Command(name = "server", description = "Manage the cluster's servers and witnesses.")
public final class ServerCommand extends ApiCommand {

    public ServerCommand(Environment environment) {
        super(environment);
    }

    @Command(description = "List all nodes.")
    int list() {
        return connection.run(session -> {
            var response = session.client().get("/servers");
            var disarmedNotice =
                    session.isJsonOutput()
                            ? Optional.<String>empty()
                            : ArmCommands.disarmedNotice(session.client().get("/disarm").body());
            if (!session.isJsonOutput()) {
                session.client()
                        .getIfExists("/cluster/encryption")
                        .ifPresent(
                                encryption -> addTrafficColumn(response.body(), encryption.body()));
            }
            session.print(
                    response,
                    () -> {
                        disarmedNotice.ifPresent(session::println);
                        noAuthenticationWarning(response.body()).ifPresent(session::println);
                        clockSkewWarnings(response.body()).forEach(session::println);
                        partitionWarnings(response.body()).forEach(session::println);
                        quorumWarning(response.body()).ifPresent(session::println);
                        TextTable.print(
                                session.out(),
                                response.body(),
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

    private static void addTrafficColumn(JsonNode nodes, JsonNode encryption) {
        for (var entry : encryption.path("nodes")) {
            var traffic = entry.path("encrypted").asBoolean(false) ? "encrypted" : "plaintext";
            nodes.valueStream()
                    .filter(node -> node.path("name").equals(entry.path("name")))
                    .forEach(node -> ((ObjectNode) node).put("traffic", traffic));
        }
    }

    private static Optional<String> noAuthenticationWarning(JsonNode nodes) {
        var nodesWithoutAuth =
                nodes.valueStream()
                        .filter(node -> node.path("openToAll").asBoolean(false))
                        .map(node -> node.path("name").asString(""))
                        .toList();
        return nodesWithoutAuth.isEmpty()
                ? Optional.empty()
                : Optional.of(
                        "NO AUTHENTICATION: the API on %s requires no token, so anyone who can reach it can stop and delete every VM. Set belay.http.token-file there"
                                .formatted(String.join(", ", nodesWithoutAuth)));
    }

    private static List<String> partitionWarnings(JsonNode nodes) {
        return nodes.valueStream()
                .flatMap(node -> {
                    var name = node.path("name").asString("");
                    return node.path("cutOffFrom")
                            .valueStream()
                            .map(item -> item.asString(""))
                            .filter(peer -> name.compareTo(peer) < 0)
                            .map(peer ->
                                    "CUT OFF: %s and %s cannot reach each other, although other nodes can reach both. Check the network between them"
                                            .formatted(name, peer));
                })
                .toList();
    }

    /**
     * Returns a warning if a voter is down and one more failure would break the quorum. The API
     * marks a node as {@code needed} if the quorum depends on it.
     */
    private static Optional<String> quorumWarning(JsonNode nodes) {
        var unreachableVoters =
                nodes.valueStream()
                        .filter(node -> node.path("voter").asBoolean(false))
                        .filter(node -> !node.path("reachable").asBoolean(false))
                        .map(node -> node.path("name").asString(""))
                        .toList();
        boolean hasCriticalVoter =
                nodes.valueStream().anyMatch(node -> node.path("needed").asBoolean(false));
        return hasCriticalVoter && !unreachableVoters.isEmpty()
                ? Optional.of(
                        "QUORUM AT RISK: with %s down, losing one more voting node breaks quorum and pauses VMs. Bring all voting nodes back before you shut down another"
                                .formatted(String.join(" and ", unreachableVoters)))
                : Optional.empty();
    }

    private static List<String> clockSkewWarnings(JsonNode nodes) {
        return nodes.valueStream()
                .filter(node -> node.path("clockAheadSeconds").isNumber())
                .map(node -> {
                    long aheadSeconds = node.path("clockAheadSeconds").asLong(0);
                    return "CLOCKS DIFFER: the clock on %s is %d s %s the clock on the node you are connected to. Synchronize the clocks with NTP"
                            .formatted(
                                    node.path("name").asString(""),
                                    Math.abs(aheadSeconds),
                                    aheadSeconds < 0 ? "behind" : "ahead of");
                })
                .toList();
    }

    @Command(
            description = {
                "Add a node: print the join command to run on the new machine.",
                "The join token is single-use and valid for one hour."
            })
    int add() {
        return connection.run(session -> {
            var response = session.client().sendWithoutBody("POST", "/servers");
            var body = response.body();
            var joinArguments =
                    body.path("address").asString("") + " " + body.path("token").asString("");
            session.printSummary(
                    response,
                    () -> "On the new machine, within an hour:  belay join " + joinArguments);
        });
    }

    @Command(
            description = {
                "Permanently remove a node from the cluster. Its name cannot be reused.",
                "Before you remove a server, evacuate it (belay server maintenance). A failed server must be fenced first."
            })
    int remove(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return connection.run(session -> {
            var response = session.client().sendWithoutBody("DELETE", ApiPaths.server(name));
            var remainingNodes = TextTable.joinWithCommas(response.body().path("nodes"));
            session.printSummary(
                    response,
                    () -> name + " was removed. Remaining cluster nodes: " + remainingNodes);
        });
    }

    @Command(description = "Show a node's details.")
    int show(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return connection.run(session -> {
            var response = session.client().get(ApiPaths.server(name));
            session.print(
                    response,
                    () ->
                            TextTable.printFields(
                                    session.out(), withComponentsAsObject(response.body())));
        });
    }

    /**
     * Converts the {@code components} array to an object, because {@link TextTable#printFields}
     * prints an object on several lines but an array on a single line.
     */
    private static JsonNode withComponentsAsObject(JsonNode node) {
        var components = ApiClient.MAPPER.createObjectNode();
        for (var component : node.path("components")) {
            var reason = component.path("why").asString("");
            components.put(
                    (component.path("kind").asString("")
                                    + " "
                                    + component.path("name").asString(""))
                            .strip(),
                    component.path("health").asString("")
                            + (reason.isEmpty() ? "" : ": " + reason));
        }
        return components.isEmpty()
                ? node
                : node.asObject().deepCopy().set("components", components);
    }

    @Command(description = "Release a server from quarantine so that it can receive VMs again.")
    int release(@Parameters(paramLabel = "<name>", description = "Server name") String name) {
        return connection.run(session ->
                printServerState(
                        session,
                        session.client()
                                .sendWithoutBody("POST", ApiPaths.server(name) + "/release")));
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
                    boolean restartVms,
            @Option(names = "--no-wait", description = "Do not wait for the evacuation to finish")
                    boolean noWait,
            @Option(
                            names = "--timeout",
                            paramLabel = "<seconds>",
                            converter = Durations.SecondsConverter.class,
                            description =
                                    "Maximum time to wait. Default: 600, extended to cover copying disks or memory")
                    @Nullable Integer timeoutSeconds) {
        return connection.run(session -> {
            var path = ApiPaths.server(name);
            var query = restartVms ? "?restartVms=true" : "";
            var response = session.client().sendWithoutBody("POST", path + "/maintenance" + query);
            var waitLimit = new WaitLimit(timeoutSeconds, 600);
            var progress = new EvacuationProgress(session, path, name, restartVms, waitLimit);
            printServerState(session, noWait ? response : progress.awaitEvacuated());
        });
    }

    @Command(
            description = "Take a server out of maintenance mode so that it can receive VMs again.")
    int activate(@Parameters(paramLabel = "<name>", description = "Server name") String name) {
        return connection.run(session ->
                printServerState(
                        session,
                        session.client()
                                .sendWithoutBody("POST", ApiPaths.server(name) + "/activate")));
    }

    @Command(
            name = "confirm-off",
            description = {
                "Confirm that a server is powered off, so that its VMs fail over when its lease expires.",
                "Check the machine itself first. If it is still running, its VMs will be stopped there.",
                "A lockstep VM, or a VM whose only disk copy is there, can run without a lease. For these, confirm again once the server is fenced.",
                "A server that has left the cluster is accepted while a VM waits for it.",
                "WARNING: Belay then relies on your confirmation alone. If you are wrong, such a VM may run twice (split brain)."
            })
    int confirmOff(
            @Parameters(paramLabel = "<name>", description = "Server name") String name,
            @Option(
                            names = "--yes-i-checked",
                            required = true,
                            description =
                                    "Confirm that you have personally checked that the server is off")
                    boolean userConfirmed,
            @Option(
                            names = "--seen",
                            paramLabel = "<state>",
                            description =
                                    "The server's state when you checked it. With any but fenced, the command only begins the fencing, and is safe to repeat. Default: its current state")
                    Optional<String> seenState) {
        return connection.run(session -> {
            var body =
                    ApiClient.MAPPER.createObjectNode().put("confirm", userConfirmed ? name : "");
            var current = session.client().get(ApiPaths.server(name)).body();
            body.put("state", seenState.orElse(current.path("state").asString("")))
                    .put("incarnation", current.path("incarnation").asInt(0));
            var response =
                    postConfirmation(session, name, body, current.path("state").asString(""));
            printServerState(session, response);
            if (!session.isJsonOutput()
                    && !response.body().path("state").asString("").equals("fenced")) {
                session.println(
                        "Check 'belay status' in a few seconds. A VM that can run without a lease needs a second confirmation once %s is fenced, with --seen fenced."
                                .formatted(name));
            }
            if (!session.isJsonOutput()
                    && current.path("state").asString("").equals("fenced")
                    && !seenState.orElse("fenced").equals("fenced")) {
                session.println(
                        "Nothing more was confirmed, because %s is fenced by now. If a VM still waits, check the server again and use --seen fenced."
                                .formatted(name));
            }
        });
    }

    @Command(
            description = {
                "Allow a node that lost its data to rejoin with an empty data directory.",
                "The node does not count toward quorum until it has caught up, so all other nodes must be up."
            })
    int readmit(@Parameters(paramLabel = "<name>", description = "Node name") String name) {
        return connection.run(session -> {
            printServerState(
                    session,
                    session.client().sendWithoutBody("POST", ApiPaths.server(name) + "/readmit"));
            if (!session.isJsonOutput()) {
                session.println("Now start the node. It will catch up automatically.");
            }
        });
    }

    /** Belay 0.4.0 rejects the state, so this command compares it instead. */
    private static Response postConfirmation(
            Session session, String name, ObjectNode body, String currentState)
            throws InterruptedException {
        var path = ApiPaths.server(name) + "/confirm-off";
        try {
            return session.client().post(path, body);
        } catch (CliException e) {
            if (!e.invalidFields().contains("incarnation")
                    || !body.path("state").asString("").equals(currentState)) {
                throw e;
            }
            return session.client().post(path, body.retain("confirm"));
        }
    }

    private static void printServerState(Session session, Response response) {
        var body = response.body();
        var name = body.path("name").asString("");
        var state = body.path("state").asString("") + ". " + body.path("explanation").asString("");
        session.printSummary(response, () -> name + ": " + state);
        if (!session.isJsonOutput()) {
            if (body.path("needed").asBoolean(false) && !body.path("maintenance").isNull()) {
                session.println(
                        "WARNING: do not power off %s yet. The cluster would lose quorum and pause VMs."
                                .formatted(name));
            }
            redundancyWarnings(body.path("maintenance")).forEach(session::println);
        }
    }

    private static List<String> redundancyWarnings(JsonNode maintenance) {
        return maintenance
                .path("unprotected")
                .valueStream()
                .map(vm ->
                        "WARNING: %s has no redundancy, because no other server can host its secondary or mirror right now."
                                .formatted(vm.asString("")))
                .toList();
    }

    @Command(
            description =
                    "Show a server's CPU, memory, disk and network load, and its free disk space.")
    int load(
            @Parameters(paramLabel = "<name>", description = "Server name") String name,
            @Mixin UsageTable table) {
        return connection.run(session -> table.print(session, ApiPaths.server(name)));
    }

    @Command(description = "List the bridges that VMs can be attached to.")
    int bridges() {
        return connection.run(
                session -> session.printTable(session.client().get("/bridges"), "name", "servers"));
    }
}
