package dev.belay.qemu.pair;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.model.RunRight;
import dev.belay.os.Waiting;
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
    static final Duration LIMIT = Duration.ofSeconds(10);

    /**
     * QEMU stops reading its socket when eight commands wait, even what is out of band, so we never
     * send more than six ahead.
     */
    private static final int MOST_ASKED = 6;

    /** More than a pair has connections that could go one after the other. */
    private static final int MOST_LOOKS = 20;

    private final RunRight right;
    private final Supplier<@Nullable QmpClient> client;
    private final Duration limit;

    /**
     * @param client the replica's connection, which may change
     */
    public PairQmp(RunRight right, Supplier<@Nullable QmpClient> client) {
        this(right, client, LIMIT);
    }

    private PairQmp(RunRight right, Supplier<@Nullable QmpClient> client, Duration limit) {
        this.right = right;
        this.client = client;
        this.limit = limit;
    }

    /** The same, which waits so long where nothing else is said. */
    PairQmp within(Duration newLimit) {
        return new PairQmp(right, client, newLimit);
    }

    QmpClient client() {
        var now = client.get();
        if (now == null) {
            throw QmpException.of(
                    QmpException.Kind.NOT_SENT,
                    "connect",
                    "QEMU for " + right + " is not responding");
        }
        return now;
    }

    private JsonNode run(String command, ObjectNode arguments, Duration patience) {
        return Waiting.reply(client().execute(command, arguments, patience));
    }

    public JsonNode run(String command, ObjectNode arguments) {
        return run(command, arguments, limit);
    }

    public JsonNode run(String command) {
        return run(command, QmpClient.arguments());
    }

    JsonNode outOfBand(String command, ObjectNode arguments) {
        return Waiting.reply(client().executeOutOfBand(command, arguments, LIMIT));
    }

    /** What QEMU refuses is not there any more, or not yet. */
    boolean tried(String command, ObjectNode arguments, Duration patience) {
        try {
            run(command, arguments, patience);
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
    public void yank(Predicate<JsonNode> which) {
        for (int looks = 1; ; looks++) {
            var arguments = QmpClient.arguments();
            var instances = arguments.putArray("instances");
            for (var instance : outOfBand("query-yank", QmpClient.arguments())) {
                if (which.test(instance)) {
                    instances.add(instance);
                }
            }
            if (instances.isEmpty()) {
                return;
            }
            try {
                outOfBand("yank", arguments);
                return;
            } catch (QmpException e) {
                if (!e.errorClass().equals("DeviceNotFound") || looks == MOST_LOOKS) {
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
            outOfBand("yank", arguments);
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            yank(instances.valueStream().toList()::contains);
        }
    }

    /** Each block node's children: name of the child there, name of its node. */
    public Map<String, Map<String, String>> nodes() {
        var found = new HashMap<String, Map<String, String>>();
        for (var node : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (!node.has("children")) {
                return nodesFromGraph();
            }
            var children = new TreeMap<String, String>();
            for (var child : node.path("children")) {
                children.put(child.path("child").asText(), child.path("node-name").asText());
            }
            found.put(node.path("node-name").asText(), children);
        }
        return found;
    }

    /** Before 10.1, only this command shows the children. libvirt may run such a QEMU. */
    private Map<String, Map<String, String>> nodesFromGraph() {
        var graph = run("x-debug-query-block-graph");
        var names = new HashMap<JsonNode, String>();
        var found = new HashMap<String, Map<String, String>>();
        for (var node : graph.path("nodes")) {
            if (node.path("type").asText().equals("block-driver")) {
                names.put(node.path("id"), node.path("name").asText());
                found.put(node.path("name").asText(), new TreeMap<>());
            }
        }
        for (var edge : graph.path("edges")) {
            var children = found.get(names.get(edge.path("parent")));
            var child = names.get(edge.path("child"));
            if (children != null && child != null) {
                children.put(edge.path("name").asText(), child);
            }
        }
        return found;
    }

    boolean isAtLeast(int major, int minor) {
        var version = run("query-version").path("qemu");
        int actual = version.path("major").asInt();
        return actual > major || (actual == major && version.path("minor").asInt() >= minor);
    }

    /**
     * Whether a secondary that took over has written the disk's overlays back, and its guest writes
     * into the leg from now on. QEMU lists no job for it; the graph is the only sign.
     */
    public static boolean isWrittenBack(Map<String, Map<String, String>> nodes, int k) {
        var chain = nodes.get("childs" + k);
        return chain == null || List.copyOf(chain.values()).equals(List.of(PairCommand.parent(k)));
    }

    /**
     * Whether it does not write them back, or not any more, because that failed: meanwhile a node
     * of QEMU's own is above them.
     */
    static boolean keepsOverlays(Map<String, Map<String, String>> nodes, int k) {
        var chain = nodes.get("childs" + k);
        return chain != null && ("active" + k).equals(chain.get("file"));
    }

    public long size(String node) {
        return node(node)
                .map(found -> found.path("image").path("virtual-size").asLong())
                .orElseThrow(() ->
                        QmpException.of(
                                QmpException.Kind.NOT_SENT,
                                "query-named-block-nodes",
                                "no such block node: " + node));
    }

    private Optional<JsonNode> node(String name) {
        for (var one : run("query-named-block-nodes", QmpClient.arguments().put("flat", true))) {
            if (one.path("node-name").asText().equals(name)) {
                return Optional.of(one);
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
        var found = new LinkedHashMap<String, Long>();
        node(node)
                .ifPresent(one ->
                        one.path("dirty-bitmaps")
                                .forEach(map ->
                                        found.put(
                                                map.path("name").asText(),
                                                map.path("count").asLong())));
        return found;
    }

    void addBitmap(String node, String name) {
        if (!bitmaps(node).contains(name)) {
            run("block-dirty-bitmap-add", bitmap(node, name));
        }
    }

    static ObjectNode bitmap(String node, String name) {
        return QmpClient.arguments().put("node", node).put("name", name);
    }

    /** Adds these bitmaps of one node to a bitmap of another, atomically. */
    void mergeBitmaps(String from, List<String> names, String to, String target) {
        var arguments = QmpClient.arguments().put("node", to).put("target", target);
        var sources = arguments.putArray("bitmaps");
        names.forEach(name -> sources.add(bitmap(from, name)));
        run("block-dirty-bitmap-merge", arguments);
    }

    void deleteNodes(List<String> names) {
        var present = nodes();
        each("blockdev-del", "node-name", names.stream().filter(present::containsKey));
    }

    void reopen(int k, String below) {
        all(Stream.of(reopened(k, below)));
    }

    /** Has the guest's disk stand on that node. */
    static Command reopened(int k, String below) {
        var arguments = QmpClient.arguments();
        arguments
                .putArray("options")
                .addObject()
                .put("driver", "raw")
                .put("node-name", QemuCommand.vd(k))
                .put("discard", "unmap")
                .put("file", below);
        return new Command("blockdev-reopen", arguments);
    }

    /** Where each leads. */
    public static Map<String, String> chardevs(JsonNode reply) {
        var found = new HashMap<String, String>();
        reply.forEach(one -> found.put(one.path("label").asText(), one.path("filename").asText()));
        return found;
    }

    public Map<String, String> chardevs() {
        return chardevs(run("query-chardev"));
    }

    void removeChardevs(List<String> ids) {
        var present = chardevs();
        each("chardev-remove", "id", ids.stream().filter(present::containsKey));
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
            each("object-del", "id", ids.stream());
        } catch (QmpException e) {
            if (e.kind() != QmpException.Kind.REFUSED) {
                throw e;
            }
            var present = objects();
            each("object-del", "id", ids.stream().filter(present::contains));
        }
    }

    private void each(String command, String key, Stream<String> names) {
        all(names.map(name -> new Command(command, QmpClient.arguments().put(key, name))));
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
    List<JsonNode> all(Stream<Command> commands) {
        var connection = client();
        var asked = new ArrayList<CompletionStage<JsonNode>>();
        commands.forEach(command -> {
            if (asked.size() >= MOST_ASKED) {
                var earlier = asked.get(asked.size() - MOST_ASKED);
                earlier.handle((_, _) -> true).toCompletableFuture().join();
            }
            asked.add(connection.execute(command.name, command.arguments, limit));
        });
        return asked.stream().map(Waiting::reply).toList();
    }

    /** Those on disks, by their ids. */
    public Map<String, JsonNode> jobs() {
        var found = new HashMap<String, JsonNode>();
        run("query-block-jobs").forEach(job -> found.put(job.path("device").asText(), job));
        return found;
    }

    /** {@code none} when there was none. */
    public String migration() {
        var status = run("query-migrate").path("status").asText();
        return status.isEmpty() ? "none" : status;
    }

    public String status() {
        return run("query-status").path("status").asText();
    }

    void capabilities(boolean state, String... names) {
        var arguments = QmpClient.arguments();
        var list = arguments.putArray("capabilities");
        for (var name : names) {
            list.addObject().put("capability", name).put("state", state);
        }
        run("migrate-set-capabilities", arguments);
    }
}
