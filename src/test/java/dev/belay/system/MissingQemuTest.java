package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Tests servers whose QEMU binary is missing, or is incompatible with the QEMU of other servers.
 */
@Tag("guests")
class MissingQemuTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("noqemu", Map.of("BELAY_QEMU", "/no/such/qemu-system-x86_64"));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void logsMissingQemuAndRejectsVm() {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(cluster.lab().lastLogLines("alpha", 400))
                                .anyMatch(line ->
                                        line.contains("this server cannot run VMs")
                                                && line.contains("/no/such/qemu-system")));

        awaitRejected(
                ControlPlaneLossTest.minimalVmSpec("rejected"),
                "alpha",
                "bravo",
                "QEMU is missing",
                "/no/such/qemu-system",
                "Install");
        assertThat(cluster.lab().get("/api/v1/vms/rejected")).as("rejected VM").isEmpty();
        cluster.lab().awaitReady(ClusterDriver.TIMEOUT);
    }

    @Test
    void startsVmOnlyOnServerThatHasQemu() throws IOException {
        try (var _ = overrideQemu("alpha", System.getenv("BELAY_QEMU"))) {
            cluster.createVm("web", TestVm.Disk.NONE);
            assertThat(cluster.lab().serversRunning("web")).containsExactly("alpha");
            var response =
                    awaitRejected(
                            ControlPlaneLossTest.minimalVmSpecPinnedTo("rejected", "bravo"),
                            "bravo",
                            "QEMU is missing");
            assertThat(response.errorText()).doesNotContain("alpha");
            cluster.deleteVm("web");
        }
    }

    /** The VM falls back to disk mirroring, which works with any QEMU. */
    @Test
    void skipsLockstepWithExplanationWhenQemuSelfTestFails() throws IOException {
        var failIncomingMigration =
                "case \" $* \" in *' -incoming '*) echo incoming migration failed >&2; exit 1 ;; esac";
        try (var _ = overrideQemu("alpha", System.getenv("BELAY_QEMU"))) {
            try (var _ =
                    overrideQemu("bravo", writeQemuWrapper("no-incoming", failIncomingMigration))) {
                var vm =
                        TestVm.of("single")
                                .withLevel("SYSTEM")
                                .withDisk(TestVm.Disk.MIRRORED)
                                .withBootTimeout(ClusterDriver.TIMEOUT);
                var guest = new GuestClient(cluster.lab().createVm(vm).address());
                awaitExplanation("self-test failed on bravo");
                awaitExplanation("mirrored to server");
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .untilAsserted(() ->
                                assertThat(cluster.node("bravo").path("explanation").asString())
                                        .contains("Lockstep is unavailable", "self-test failed"));
                cluster.awaitReachable(guest);
                cluster.awaitSingleQemu("single");
                cluster.deleteVm("single");
            }
        }
    }

    /**
     * The VM cannot migrate because the servers report different QEMU versions. The test detects a
     * restart by the VM's epoch, which increases with each start.
     */
    @Test
    void maintenanceRestartsUnmigratableVmOnlyOnRequest() throws IOException {
        var reportNewerVersion =
                "case \" $* \" in *' --version '*) echo QEMU emulator version 11.99.0; exit ;; esac";
        try (var _ = overrideQemu("alpha", System.getenv("BELAY_QEMU"))) {
            try (var _ = overrideQemu("bravo", writeQemuWrapper("newer", reportNewerVersion))) {
                // The VM must start on bravo, which reports the newer QEMU. Migration is refused
                // only from a newer to an older QEMU.
                cluster.postServerAction("alpha", "/maintenance");
                var guest = cluster.createVmWithDiskData("stays");
                cluster.postServerAction("alpha", "/activate");
                var evacuatedServer = cluster.serverOf("stays");
                var originalEpoch = cluster.epoch("stays");

                cluster.postServerAction(evacuatedServer, "/maintenance");
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .untilAsserted(() -> {
                            var remainingVm =
                                    cluster.node(evacuatedServer)
                                            .path("maintenance")
                                            .path("remaining")
                                            .path(0);
                            assertThat(remainingVm.path("vm").asString()).isEqualTo("stays");
                            assertThat(remainingVm.path("moves").asBoolean()).isFalse();
                            assertThat(remainingVm.path("why").asString())
                                    .contains("--restart-vms");
                        });
                assertThat(cluster.epoch("stays")).isEqualTo(originalEpoch);

                cluster.postServerAction(evacuatedServer, "/maintenance?restartVms=true");
                cluster.awaitNewerEpoch("stays", originalEpoch, guest);
                assertThat(cluster.serverOf("stays"))
                        .isEqualTo(cluster.otherServer(evacuatedServer));
                assertThat(guest.diskLineCount()).isEqualTo(1);
                cluster.assertSingleQemu("stays");
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.node(evacuatedServer)
                                        .path("maintenance")
                                        .path("empty")
                                        .asBoolean());

                cluster.postServerAction(evacuatedServer, "/activate");
                cluster.deleteVm("stays");
            }
        }
    }

    /**
     * Retries until the VM is rejected for the expected reasons, because a busy server may not have
     * reported its missing prerequisites yet.
     */
    private RawApi.Response awaitRejected(String spec, String... expectedReasons) {
        return await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .until(
                        () -> RawApi.call(cluster.lab(), "POST", "/api/v1/vms", spec),
                        response ->
                                response.status() == 422
                                        && Stream.of(expectedReasons)
                                                .allMatch(response.body().toString()::contains));
    }

    private void awaitExplanation(String expectedText) {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() ->
                        assertThat(cluster.vm("single").path("explanation").asString())
                                .contains(expectedText));
    }

    /** Writes a script that runs {@code prelude} and then the real QEMU. */
    private String writeQemuWrapper(String name, String prelude) throws IOException {
        var file = Files.createDirectories(cluster.lab().sharedDirectory()).resolve(name);
        Files.writeString(
                file,
                "#!/bin/sh\n%s\nexec %s \"$@\"\n".formatted(prelude, System.getenv("BELAY_QEMU")));
        assertThat(file.toFile().setExecutable(true)).isTrue();
        return file.toString();
    }

    private interface ConfigOverride extends AutoCloseable {
        @Override
        void close() throws IOException;
    }

    /**
     * Restarts the node with the given QEMU. Closing the result restores the original
     * configuration.
     */
    private ConfigOverride overrideQemu(String node, String qemu) throws IOException {
        var configFile = cluster.lab().configFile(node);
        var originalConfig = Files.readString(configFile);
        ConfigOverride override =
                () -> {
                    Files.writeString(configFile, originalConfig);
                    restartNode(node);
                };
        try {
            Files.writeString(
                    configFile, originalConfig + "\nbelay.qemu.system = \"" + qemu + "\"\n");
            restartNode(node);
            return override;
        } catch (AssertionError | RuntimeException e) {
            override.close();
            throw e;
        }
    }

    private void restartNode(String node) {
        cluster.lab().crashNodeProcess(node);
        cluster.lab().awaitReady(node, ClusterDriver.TIMEOUT);
    }
}
