package dev.belay.bench.scale;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.input.Mappers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Two servers and a witness, each a process of its own on a loopback address of its own. Needs no
 * root, and nothing on this machine but Java.
 */
public final class SimulatedCluster implements AutoCloseable {
    public static final String WITNESS = "witness";
    public static final List<String> SERVERS = List.of("alpha", "beta");

    private static final Duration PATIENCE = Duration.ofMinutes(10);
    private static final Duration LOOK = Duration.ofMillis(50);
    private static final int PORT = 7350;
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private final HttpClient http = HttpClient.newHttpClient();
    private final Path folder;
    private final Map<String, String> addresses = new LinkedHashMap<>();
    private final Map<String, NodeProcess> nodes = new ConcurrentSkipListMap<>();
    private final Map<String, Object> settings;
    private final Map<String, String> absent = new LinkedHashMap<>();
    private volatile boolean closed;

    private SimulatedCluster(Path folder, Map<String, Object> settings, int absentServers) {
        this.folder = folder;
        this.settings = settings;
        // The addresses are taken from 127.0.0.0/8 by this process's number, so that two clusters
        // do not meet.
        long pid = ProcessHandle.current().pid();
        var network = "127.%d.%d.".formatted(64 + pid / 250 % 128, 1 + pid % 250);
        addresses.put("alpha", network + 1);
        addresses.put("beta", network + 2);
        addresses.put(WITNESS, network + 3);
        for (int k = 1; k <= absentServers; k++) {
            absent.put("absent" + k, network + (3 + k));
        }
    }

    /**
     * Starts a cluster, and returns when all nodes are members and ready.
     *
     * @param settings of every node, by their keys
     */
    public static SimulatedCluster start(Map<String, Object> settings) {
        return start(settings, 0);
    }

    /** Also configures servers that never start. Two cores can run only about ten nodes. */
    public static SimulatedCluster start(Map<String, Object> settings, int absentServers) {
        try {
            var cluster =
                    new SimulatedCluster(
                            Files.createTempDirectory("belay-scale"), settings, absentServers);
            try {
                cluster.addresses.keySet().forEach(cluster::start);
                cluster.awaitReady();
                return cluster;
            } catch (RuntimeException e) {
                cluster.close();
                throw e;
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void start(String name) {
        var node = NodeProcess.start(name, config(name), folder.resolve(name + ".log"));
        nodes.put(name, node);
        // A supervisor would start it again, too.
        node.onFailure(() -> {
            if (!closed) {
                start(name);
            }
        });
    }

    /** Ends a node with SIGKILL. */
    public void kill(String node) {
        node(node).kill();
    }

    public void awaitReady() {
        addresses.keySet().forEach(name -> await(name + " to be ready", () -> isReady(name)));
    }

    public boolean isReady(String node) {
        try {
            return send(request(node, "health/ready").build()).statusCode() == 200;
        } catch (IOException _) {
            return false;
        }
    }

    public NodeProcess node(String name) {
        var node = nodes.get(name);
        if (node == null) {
            throw new IllegalArgumentException("Unknown node " + name);
        }
        return node;
    }

    /** The VMs about which some node decides. */
    public Set<String> decided() {
        var all = new HashSet<String>();
        nodes.values().forEach(node -> all.addAll(node.decided()));
        return all;
    }

    public List<String> names() {
        return List.copyOf(addresses.keySet());
    }

    /** Reads a path of the API. Throws if that does not succeed. */
    public JsonNode get(String node, String path) {
        return answer(request(node, path));
    }

    public JsonNode post(String node, String path, String body) {
        return answer(
                request(node, path)
                        .header("Content-Type", "application/json")
                        .POST(HttpRequest.BodyPublishers.ofString(body)));
    }

    private JsonNode answer(HttpRequest.Builder request) {
        try {
            var answer = send(request.build());
            if (answer.statusCode() / 100 != 2) {
                throw new IllegalStateException(
                        "Request to %s failed: %s".formatted(answer.uri(), answer.body()));
            }
            return JSON.readTree(answer.body());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private HttpRequest.Builder request(String node, String path) {
        return HttpRequest.newBuilder(console(node).resolve("api/v1/" + path))
                .timeout(Duration.ofSeconds(60));
    }

    private HttpResponse<String> send(HttpRequest request) throws IOException {
        try {
            return http.send(request, HttpResponse.BodyHandlers.ofString());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    static void await(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - end > 0) {
                throw new IllegalStateException(
                        "Timed out after %s waiting for %s".formatted(PATIENCE, what));
            }
            pause();
        }
    }

    static void pause() {
        sleep(LOOK);
    }

    public static void sleep(Duration time) {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    private Path config(String self) {
        var home = folder.resolve(self);
        var all =
                Stream.concat(addresses.entrySet().stream(), absent.entrySet().stream())
                        .map(node ->
                                "{ name = %s, address = %s, role = %s, voter = %s }"
                                        .formatted(
                                                node.getKey(),
                                                quoted(node.getValue()),
                                                node.getKey().equals(WITNESS)
                                                        ? "witness"
                                                        : "server",
                                                addresses.containsKey(node.getKey())))
                        .collect(Collectors.joining(", "));
        var text =
                """
                belay {
                  node { name = %s, data-dir = %s, run-dir = %s }
                  cluster.nodes = [ %s ]
                  http { address = %s, port = %d, token-file = "" }
                  server.memory-mib = 100000000
                }
                %s
                """
                        .formatted(
                                self,
                                quoted(home.resolve("data").toString()),
                                quoted(home.resolve("run").toString()),
                                all,
                                quoted(String.valueOf(addresses.get(self))),
                                PORT,
                                settings.entrySet().stream()
                                        .map(entry -> entry.getKey() + " = " + entry.getValue())
                                        .collect(Collectors.joining("\n")));
        try {
            Files.createDirectories(home);
            return Files.writeString(home.resolve("belay.conf"), text);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String quoted(String text) {
        return '"' + text + '"';
    }

    @Override
    public void close() {
        closed = true;
        nodes.values().forEach(NodeProcess::kill);
        try (var files = Files.walk(folder)) {
            for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public URI console(String node) {
        return URI.create("http://%s:%d/".formatted(addresses.get(node), PORT));
    }
}
