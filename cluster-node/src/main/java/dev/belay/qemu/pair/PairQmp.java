package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.RunRight;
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

/** The QMP that pairs need: look what is there, and take it away. Blocks, never without a limit. */
public final class PairQmp {
    static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(10);

    /**
     * QEMU stops reading its socket when eight commands wait, even what is out of band, so we never
     * send more than six ahead.
     */
    private static final int MAX_PENDING_COMMANDS = 6;

    /** More than a pair has connections that could go one after the other. */
    private static final int MAX_YANK_ATTEMPTS = 20;

    private final RunRight runRight;
    private final Supplier<@Nullable QmpClient> client;
    private final Duration timeout;

    /**
     * @param client the replica's connection, which may change
     */
    public PairQmp(RunRight runRight, Supplier<@Nullable QmpClient> client) {
        this(runRight, client, DEFAULT_TIMEOUT);
    }

    private PairQmp(RunRight runRight, Supplier<@Nullable QmpClient> client, Duration timeout) {
        this.runRight = runRight;
        this.client = client;
        this.timeout = timeout;
    }

    /** The same, which waits so long where nothing else is said. */
    PairQmp withTimeout(Duration newTimeout) {
        return new PairQmp(runRight, client, newTimeout);
    }

    QmpClient client() {
        var connection = client.get();
        if (connection == null) {
            throw QmpException.of(
                    QmpException.Kind.NOT_SENT,
                    "connect",
                    "QEMU for " + runRight + " is not responding");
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

    /** What QEMU refuses is not there any more, or not yet. */
    boolean tryRun(String command, ObjectNode arguments, Duration commandTimeout) {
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
     * Cuts connections at once, even while QEMU's main loop waits for one of them. QEMU cuts none
     * if one of those named is gone meanwhile, so we look again then.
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
     * Cuts the migration and these character devices, as mostly all are there: only a refusal makes
     * it look.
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

    /** Each block node's children: name of the child there, name of its node. */
    public Map<String, Map<String, String>> nodes() {
        var childrenByNode = new HashMap<String, Map<String, String>>();
        for (var node : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (!node.has("children")) {
                return nodesFromGraph();
            }
            var children = new TreeMap<String, String>();
            for (var child : node.path("children")) {
                children.put(child.path("child").asText(), child.path("node-name").asText());
            }
            childrenByNode.put(node.path("node-name").asText(), children);
        }
        return childrenByNode;
    }

    /** Before 10.1, only this command shows the children. libvirt may run such a QEMU. */
    private Map<String, Map<String, String>> nodesFromGraph() {
        var graph = run("x-debug-query-block-graph");
        var names = new HashMap<JsonNode, String>();
        var childrenByNode = new HashMap<String, Map<String, String>>();
        for (var node : graph.path("nodes")) {
            if (node.path("type").asText().equals("block-driver")) {
                names.put(node.path("id"), node.path("name").asText());
                childrenByNode.put(node.path("name").asText(), new TreeMap<>());
            }
        }
        for (var edge : graph.path("edges")) {
            var children = childrenByNode.get(names.get(edge.path("parent")));
            var child = names.get(edge.path("child"));
            if (children != null && child != null) {
                children.put(edge.path("name").asText(), child);
            }
        }
        return childrenByNode;
    }

    boolean isVersionAtLeast(int major, int minor) {
        var version = run("query-version").path("qemu");
        int actualMajor = version.path("major").asInt();
        return actualMajor > major || (actualMajor == major && version.path("minor").asInt() >= minor);
    }

    /**
     * Whether a secondary that took over has written the disk's overlays back, and its guest writes
     * into the leg from now on. QEMU lists no job for it; the graph is the only sign.
     */
    public static boolean areOverlaysMerged(Map<String, Map<String, String>> nodes, int diskIndex) {
        var children = nodes.get("childs" + diskIndex);
        return children == null || List.copyOf(children.values()).equals(List.of(PairCommand.parentNodeName(diskIndex)));
    }

    /**
     * Whether it does not write them back, or not any more, because that failed: meanwhile a node
     * of QEMU's own is above them.
     */
    static boolean isOverlayMergeStopped(Map<String, Map<String, String>> nodes, int diskIndex) {
        var children = nodes.get("childs" + diskIndex);
        return children != null && ("active" + diskIndex).equals(children.get("file"));
    }

    public long size(String node) {
        return findNode(node)
                .map(info -> info.path("image").path("virtual-size").asLong())
                .orElseThrow(() ->
                        QmpException.of(
                                QmpException.Kind.NOT_SENT,
                                "query-named-block-nodes",
                                "no such block node: " + node));
    }

    private Optional<JsonNode> findNode(String name) {
        for (var info : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (info.path("node-name").asText().equals(name)) {
                return Optional.of(info);
            }
        }
        return Optional.empty();
    }

    /** Lets the primary read and write a small file over NBD. */
    void exportFile(String name, Path file) {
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

    /** Names of the dirty bitmaps that a node has. */
    public List<String> bitmaps(String node) {
        return List.copyOf(dirtyBytes(node).keySet());
    }

    /** The bytes that each of a node's bitmaps has marked. */
    public Map<String, Long> dirtyBytes(String node) {
        var bytesByBitmap = new LinkedHashMap<String, Long>();
        findNode(node)
                .ifPresent(info ->
                        info.path("dirty-bitmaps")
                                .forEach(bitmap ->
                                        bytesByBitmap.put(
                                                bitmap.path("name").asText(),
                                                bitmap.path("count").asLong())));
        return bytesByBitmap;
    }

    void addBitmap(String node, String name) {
        if (!bitmaps(node).contains(name)) {
            run("block-dirty-bitmap-add", bitmapRef(node, name));
        }
    }

    static ObjectNode bitmapRef(String node, String name) {
        return QmpClient.arguments().put("node", node).put("name", name);
    }

    /** Adds these bitmaps of one node to a bitmap of another, atomically. */
    void mergeBitmaps(String sourceNode, List<String> sourceBitmaps, String targetNode, String targetBitmap) {
        var arguments = QmpClient.arguments().put("node", targetNode).put("target", targetBitmap);
        var sources = arguments.putArray("bitmaps");
        sourceBitmaps.forEach(name -> sources.add(bitmapRef(sourceNode, name)));
        run("block-dirty-bitmap-merge", arguments);
    }

    void deleteNodes(List<String> names) {
        var existingNodes = nodes();
        runForEach("blockdev-del", "node-name", names.stream().filter(existingNodes::containsKey));
    }

    void reopen(int diskIndex, String childNode) {
        runAll(Stream.of(reopenCommand(diskIndex, childNode)));
    }

    /** Has the guest's disk stand on that node. */
    static Command reopenCommand(int diskIndex, String childNode) {
        var arguments = QmpClient.arguments();
        arguments
                .putArray("options")
                .addObject()
                .put("driver", "raw")
                .put("node-name", QemuCommand.topNodeName(diskIndex))
                .put("discard", "unmap")
                .put("file", childNode);
        return new Command("blockdev-reopen", arguments);
    }

    /** Where each leads. */
    public static Map<String, String> chardevs(JsonNode reply) {
        var filenames = new HashMap<String, String>();
        reply.forEach(info -> filenames.put(info.path("label").asText(), info.path("filename").asText()));
        return filenames;
    }

    public Map<String, String> chardevs() {
        return chardevs(run("query-chardev"));
    }

    void removeChardevs(List<String> ids) {
        var existingChardevs = chardevs();
        runForEach("chardev-remove", "id", ids.stream().filter(existingChardevs::containsKey));
    }

    boolean hasObject(String id) {
        return objects().contains(id);
    }

    private List<String> objects() {
        return StreamSupport.stream(
                        run("qom-list", QmpClient.arguments().put("path", "/objects"))
                                .spliterator(),
                        false)
                .map(object -> object.path("name").asText())
                .toList();
    }

    /** Those that are there, as mostly all are: only a refusal makes it look. */
    void removeObjects(List<String> ids) {
        try {
            runForEach("object-del", "id", ids.stream());
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            var existingNames = objects();
            runForEach("object-del", "id", ids.stream().filter(existingNames::contains));
        }
    }

    private void runForEach(String command, String key, Stream<String> names) {
        runAll(names.map(name -> new Command(command, QmpClient.arguments().put(key, name))));
    }

    record Command(String name, ObjectNode arguments) {
        Command(String name) {
            this(name, QmpClient.arguments());
        }
    }

    /**
     * In this order, but without waiting for one answer before the next is asked: what follows one
     * that fails is tried as well.
     */
    List<JsonNode> runAll(Stream<Command> commands) {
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

    /** Those on disks, by their ids. */
    public Map<String, JsonNode> jobs() {
        var jobsById = new HashMap<String, JsonNode>();
        run("query-block-jobs").forEach(job -> jobsById.put(job.path("device").asText(), job));
        return jobsById;
    }

    /** {@code none} when there was none. */
    public String migrationStatus() {
        var status = run("query-migrate").path("status").asText();
        return status.isEmpty() ? "none" : status;
    }

    public String status() {
        return run("query-status").path("status").asText();
    }

    void setMigrationCapabilities(boolean enabled, String... names) {
        var arguments = QmpClient.arguments();
        var list = arguments.putArray("capabilities");
        for (var name : names) {
            list.addObject().put("capability", name).put("state", enabled);
        }
        run("migrate-set-capabilities", arguments);
    }
}
