package dev.belay.system;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpServer;
import dev.belay.backup.BackupDirectory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Tests the upgrade from release 0.4.0 (data format 5) by starting this build on cluster data
 * recorded with that release. {@link Format5OffsiteTest} and {@link Format5LoginTest} have the
 * checks that need programs which the smoke set does not install.
 */
@Tag("update")
@Tag("smoke")
class Format5DataTest extends ScriptedRecordingTestBase {
    private static final Recording RECORDING = new Recording("0.4.0");
    private static final Instant SIMULATED_RESTART_TIME = Instant.parse("2027-01-03T12:00:00Z");

    @TempDir static Path tempDir;

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "gold",
                    options -> restore(RECORDING, SIMULATED_RESTART_TIME, options, tempDir));

    Format5DataTest() {
        super(LAB, RECORDING);
    }

    /** The trouble of "blank" returns only when its check times out, so the last test checks it. */
    @Override
    List<JsonNode> expectedVms() {
        var vms = super.expectedVms();
        ((ObjectNode) vms.getFirst()).remove("trouble");
        return vms;
    }

    @Test
    void preservesBackupTargetsJobsAndAlertChannels() {
        for (var name : List.of("backup-targets", "backup-jobs", "alert-channels")) {
            assertEventually(() ->
                    assertContainsJson(get("/api/v1/" + name), RECORDING.json(name + ".json")));
        }
    }

    /** The inherited tests check the data and the TPM of "vault", whose name was "safe". */
    @Test
    void renamedVmExistsOnlyUnderItsNewName() {
        assertEventually(() ->
                assertThat(get("/api/v1/vms").valueStream().map(vm -> vm.path("name").asString()))
                        .containsExactlyInAnyOrder("blank", "db", "twin", "vault", "web"));
    }

    /** The lab has no second switch, so a direct cable gets the servers' recorded addresses. */
    @Test
    @Order(Order.DEFAULT + 3)
    void serversUseRecordedLink() throws IOException {
        assertContainsJson(
                get("/api/v1/cluster/links").path("links"), RECORDING.json("links.json"));

        Script.run(
                "sh",
                "-ec",
                """
                ip -n "$0" link add cl1 up type veth peer name cl1 netns "$1"
                ip -n "$1" link set cl1 up
                ip -n "$0" address add 10.92.0.11/24 dev cl1
                ip -n "$1" address add 10.92.0.12/24 dev cl1
                """,
                LAB.lab().namespace("alpha"),
                LAB.lab().namespace("bravo"));

        assertEventually(() ->
                assertThat(get("/api/v1/cluster/links").path("paths"))
                        .filteredOn(path -> path.path("link").asString().equals("10.92.0.0/24"))
                        .filteredOn(path -> path.path("state").asString().equals("UP"))
                        .extracting(path -> path.path("from").asString())
                        .containsExactlyInAnyOrder("alpha", "bravo"));
    }

    /** No response shows a webhook's path, so only a delivery proves that it was kept. */
    @Test
    @Order(Order.DEFAULT + 3)
    void alertReachesRecordedWebhook() throws Exception {
        var address = new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 8025);
        var received = new CopyOnWriteArrayList<String>();
        var receiver = onGuestNetwork(() -> HttpServer.create(address, 0));
        receiver.createContext(
                "/recorded-secret",
                exchange -> {
                    received.add(new String(exchange.getRequestBody().readAllBytes(), UTF_8));
                    exchange.sendResponseHeaders(204, -1);
                    exchange.close();
                });
        receiver.start();
        try {
            var response =
                    RawApi.call(LAB.lab().apiUri(CLIENT_NODE), "POST", "/api/v1/alerts/test", "");

            assertThat(response.status()).isEqualTo(200);
            assertThat(received).isNotEmpty();
        } finally {
            receiver.stop(0);
        }
    }

    @Test
    @Order(Order.DEFAULT + 3)
    void capacityPolicyRefusesVmThatFillsServer() {
        var spec =
                """
                {"name": "big", "memoryMiB": %d, "disks": [{"name": "root", "kind": "ephemeral", "sizeMiB": 8}]}
                """
                        .formatted(cluster().node("alpha").path("memoryMiB").asInt());

        var response = RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec);

        assertThat(response.status()).as(response.errorText()).isEqualTo(409);
        assertThat(response.errorText()).contains("capacity policy");
    }

    /** "blank" fails its check after every start, and has used its only restart of the day. */
    @Test
    @Order(Order.DEFAULT + 6)
    void recordedRestartCountsTowardMaxRestarts() {
        var recorded = RECORDING.jsonLines("vms.jsonl").getFirst();

        assertEventually(() -> {
            var vm = cluster().vm("blank");
            assertThat(vm.path("epoch").asLong()).isGreaterThan(recorded.path("epoch").asLong());
            assertThat(vm.path("trouble")).isEqualTo(recorded.path("trouble"));
            assertThat(vm.path("state").asString()).isEqualTo("Running");
            assertThat(vm.path("explanation").asString()).contains("maxRestarts");
        });

        assertThat(get("/api/v1/vms/blank/failovers").findValuesAsString("cause"))
                .filteredOn(cause -> cause.contains("health check"))
                .hasSize(1);
    }

    /** The guest wrote its last line after the job's recorded backup. */
    @Test
    @Order(Order.DEFAULT + 3)
    void jobBacksUpOnlyChangesInRecordedChangeMap() throws IOException {
        var recorded = lastNightlyBackup(RECORDING.json("backup-jobs.json")).path("folder");

        LAB.lab().post("/api/v1/backup-jobs/nightly/run");
        assertEventually(() ->
                assertThat(lastNightlyBackup(get("/api/v1/backup-jobs")).path("folder"))
                        .isNotEqualTo(recorded));

        var result = lastNightlyBackup(get("/api/v1/backup-jobs"));
        var backup = new BackupDirectory(Path.of(result.path("folder").asString()));
        assertThat(result.path("remark").asString()).doesNotContain("read in full");
        assertThat(backup.parentBackup().map(BackupDirectory::path))
                .contains(Path.of(recorded.asString()));
        assertThat(checksumInBackup(backup.path(), tempDir)).isEqualTo(RECORDING.checksum("web"));

        // The jobs would run again after each revert of "web", and could block the next revert.
        LAB.lab().delete("/api/v1/backup-jobs/nightly");
        LAB.lab().delete("/api/v1/backup-jobs/offsite");
    }

    private static JsonNode lastNightlyBackup(JsonNode jobs) {
        return jobs.requiredAt("/0/vms/0/saved");
    }

    /** The restart after the power loss has kept the old hardware. */
    @Test
    @Order(Order.DEFAULT + 5)
    void rebootAppliesPendingChange() throws Exception {
        assertThat(vaultMemoryKiB()).isLessThan(128 * 1024);
        long epoch = cluster().epoch("vault");

        LAB.lab().post("/api/v1/vms/vault/reboot");

        assertEventually(() -> assertThat(cluster().epoch("vault")).isGreaterThan(epoch));
        awaitChecksum("vault", RECORDING.checksum("vault"));
        assertThat(vaultMemoryKiB()).isGreaterThan(128 * 1024);
        assertThat(cluster().vm("vault").has("pending")).isFalse();
    }

    private long vaultMemoryKiB() throws Exception {
        var guest = new GuestClient(cluster().vm("vault").path("address").asString());
        var line = onGuestNetwork(() -> guest.runShell("grep MemTotal /proc/meminfo"));
        return Long.parseLong(line.replaceAll("\\D", ""));
    }
}
