package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.chaos.NetworkNamespace;
import dev.belay.lab.LabStatus;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Checks that a real cluster rejects invalid requests with a clear error and changes nothing. */
@Tag("guests")
class BadInputTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("badinput");

    /** The ports for cluster messaging, for the Raft log and for liveness checks. */
    private static final List<Integer> CLUSTER_PORTS = List.of(7355, 7356, 7357);

    private static final int REPLICA_LIVENESS_PORT = 7358;

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void rejectsMissingImageAndReportsItsPath() {
        assertRejected(
                """
                {"name": "noimage", "memoryMiB": 64, "disks": [{"name": "root", "kind": "ephemeral", "image": "/no/such/image.qcow2"}]}
                """,
                422,
                "/no/such/image.qcow2");
    }

    @Test
    void rejectsInvalidImage() throws IOException {
        var image =
                Files.createDirectories(cluster.lab().sharedDirectory()).resolve("garbage.qcow2");
        Files.write(image, new byte[] {1, 2, 3});
        assertRejected(
                """
                {"name": "badimage", "memoryMiB": 64, "disks": [{"name": "root", "kind": "shared", "path": "%s"}]}
                """
                        .formatted(image),
                422,
                "garbage.qcow2");
    }

    /** The image is a directory, because file permissions do not stop nodes that run as root. */
    @Test
    void rejectsUnreadableImage() throws IOException {
        var directory =
                Files.createDirectories(cluster.lab().sharedDirectory().resolve("folder.raw"));
        assertRejected(
                """
                {"name": "unread", "memoryMiB": 64, "disks": [{"name": "root", "kind": "ephemeral", "image": "%s"}]}
                """
                        .formatted(directory),
                422,
                "folder.raw");
    }

    @Test
    void createsOnlyOneVmWhenConcurrentRequestsUseSameName() {
        for (int round = 1; round <= 5; round++) {
            var name = "race" + round;
            var spec = ControlPlaneLossTest.minimalVmSpec(name);
            var requests =
                    cluster.lab().apiUris().stream()
                            .map(api ->
                                    CompletableFuture.supplyAsync(
                                            () ->
                                                    RawApi.call(
                                                            api,
                                                            "POST",
                                                            "/api/v1/vms?start=false",
                                                            spec),
                                            Thread::startVirtualThread))
                            .toList();
            var statuses =
                    requests.stream().map(request -> request.join().status()).sorted().toList();
            assertThat(statuses).containsExactly(201, 409, 409);
            cluster.deleteVm(name);
        }
    }

    @Test
    void rejectsSpecWithUnknownOrInvalidField() {
        var validSpec = ControlPlaneLossTest.minimalVmSpec("odd");
        assertRejected(validSpec.replace("\"cpus\"", "\"memroy\": 1, \"cpus\""), 422, "memroy");
        assertRejected(
                validSpec.replace("\"memoryMiB\": 64", "\"memoryMiB\": 0"), 422, "memoryMiB");
        assertRejected(validSpec.replace("\"odd\"", "\"../etc\""), 422, "name");
    }

    @Test
    void rejectsDuplicateName() {
        assertThat(
                        RawApi.call(
                                        cluster.lab(),
                                        "POST",
                                        "/api/v1/vms?start=false",
                                        ControlPlaneLossTest.minimalVmSpec("taken"))
                                .status())
                .isEqualTo(201);
        for (var api : cluster.lab().apiUris()) {
            var response =
                    RawApi.call(
                            api,
                            "POST",
                            "/api/v1/vms?start=false",
                            ControlPlaneLossTest.minimalVmSpec("taken"));
            assertThat(response.status()).isEqualTo(409);
            assertThat(response.errorText()).contains("taken");
        }
        cluster.deleteVm("taken");
    }

    @Test
    void rejectsVmLargerThanEveryServer() {
        assertRejected(
                ControlPlaneLossTest.minimalVmSpec("huge")
                        .replace("\"memoryMiB\": 64", "\"memoryMiB\": 4000000"),
                422,
                "4000000 MiB");
    }

    /** The VM would fit on either server if nothing else ran there. */
    @Test
    void explainsWhyVmWaitsWhenNoServerHasEnoughMemory() {
        for (var server : List.of("alpha", "bravo")) {
            createVm(ControlPlaneLossTest.minimalVmSpecPinnedTo("on-" + server, server));
            cluster.awaitRunning("on-" + server);
        }
        var totalMemoryMiB =
                cluster.lab().get("/api/v1/servers/alpha").orElseThrow().path("memoryMiB").asInt();
        createVm(
                ControlPlaneLossTest.minimalVmSpec("large")
                        .replace("\"memoryMiB\": 64", "\"memoryMiB\": " + totalMemoryMiB));
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var vm = cluster.vm("large");
                    assertThat(vm.path("state").asString()).isEqualTo("Waiting");
                    assertThat(vm.path("explanation").asString())
                            .contains(totalMemoryMiB + " MiB needed", "alpha", "bravo");
                });
        List.of("large", "on-alpha", "on-bravo").forEach(cluster::deleteVm);
    }

    @Test
    void toleratesRandomBytesOnEveryPort() throws Exception {
        var guest = cluster.createVm("unharmed", TestVm.Disk.NONE);
        var indicatorsBefore = restartIndicators();
        for (var api : cluster.lab().apiUris()) {
            sendGarbage(api.getHost(), api.getPort());
            assertThat(sendRaw("NONSENSE AND MORE OF IT\r\n\r\n", api.getHost(), api.getPort()))
                    .startsWith("HTTP/1.1 4")
                    .contains("urn:belay:problem:", "\"hint\"");
        }
        var sendTask = new FutureTask<>(this::sendGarbageToClusterPorts);
        // The task needs its own thread, because it enters a node's network namespace.
        Thread.ofPlatform().daemon().start(sendTask);
        assertThat(sendTask.get(ClusterDriver.TIMEOUT.toSeconds(), TimeUnit.SECONDS)).isTrue();

        cluster.awaitReachable(guest);
        cluster.createVm("after", TestVm.Disk.NONE);
        cluster.deleteVm("after");
        assertThat(restartIndicators()).isEqualTo(indicatorsBefore);
        cluster.deleteVm("unharmed");
    }

    /** Returns true if every port accepted a connection, and throws otherwise. */
    private boolean sendGarbageToClusterPorts() throws IOException {
        assertThat(NetworkNamespace.enter(cluster.lab().namespace("witness"))).isTrue();
        for (var node : cluster.lab().nodes()) {
            for (var port : CLUSTER_PORTS) {
                sendGarbage(cluster.lab().clusterAddress(node), port);
            }
        }
        sendGarbage(
                cluster.lab().clusterAddress(cluster.serverOf("unharmed")), REPLICA_LIVENESS_PORT);
        return true;
    }

    /**
     * Sends 1 MiB of random bytes. Cluster ports close the connection early, without a response.
     */
    private static void sendGarbage(String address, int port) throws IOException {
        var garbage = new byte[1 << 20];
        new Random(port).nextBytes(garbage);
        try (var socket = new Socket(address, port)) {
            socket.setSoTimeout(1000);
            try {
                socket.getOutputStream().write(garbage);
                socket.getInputStream().readNBytes(64);
            } catch (IOException e) {
                assertThat(e).isNotNull();
            }
        }
    }

    private static String sendRaw(String request, String address, int port) throws IOException {
        try (var socket = new Socket(address, port)) {
            socket.setSoTimeout((int) ClusterDriver.TIMEOUT.toMillis());
            socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
            return new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    /** Returns values that would change if the VM or a node process restarted. */
    private List<Object> restartIndicators() {
        return List.of(
                cluster.serverOf("unharmed"),
                cluster.epoch("unharmed"),
                cluster.lab().status().nodes().stream().map(LabStatus.Node::jvmPid).toList());
    }

    private void createVm(String spec) {
        assertThat(RawApi.call(cluster.lab(), "POST", "/api/v1/vms", spec).status()).isEqualTo(201);
    }

    private void assertRejected(String spec, int status, String expectedDetail) {
        var vmsBefore = cluster.lab().get("/api/v1/vms").orElseThrow();
        // Retry, because a busy server may not validate the specification in time.
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() -> {
                    var response = RawApi.call(cluster.lab(), "POST", "/api/v1/vms", spec);
                    assertThat(response.status())
                            .as(String.valueOf(response.body()))
                            .isEqualTo(status);
                    assertThat(response.errorText()).contains(expectedDetail);
                });
        assertThat(cluster.lab().get("/api/v1/vms").orElseThrow()).isEqualTo(vmsBefore);
    }
}
