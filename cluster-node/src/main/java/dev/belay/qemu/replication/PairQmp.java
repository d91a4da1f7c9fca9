package dev.belay.qemu.replication;

import dev.belay.model.ReplicaId;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpException;
import dev.belay.qemu.replica.QemuCommand;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs the QMP (QEMU Machine Protocol) commands that inspect and dismantle the replication between
 * a local QEMU and its peer on another server. In this class, "node" means a QEMU block node. All
 * commands block and have a timeout.
 */
public final class PairQmp {
    public static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

    /**
     * QEMU stops reading its socket, even for out-of-band commands, when eight commands are
     * pending.
     */
    private static final int MAX_PENDING_COMMANDS = 6;

    /**
     * A {@link #yank} attempt fails if a connection closes concurrently. Each connection can cause
     * one such failure, so this limit must exceed the number of connections to the peer.
     */
    private static final int MAX_YANK_ATTEMPTS = 20;

    private final ReplicaId replicaId;
    private final Supplier<@Nullable QmpClient> currentClient;
    private final Duration timeout;

    public PairQmp(ReplicaId replicaId, Supplier<@Nullable QmpClient> currentClient) {
        this(replicaId, currentClient, DEFAULT_TIMEOUT);
    }

    private PairQmp(
            ReplicaId replicaId, Supplier<@Nullable QmpClient> currentClient, Duration timeout) {
        this.replicaId = replicaId;
        this.currentClient = currentClient;
        this.timeout = timeout;
    }

    public PairQmp withTimeout(Duration newTimeout) {
        return new PairQmp(replicaId, currentClient, newTimeout);
    }

    public QmpClient client() {
        var connection = currentClient.get();
        if (connection == null) {
            throw QmpException.of(
                    QmpException.Kind.NOT_SENT,
                    "connect",
                    "QEMU for " + replicaId + " is not responding");
        }
        return connection;
    }

    private JsonNode run(String command, ObjectNode arguments, Duration commandTimeout) {
        return Await.result(client().execute(command, arguments, commandTimeout));
    }

    public JsonNode run(String command, ObjectNode arguments) {
        return run(command, arguments, timeout);
    }

    public JsonNode run(String command) {
        return run(command, QmpClient.arguments());
    }

    JsonNode runOutOfBand(String command, ObjectNode arguments) {
        return Await.result(client().executeOutOfBand(command, arguments, DEFAULT_TIMEOUT));
    }

    /**
     * Runs a command and returns false if QEMU rejects it, which usually means that its target does
     * not exist.
     */
    public boolean tryRun(String command, ObjectNode arguments, Duration commandTimeout) {
        try {
            run(command, arguments, commandTimeout);
            return true;
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Closes the matching connections immediately, even if QEMU's main loop is blocked on them.
     * QEMU rejects the whole command if a listed connection no longer exists. In that case, this
     * method lists the connections again and retries.
     */
    public void yank(Predicate<JsonNode> filter) {
        for (int attempt = 1; ; attempt++) {
            var arguments = QmpClient.arguments();
            var instances = arguments.putArray("instances");
            for (var instance : runOutOfBand("query-yank", QmpClient.arguments())) {
                if (filter.test(instance)) {
                    instances.add(instance);
                }
            }
            if (instances.isEmpty()) {
                return;
            }
            try {
                runOutOfBand("yank", arguments);
                return;
            } catch (QmpException e) {
                if (!e.errorClass().equals("DeviceNotFound") || attempt == MAX_YANK_ATTEMPTS) {
                    throw e;
                }
            }
        }
    }

    /**
     * Closes the migration connection and the given character devices. The first attempt assumes
     * that all of them exist. If QEMU rejects it, only the existing connections are closed.
     */
    public void yankMigration(List<String> chardevs) {
        var arguments = QmpClient.arguments();
        var instances = arguments.putArray("instances");
        instances.addObject().put("type", "migration");
        chardevs.forEach(id -> instances.addObject().put("type", "chardev").put("id", id));
        try {
            runOutOfBand("yank", arguments);
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            yank(instances.valueStream().toList()::contains);
        }
    }

    /** Returns each block node's children, as a map from child role to node name. */
    public Map<String, Map<String, String>> blockNodes() {
        var childrenByNode = new HashMap<String, Map<String, String>>();
        for (var node : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (!node.has("children")) {
                return blockNodesFromDebugGraph();
            }
            var children = new TreeMap<String, String>();
            for (var child : node.path("children")) {
                children.put(
                        child.path("child").asString(""), child.path("node-name").asString(""));
            }
            childrenByNode.put(node.path("node-name").asString(""), children);
        }
        return childrenByNode;
    }

    /**
     * Implements {@link #blockNodes} for QEMU before 10.1, which libvirt VMs may use. In those
     * versions, only the debug block graph reports a node's children.
     */
    private Map<String, Map<String, String>> blockNodesFromDebugGraph() {
        var graph = run("x-debug-query-block-graph");
        var names = new HashMap<JsonNode, String>();
        var childrenByNode = new HashMap<String, Map<String, String>>();
        for (var node : graph.path("nodes")) {
            if (node.path("type").asString("").equals("block-driver")) {
                names.put(node.path("id"), node.path("name").asString(""));
                childrenByNode.put(node.path("name").asString(""), new TreeMap<>());
            }
        }
        for (var edge : graph.path("edges")) {
            var children = childrenByNode.get(names.get(edge.path("parent")));
            var child = names.get(edge.path("child"));
            if (children != null && child != null) {
                children.put(edge.path("name").asString(""), child);
            }
        }
        return childrenByNode;
    }

    public boolean isVersionAtLeast(int major, int minor) {
        var version = run("query-version").path("qemu");
        int actualMajor = version.path("major").asInt(0);
        return actualMajor > major
                || (actualMajor == major && version.path("minor").asInt(0) >= minor);
    }

    /**
     * Returns whether a secondary's overlays, which hold its writes since the last checkpoint, have
     * been merged into its disk. The merge starts when the secondary takes over. QEMU lists no job
     * for the merge, so this method inspects the children of the disk's replication node, which is
     * named {@code childs<diskIndex>}.
     */
    public static boolean areOverlaysMerged(Map<String, Map<String, String>> nodes, int diskIndex) {
        var children = nodes.get("childs" + diskIndex);
        return children == null
                || List.copyOf(children.values())
                        .equals(List.of(PairQemuArguments.parentNodeName(diskIndex)));
    }

    /**
     * Returns true if the overlay merge has not started or has failed. While the merge runs, QEMU
     * inserts an internal node above the overlays.
     */
    static boolean isOverlayMergeStopped(Map<String, Map<String, String>> nodes, int diskIndex) {
        var children = nodes.get("childs" + diskIndex);
        return children != null && ("active" + diskIndex).equals(children.get("file"));
    }

    public long sizeInBytes(String node) {
        return findNode(node)
                .map(info -> info.path("image").path("virtual-size").asLong(0))
                .orElseThrow(() ->
                        QmpException.of(
                                QmpException.Kind.NOT_SENT,
                                "query-named-block-nodes",
                                "no such block node: " + node));
    }

    private Optional<JsonNode> findNode(String name) {
        for (var info : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (info.path("node-name").asString("").equals(name)) {
                return Optional.of(info);
            }
        }
        return Optional.empty();
    }

    /** Exports a small local file over NBD, so that the primary can read and write it. */
    public void exportFile(String name, Path file) {
        if (blockNodes().containsKey(name)) {
            return;
        }
        run(
                "blockdev-add",
                QmpClient.arguments()
                        .put("driver", "file")
                        .put("node-name", name)
                        .put("filename", file.toString())
                        .put("locking", "off"));
        run(
                "block-export-add",
                QmpClient.arguments()
                        .put("type", "nbd")
                        .put("id", name)
                        .put("node-name", name)
                        .put("name", name)
                        .put("writable", true));
    }

    public List<String> bitmapNames(String node) {
        return List.copyOf(dirtyBytesByBitmap(node).keySet());
    }

    public Map<String, Long> dirtyBytesByBitmap(String node) {
        var bytesByBitmap = new LinkedHashMap<String, Long>();
        findNode(node)
                .ifPresent(info ->
                        info.path("dirty-bitmaps")
                                .forEach(bitmap ->
                                        bytesByBitmap.put(
                                                bitmap.path("name").asString(""),
                                                bitmap.path("count").asLong(0))));
        return bytesByBitmap;
    }

    public void addBitmap(String node, String name) {
        if (!bitmapNames(node).contains(name)) {
            run("block-dirty-bitmap-add", bitmapRef(node, name));
        }
    }

    public static ObjectNode bitmapRef(String node, String name) {
        return QmpClient.arguments().put("node", node).put("name", name);
    }

    /** Atomically merges bitmaps of one node into a bitmap of another node. */
    public void mergeBitmaps(
            String sourceNode, List<String> sourceBitmaps, String targetNode, String targetBitmap) {
        var arguments = QmpClient.arguments().put("node", targetNode).put("target", targetBitmap);
        var sources = arguments.putArray("bitmaps");
        sourceBitmaps.forEach(name -> sources.add(bitmapRef(sourceNode, name)));
        run("block-dirty-bitmap-merge", arguments);
    }

    /** Adds those of the nodes that do not exist yet, in order. */
    public void addMissingBlockNodes(List<ObjectNode> nodes) {
        var existingNodes = blockNodes();
        runAll(
                nodes.stream()
                        .filter(node ->
                                !existingNodes.containsKey(node.path("node-name").asString("")))
                        .map(node -> new Command("blockdev-add", node)));
    }

    public void deleteBlockNodes(List<String> names) {
        var existingNodes = blockNodes();
        runForEach("blockdev-del", "node-name", names.stream().filter(existingNodes::containsKey));
    }

    public void switchDiskTo(int diskIndex, String childNode) {
        runAll(Stream.of(reopenCommand(diskIndex, childNode)));
    }

    /** Returns the command that switches the guest's disk to the given child node. */
    public static Command reopenCommand(int diskIndex, String childNode) {
        return reopenCommand(
                QmpClient.arguments()
                        .put("driver", "raw")
                        .put("node-name", QemuCommand.topNodeName(diskIndex))
                        .put("discard", "unmap")
                        .put("file", childNode));
    }

    public static Command reopenCommand(ObjectNode node) {
        var arguments = QmpClient.arguments();
        arguments.putArray("options").add(node);
        return new Command("blockdev-reopen", arguments);
    }

    /**
     * Maps each character device in a {@code query-chardev} reply to its filename, which describes
     * its endpoint.
     */
    public static Map<String, String> parseChardevs(JsonNode reply) {
        var filenames = new HashMap<String, String>();
        reply.forEach(info ->
                filenames.put(info.path("label").asString(""), info.path("filename").asString("")));
        return filenames;
    }

    public Map<String, String> chardevs() {
        return parseChardevs(run("query-chardev"));
    }

    public void removeChardevs(List<String> ids) {
        var existingChardevs = chardevs();
        runForEach("chardev-remove", "id", ids.stream().filter(existingChardevs::containsKey));
    }

    public boolean hasObject(String id) {
        return objectIds().contains(id);
    }

    private List<String> objectIds() {
        return StreamSupport.stream(
                        run("qom-list", QmpClient.arguments().put("path", "/objects"))
                                .spliterator(),
                        false)
                .map(object -> object.path("name").asString(""))
                .toList();
    }

    /**
     * Removes the given objects. The first attempt assumes that all of them exist. If QEMU rejects
     * a deletion, the remaining objects are listed and removed.
     */
    public void removeObjects(List<String> ids) {
        try {
            runForEach("object-del", "id", ids.stream());
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            var existingIds = objectIds();
            runForEach("object-del", "id", ids.stream().filter(existingIds::contains));
        }
    }

    private void runForEach(String command, String key, Stream<String> names) {
        runAll(names.map(name -> new Command(command, QmpClient.arguments().put(key, name))));
    }

    public record Command(String name, ObjectNode arguments) {
        public Command(String name) {
            this(name, QmpClient.arguments());
        }
    }

    /**
     * Runs the commands in order, pipelined. A failed command does not prevent later commands from
     * running.
     */
    public List<JsonNode> runAll(Stream<Command> commands) {
        var connection = client();
        var replies = new ArrayList<CompletionStage<JsonNode>>();
        commands.forEach(command -> {
            if (replies.size() >= MAX_PENDING_COMMANDS) {
                var oldestPending = replies.get(replies.size() - MAX_PENDING_COMMANDS);
                oldestPending.handle((_, _) -> true).toCompletableFuture().join();
            }
            replies.add(connection.execute(command.name, command.arguments, timeout));
        });
        return replies.stream().map(Await::result).toList();
    }

    public Map<String, JsonNode> blockJobs() {
        var jobsById = new HashMap<String, JsonNode>();
        run("query-block-jobs").forEach(job -> jobsById.put(job.path("device").asString(""), job));
        return jobsById;
    }

    /** Returns the migration status, or {@code none} if there has been no migration. */
    public String migrationStatus() {
        var status = run("query-migrate").path("status").asString("");
        return status.isEmpty() ? "none" : status;
    }

    /** Waits for all disk requests in flight, which an empty transaction does. */
    public void drain() {
        var arguments = QmpClient.arguments();
        arguments.putArray("actions");
        run("transaction", arguments);
    }

    public String runState() {
        return run("query-status").path("status").asString("");
    }

    public void setMigrationCapabilities(boolean enabled, String... names) {
        var arguments = QmpClient.arguments();
        var list = arguments.putArray("capabilities");
        for (var name : names) {
            list.addObject().put("capability", name).put("state", enabled);
        }
        run("migrate-set-capabilities", arguments);
    }
}
