package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.chaos.NetworkNamespace;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.input.Mappers;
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
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.ObjectMapper;

/**
 * Checks that an upgrade from an earlier release loses nothing. Each subclass starts the current
 * build on the data of a {@link Recording}. See {@code releases/README.md}.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
abstract class ReleaseUpgradeTestBase {
    private static final Path RELEASES_DIRECTORY = Path.of("releases");
    private static final ObjectMapper JSON = Mappers.PLAIN;

    /** The fields that depend on where a VM runs. All other fields change only on request. */
    private static final List<String> VOLATILE_VM_FIELDS =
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

    /** The fields that depend on a server's hardware and on the VMs that it runs. */
    private static final List<String> VOLATILE_SERVER_FIELDS =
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

    /** Each recording contains a VM with this name, which runs in lockstep on two servers. */
    private static final String LOCKSTEP_VM = "twin";

    /** The tests connect to the guests from this node's network namespace. */
    static final String CLIENT_NODE = "witness";

    private final LabExtension labExtension;
    private final Recording recording;
    private ClusterDriver cluster;

    ReleaseUpgradeTestBase(LabExtension labExtension, Recording recording) {
        this.labExtension = labExtension;
        this.recording = recording;
    }

    /**
     * The data files that a cluster of an earlier release left after a power cut, and its API
     * responses from just before the cut.
     */
    static final class Recording {
        private final String release;
        private final Path directory;
        private final List<Path> links = new ArrayList<>();

        Recording(String release) {
            this.release = release;
            directory = RELEASES_DIRECTORY.resolve(release);
        }

        String release() {
            return release;
        }

        Path file(String name) {
            return directory.resolve(name);
        }

        void extract(String archive, Path to) {
            run("tar", "xJf", file(archive).toString(), "-C", to.toString());
        }

        LabOptions unpack(LabOptions options, Path to) {
            extract("data.tar.xz", to);
            for (var vm : jsonLines("vms.jsonl")) {
                linkBootFile(vm.path("kernel"), "BELAY_GUEST_KERNEL");
                linkBootFile(vm.path("initrd"), "BELAY_GUEST_INITRD");
            }
            return options.withRestoreFrom(to);
        }

        /**
         * Creates a symbolic link at the recorded path of a kernel or initrd, so that the VM can
         * boot.
         */
        private void linkBootFile(JsonNode recordedPath, String targetEnvVar) {
            var path = Path.of(recordedPath.asString());
            if (recordedPath.isNull() || Files.exists(path)) {
                return;
            }
            try {
                Files.createDirectories(path.getParent());
                Files.deleteIfExists(path);
                links.add(Files.createSymbolicLink(path, Path.of(System.getenv(targetEnvVar))));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        private void removeLinks() throws IOException {
            for (var link : links) {
                Files.delete(link);
                var directory = String.valueOf(link.getParent());
                run("rmdir", "--ignore-fail-on-non-empty", directory);
            }
        }

        JsonNode json(String file) {
            return jsonLines(file).getFirst();
        }

        List<JsonNode> jsonLines(String file) {
            try (Stream<String> lines = Files.lines(directory.resolve(file))) {
                return lines.map(ReleaseUpgradeTestBase::parse).toList();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        /**
         * Returns the recorded line count and SHA-256 of a guest's data file.
         *
         * @param name a VM name, or {@code <vm>/<snapshot>}
         */
        String checksum(String name) throws IOException {
            return Files.readAllLines(directory.resolve("disks.txt")).stream()
                    .filter(line -> line.startsWith(name + " "))
                    .findFirst()
                    .orElseThrow()
                    .substring(name.length() + 1);
        }

        Map<String, String> checksumsByVm() throws IOException {
            var vmNames =
                    jsonLines("vms.jsonl").stream().map(vm -> vm.path("name").asString()).toList();
            return Files.readAllLines(directory.resolve("disks.txt")).stream()
                    .map(line -> line.split(" ", 2))
                    .filter(fields -> vmNames.contains(fields[0]))
                    .collect(Collectors.toMap(fields -> fields[0], fields -> fields[1]));
        }
    }

    /**
     * Adds a client address in the subnet that the guests used when they were recorded. Other tests
     * on this machine may use the same subnet. To avoid a conflict, the address exists only inside
     * one node's network namespace.
     */
    @BeforeAll
    void joinGuestNetwork() {
        cluster = new ClusterDriver(labExtension.lab());
        run(
                "ip",
                "-n",
                labExtension.lab().namespace(CLIENT_NODE),
                "address",
                "add",
                "10.91.0.99/24",
                "dev",
                "br0");
    }

    @AfterAll
    void removeLinks() throws IOException {
        recording.removeLinks();
    }

    @Test
    void preservesAllEvents() {
        var expected = recording.json("events.json").path("events");

        assertEventually(() -> {
            var actual = get("/api/v1/events?max=" + expected.size()).path("events");
            assertThat(actual).hasSameSizeAs(expected);
            assertThat(actual).zipSatisfy(expected, ReleaseUpgradeTestBase::assertContainsJson);
        });
    }

    @Test
    void preservesAllFailoverReports() {
        for (var vm : recording.jsonLines("failovers.jsonl")) {
            var expected = vm.path("failovers").valueStream().toArray(JsonNode[]::new);
            var path = "/api/v1/vms/" + vm.path("vm").asString() + "/failovers";
            assertEventually(() -> {
                var actual = get(path);
                assertThat(actual.size()).isGreaterThanOrEqualTo(expected.length);
                for (int k = 0; k < expected.length; k++) {
                    assertContainsJson(actual.path(k), expected[k]);
                }
            });
        }
    }

    List<JsonNode> expectedVms() {
        return recording.jsonLines("vms.jsonl");
    }

    @Test
    void preservesVmsAndServers() {
        for (var expected : expectedVms()) {
            assertEventually(() ->
                    assertUnchangedExcept(
                            expected,
                            cluster.vm(expected.path("name").asString()),
                            VOLATILE_VM_FIELDS));
        }
        for (var expected : recording.json("servers.json")) {
            assertEventually(() ->
                    assertUnchangedExcept(
                            expected,
                            cluster.node(expected.path("name").asString()),
                            VOLATILE_SERVER_FIELDS));
        }
    }

    /**
     * This test changes a VM, so it runs after the tests that compare the cluster with the
     * recording. It turns lockstep off because an emulated guest in lockstep may take minutes to
     * boot on a busy machine.
     */
    @Test
    @Order(Order.DEFAULT + 1)
    void vmsRunWithDataIntact() throws IOException {
        var recordedVm =
                recording.jsonLines("vms.jsonl").stream()
                        .filter(vm -> vm.path("name").asString().equals(LOCKSTEP_VM))
                        .findFirst()
                        .orElseThrow();
        assertEventually(() -> {
            var actual = cluster.vm(LOCKSTEP_VM);
            assertThat(actual.path("state").asString()).isEqualTo("Lockstep");
            assertThat(actual.path("epoch").asLong())
                    .isGreaterThan(recordedVm.path("epoch").asLong());
        });
        cluster.lab().post("/api/v1/vms/" + LOCKSTEP_VM + "/protect?level=restart");

        recording.checksumsByVm().forEach(this::awaitChecksum);
    }

    /** The cluster may be several versions behind, and reaches the newest version in one step. */
    @Test
    @Order(Order.DEFAULT + 2)
    void finishingUpdateReachesNewestClusterVersion() {
        assertEventually(cluster::finishUpdate);

        assertThat(get("/api/v1/cluster/version").path("version").asInt())
                .isEqualTo(ClusterVersion.NEWEST);
    }

    void awaitChecksum(String vm, String expectedChecksum) {
        assertEventually(() -> {
            var address = cluster.vm(vm).path("address").asString();
            assertThat(onGuestNetwork(() -> requestChecksum(address)))
                    .as(vm)
                    .contains(expectedChecksum);
        });
    }

    /** Retries an assertion, because a restarted node may still be replaying its journal. */
    static void assertEventually(ThrowingRunnable assertion) {
        await().atMost(ClusterDriver.TIMEOUT).ignoreExceptions().untilAsserted(assertion);
    }

    ClusterDriver cluster() {
        return cluster;
    }

    JsonNode get(String path) {
        return cluster.lab().get(path).orElseThrow();
    }

    /**
     * Summarizes a VM's disk files. In the API, "whole" means complete, "newest" means up to date,
     * and "free" means orphaned.
     */
    static List<String> describeDiskFiles(String vm, JsonNode files) {
        return files.path("disks")
                .valueStream()
                .filter(file -> file.path("vm").asString().equals(vm))
                .map(file ->
                        Stream.of("server", "disk", "sizeMiB", "whole", "newest", "free")
                                .map(field -> file.path(field).asString())
                                .collect(Collectors.joining(" ")))
                .sorted()
                .toList();
    }

    private static void assertUnchangedExcept(
            JsonNode expected, JsonNode actual, List<String> ignoredFields) {
        expected.properties().stream()
                .filter(field -> !ignoredFields.contains(field.getKey()))
                .forEach(
                        field -> assertContainsJson(actual.path(field.getKey()), field.getValue()));
    }

    /**
     * Asserts that {@code actual} contains every field of {@code expected}. Later versions may add
     * fields.
     */
    static void assertContainsJson(JsonNode actual, JsonNode expected) {
        if (expected.isObject()) {
            expected.properties()
                    .forEach(field ->
                            assertContainsJson(actual.path(field.getKey()), field.getValue()));
        } else if (expected.isArray()) {
            assertThat(actual).as("%s", expected).hasSameSizeAs(expected);
            for (int k = 0; k < expected.size(); k++) {
                assertContainsJson(actual.path(k), expected.path(k));
            }
        } else {
            assertThat(actual).isEqualTo(expected);
        }
    }

    <T> T onGuestNetwork(Callable<T> task) throws ExecutionException, InterruptedException {
        return inNamespace(cluster.lab().namespace(CLIENT_NODE), task);
    }

    /** The sockets that the task opens stay in that network namespace. */
    static <T> T inNamespace(String namespace, Callable<T> task)
            throws ExecutionException, InterruptedException {
        var result =
                new FutureTask<>(() -> {
                    assertThat(NetworkNamespace.enter(namespace)).as(namespace).isTrue();
                    return task.call();
                });
        Thread.ofPlatform().start(result);
        return result.get();
    }

    /** The test guest answers "?" on port 8 with the line count and SHA-256 of its data file. */
    private static Optional<String> requestChecksum(String address) {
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
        return JSON.readTree(line);
    }

    private static void run(String... command) {
        try {
            var process = new ProcessBuilder(command).inheritIO().start();
            assertThat(process.waitFor()).as(String.join(" ", command)).isZero();
        } catch (IOException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
