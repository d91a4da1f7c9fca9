package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.chaos.Namespace;
import dev.belay.cluster.ClusterVersion;
import dev.belay.lab.LabOptions;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * A cluster of a released version lost its power, and its nodes come back with this version:
 * nothing that it stored is lost. See {@code releases/README.md}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ReleasedCluster {
    private static final Path RELEASED = Path.of("releases");
    private static final ObjectMapper JSON = new ObjectMapper();

    /** Of a VM: what follows from where it is. The rest never changes by itself. */
    private static final List<String> MOVING =
            List.of(
                    "state",
                    "protection",
                    "primary",
                    "secondary",
                    "progress",
                    "lockstep",
                    "epoch",
                    "explanation",
                    "failovers",
                    "failures");

    /** Of a server: what runs there, and what its machine is like. */
    private static final List<String> MACHINES =
            List.of(
                    "api",
                    "incarnation",
                    "memoryMiB",
                    "reservedMiB",
                    "freeMiB",
                    "qemu",
                    "machine",
                    "accelerator",
                    "cpu",
                    "components",
                    "health",
                    "lockstep",
                    "vms",
                    "secondaries",
                    "explanation");

    /** Each release has stored one VM at level SYSTEM, by this name. */
    private static final String TWIN = "twin";

    /** From where the guests are asked. */
    private static final String NEIGHBOUR = "witness";

    private final LabExtension lab;
    private final Stored stored;
    private Cluster cluster;

    ReleasedCluster(LabExtension lab, Stored stored) {
        this.lab = lab;
        this.stored = stored;
    }

    /** What the cluster of one version stored, and said just before its power went. */
    static final class Stored {
        private final Path folder;
        private final List<Path> links = new ArrayList<>();

        /**
         * @param release the name of its directory
         */
        Stored(String release) {
            folder = RELEASED.resolve(release);
        }

        LabOptions unpack(LabOptions options, Path to) {
            run("tar", "xJf", folder.resolve("data.tar.xz").toString(), "-C", to.toString());
            for (var vm : lines("vms.jsonl")) {
                link(vm.path("kernel"), "BELAY_GUEST_KERNEL");
                link(vm.path("initrd"), "BELAY_GUEST_INITRD");
            }
            return options.withEarlier(to);
        }

        /** The VMs boot a file of their servers', which is to be where it was. */
        private void link(JsonNode named, String variable) {
            var path = Path.of(named.asText());
            if (named.isNull() || Files.exists(path)) {
                return;
            }
            try {
                Files.createDirectories(path.getParent());
                Files.deleteIfExists(path);
                links.add(Files.createSymbolicLink(path, Path.of(System.getenv(variable))));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void unlink() throws IOException {
            for (var link : links) {
                Files.delete(link);
                var folder = String.valueOf(link.getParent());
                run("rmdir", "--ignore-fail-on-non-empty", folder);
            }
        }

        JsonNode json(String file) {
            return lines(file).getFirst();
        }

        private List<JsonNode> lines(String file) {
            try (Stream<String> lines = Files.lines(folder.resolve(file))) {
                return lines.map(ReleasedCluster::parse).toList();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /** Returns the recorded line count and SHA-256 of a VM's disk, or of "VM/snapshot". */
        String checksum(String name) throws IOException {
            return Files.readAllLines(folder.resolve("disks.txt")).stream()
                    .filter(line -> line.startsWith(name + " "))
                    .findFirst()
                    .orElseThrow()
                    .substring(name.length() + 1);
        }

        /** The VMs whose lines on disk were counted, and what was counted. */
        Map<String, String> disks() throws IOException {
            var there = lines("vms.jsonl").stream().map(vm -> vm.path("name").asText()).toList();
            return Files.readAllLines(folder.resolve("disks.txt")).stream()
                    .map(line -> line.split(" ", 2))
                    .filter(words -> there.contains(words[0]))
                    .collect(Collectors.toMap(words -> words[0], words -> words[1]));
        }
    }

    /** The guests keep their addresses; this machine may have other ones in their network. */
    @BeforeAll
    void reachTheGuests() {
        cluster = new Cluster(lab.lab());
        run(
                "ip",
                "-n",
                lab.lab().namespace(NEIGHBOUR),
                "address",
                "add",
                "10.91.0.99/24",
                "dev",
                "br0");
    }

    @AfterAll
    void unlink() throws IOException {
        stored.unlink();
    }

    @Test
    void everyEventIsThereAsItWas() {
        var then = stored.json("events.json").path("events");

        awaitThat(() -> {
            var now = get("/api/v1/events?max=" + then.size()).path("events");
            assertThat(now).hasSameSizeAs(then);
            assertThat(now).zipSatisfy(then, ReleasedCluster::assertHolds);
        });
    }

    @Test
    void everyFailoverIsReportedAsItWas() {
        for (var vm : stored.lines("failovers.jsonl")) {
            var then = vm.path("failovers").valueStream().toArray(JsonNode[]::new);
            var path = "/api/v1/vms/" + vm.path("vm").asText() + "/failovers";
            awaitThat(() -> {
                var now = get(path);
                assertThat(now.size()).isGreaterThanOrEqualTo(then.length);
                for (int k = 0; k < then.length; k++) {
                    assertHolds(now.path(k), then[k]);
                }
            });
        }
    }

    @Test
    void itHasTheSameVmsAndServers() {
        for (var then : stored.lines("vms.jsonl")) {
            awaitThat(() -> assertSame(then, cluster.vm(then.path("name").asText()), MOVING));
        }
        for (var then : stored.json("servers.json")) {
            awaitThat(() -> assertSame(then, cluster.node(then.path("name").asText()), MACHINES));
        }
    }

    /**
     * This test comes late, as it lowers a level: in lockstep an emulated guest may take minutes to
     * boot on a busy machine.
     */
    @Test
    @Order(Order.DEFAULT + 1)
    void theVmsRunWithAllTheirLines() throws IOException {
        var then =
                stored.lines("vms.jsonl").stream()
                        .filter(vm -> vm.path("name").asText().equals(TWIN))
                        .findFirst()
                        .orElseThrow();
        awaitThat(() -> {
            var now = cluster.vm(TWIN);
            assertThat(now.path("state").asText()).isEqualTo("Lockstep");
            assertThat(now.path("epoch").asLong()).isGreaterThan(then.path("epoch").asLong());
        });
        cluster.lab().post("/api/v1/vms/" + TWIN + "/protect?level=restart");

        stored.disks().forEach(this::awaitLines);
    }

    /** The cluster may be more than one version behind, and gets there in one go. */
    @Test
    @Order(Order.DEFAULT + 2)
    void theUpdateCanBeFinished() {
        awaitThat(cluster::finishUpdate);

        assertThat(get("/api/v1/cluster/version").path("version").asInt())
                .isEqualTo(ClusterVersion.NEWEST);
    }

    /**
     * @param recorded the number of lines on the guest's disk, and their SHA-256
     */
    void awaitLines(String vm, String recorded) {
        awaitThat(() -> {
            var address = cluster.vm(vm).path("address").asText();
            assertThat(onGuestNetwork(() -> ask(address))).as(vm).contains(recorded);
        });
    }

    /** A node that has just come back may not have read all of its journal. */
    static void awaitThat(ThrowingRunnable assertion) {
        await().atMost(Cluster.PATIENCE).ignoreExceptions().untilAsserted(assertion);
    }

    JsonNode get(String path) {
        return cluster.lab().get(path).orElseThrow();
    }

    static List<String> filesOf(String vm, JsonNode files) {
        return files.path("disks")
                .valueStream()
                .filter(file -> file.path("vm").asText().equals(vm))
                .map(file ->
                        Stream.of("server", "disk", "sizeMiB", "whole", "newest", "free")
                                .map(field -> file.path(field).asText())
                                .collect(Collectors.joining(" ")))
                .sorted()
                .toList();
    }

    private static void assertSame(JsonNode then, JsonNode now, List<String> but) {
        then.properties().stream()
                .filter(field -> !but.contains(field.getKey()))
                .forEach(field -> assertHolds(now.path(field.getKey()), field.getValue()));
    }

    /** All that was there is there; later versions may tell more beside it. */
    static void assertHolds(JsonNode now, JsonNode then) {
        if (then.isObject()) {
            then.properties()
                    .forEach(field -> assertHolds(now.path(field.getKey()), field.getValue()));
        } else if (then.isArray()) {
            assertThat(now).as("%s", then).hasSameSizeAs(then);
            for (int k = 0; k < then.size(); k++) {
                assertHolds(now.path(k), then.path(k));
            }
        } else {
            assertThat(now).isEqualTo(then);
        }
    }

    /** Runs the task in a network namespace that reaches the guests' recorded addresses. */
    <T> T onGuestNetwork(Callable<T> task) throws ExecutionException, InterruptedException {
        var result =
                new FutureTask<>(() -> {
                    Namespace.enter(cluster.lab().namespace(NEIGHBOUR));
                    return task.call();
                });
        Thread.ofPlatform().start(result);
        return result.get();
    }

    private static Optional<String> ask(String address) {
        try (var socket = new Socket()) {
            socket.connect(new InetSocketAddress(address, 8), 2000);
            socket.setSoTimeout(2000);
            socket.getOutputStream().write("?\n".getBytes(StandardCharsets.US_ASCII));
            return Optional.ofNullable(
                    new BufferedReader(
                                    new InputStreamReader(
                                            socket.getInputStream(), StandardCharsets.US_ASCII))
                            .readLine());
        } catch (IOException e) {
            return Optional.empty();
        }
    }

    private static JsonNode parse(String line) {
        try {
            return JSON.readTree(line);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void run(String... words) {
        try {
            var process = new ProcessBuilder(words).inheritIO().start();
            assertThat(process.waitFor()).as(String.join(" ", words)).isZero();
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
