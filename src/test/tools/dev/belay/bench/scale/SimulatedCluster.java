package dev.belay.bench.scale;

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
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Runs a cluster of two servers and a witness, in which the VMs are simulated. Each node is a
 * separate process with its own loopback address. The cluster needs neither QEMU nor root
 * privileges.
 */
public final class SimulatedCluster implements AutoCloseable {
    public static final String WITNESS = "witness";
    public static final List<String> SERVERS = List.of("alpha", "beta");

    private static final Duration TIMEOUT = Duration.ofMinutes(10);
    private static final Duration POLL_INTERVAL = Duration.ofMillis(50);
    private static final int PORT = 7350;
    private static final ObjectMapper JSON = Mappers.PLAIN;

    private final HttpClient http = HttpClient.newHttpClient();
    private final Path directory;
    private final Map<String, String> addresses = new LinkedHashMap<>();
    private final Map<String, NodeProcess> nodes = new ConcurrentSkipListMap<>();
    private final Map<String, Object> settings;
    private final Map<String, String> absentServerAddresses = new LinkedHashMap<>();
    private volatile boolean closed;

    private SimulatedCluster(Path directory, Map<String, Object> settings, int absentServerCount) {
        this.directory = directory;
        this.settings = settings;
        // Derive the subnet from the PID, so that concurrent clusters do not collide.
        long pid = ProcessHandle.current().pid();
        var subnetPrefix = "127.%d.%d.".formatted(64 + pid / 250 % 128, 1 + pid % 250);
        addresses.put("alpha", subnetPrefix + 1);
        addresses.put("beta", subnetPrefix + 2);
        addresses.put(WITNESS, subnetPrefix + 3);
        for (int k = 1; k <= absentServerCount; k++) {
            absentServerAddresses.put("absent" + k, subnetPrefix + (3 + k));
        }
    }

    /**
     * Starts a cluster and waits until all nodes are ready.
     *
     * @param settings configuration overrides for all nodes
     */
    public static SimulatedCluster start(Map<String, Object> settings) {
        return start(settings, 0);
    }

    /**
     * Starts a cluster with additional servers that are configured but never started. This
     * approximates a cluster that is too large to run on a small test machine.
     */
    public static SimulatedCluster start(Map<String, Object> settings, int absentServerCount) {
        try {
            var cluster =
                    new SimulatedCluster(
                            Files.createTempDirectory("belay-scale"), settings, absentServerCount);
            try {
                cluster.addresses.keySet().forEach(cluster::startNode);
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

    public void startNode(String name) {
        var node = NodeProcess.start(name, writeConfig(name), directory.resolve(name + ".log"));
        nodes.put(name, node);
        // Restart the node, as a service manager would.
        node.onUnexpectedExit(() -> {
            if (!closed) {
                startNode(name);
            }
        });
    }

    public void killNode(String node) {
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

    public Set<String> vmsWithRunningSupervisor() {
        var vms = new HashSet<String>();
        nodes.values().forEach(node -> vms.addAll(node.coordinatedVms()));
        return vms;
    }

    public List<String> nodeNames() {
        return List.copyOf(addresses.keySet());
    }

    public JsonNode get(String node, String path) {
        return sendForJson(request(node, path));
    }

    public JsonNode post(String node, String path, String body) {
        return sendForJson(
                request(node, path)
                        .header("Content-Type", "application/json")
                        .POST(HttpRequest.BodyPublishers.ofString(body)));
    }

    private JsonNode sendForJson(HttpRequest.Builder request) {
        try {
            var response = send(request.build());
            if (response.statusCode() / 100 != 2) {
                throw new IllegalStateException(
                        "Request to %s failed: %s".formatted(response.uri(), response.body()));
            }
            return JSON.readTree(response.body());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private HttpRequest.Builder request(String node, String path) {
        return HttpRequest.newBuilder(baseUri(node).resolve("api/v1/" + path))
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

    static void await(String description, BooleanSupplier condition) {
        long deadline = System.nanoTime() + TIMEOUT.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() - deadline > 0) {
                throw new IllegalStateException(
                        "Timed out after %s waiting for %s".formatted(TIMEOUT, description));
            }
            sleepOnePollInterval();
        }
    }

    static void sleepOnePollInterval() {
        sleep(POLL_INTERVAL);
    }

    public static void sleep(Duration duration) {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(e);
        }
    }

    private Path writeConfig(String nodeName) {
        var home = directory.resolve(nodeName);
        var nodeList =
                Stream.concat(
                                addresses.entrySet().stream(),
                                absentServerAddresses.entrySet().stream())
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
                                nodeName,
                                quoted(home.resolve("data").toString()),
                                quoted(home.resolve("run").toString()),
                                nodeList,
                                quoted(String.valueOf(addresses.get(nodeName))),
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
        try (var files = Files.walk(directory)) {
            for (var file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(file);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public URI baseUri(String node) {
        return URI.create("http://%s:%d/".formatted(addresses.get(node), PORT));
    }
}
