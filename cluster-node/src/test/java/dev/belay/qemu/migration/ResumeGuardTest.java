package dev.belay.qemu.migration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.os.Await;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.replication.PairQmp;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;

/**
 * Tests {@link ResumeGuard}, which keeps an administrator from resuming a guest on either side of a
 * live migration. Each test migrates a VM without devices, using Belay's own QEMU and the QEMU of
 * each tested libvirt version.
 */
@Tag("libvirt")
class ResumeGuardTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private final List<Process> processes = new ArrayList<>();

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @AfterEach
    void killProcesses() {
        processes.forEach(process -> process.destroyForcibly().onExit().join());
    }

    @ParameterizedTest
    @ValueSource(strings = {"BELAY_LIBVIRT_OLDEST", "BELAY_LIBVIRT", "BELAY_QEMU"})
    void neitherSideResumesUntilItsGuardIsRemoved(String qemuEnvVar) throws IOException {
        var source = startQemu(qemuEnvVar);
        var target = startQemu(qemuEnvVar, "-S", "-incoming", "defer");
        new ResumeGuard(target).installOnTarget();
        var uri = "unix:" + dir.resolve("migration");
        target.setMigrationCapabilities(true, "return-path");
        target.run("migrate-incoming", QmpClient.arguments().put("uri", uri));
        // QEMU 7.2 rejects this "cont". Newer versions defer it until the migration ends, so the
        // guard must cancel the deferred "cont" by sending "stop".
        target.tryRun("cont", QmpClient.arguments(), TIMEOUT);
        await().atMost(TIMEOUT)
                .untilAsserted(() ->
                        assertThat(dir.resolve("qmp1.log"))
                                .content()
                                .containsPattern("(?s)\\bcont\\b.*\\bstop\\b"));
        migrate(source, uri);
        await().atMost(TIMEOUT).until(() -> source.runState().equals("postmigrate"));

        for (var side : List.of(source, target, source, target)) {
            assertThatThrownBy(() -> side.run("cont"))
                    .hasMessageContaining("page cache still in use");
            assertThat(side.runState()).isNotEqualTo("running");
        }
        new ResumeGuard(source).allowResumeOnMigrationSource();
        assertResumes(source);
        new ResumeGuard(target).removeFromTarget();
        assertResumes(target);
    }

    @ParameterizedTest
    @ValueSource(strings = {"BELAY_LIBVIRT_OLDEST", "BELAY_LIBVIRT", "BELAY_QEMU"})
    void sourceResumesAfterTargetFailsInLastStep(String qemuEnvVar) throws IOException {
        var source = startQemu(qemuEnvVar);
        try (var target = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            migrate(source, "tcp:127.0.0.1:" + target.getLocalPort());
            try (var connection = target.accept();
                    var stream =
                            new Scanner(connection.getInputStream(), StandardCharsets.ISO_8859_1)) {
                connection.setSoTimeout((int) TIMEOUT.toMillis());
                // Read almost the whole migration stream before disconnecting. "page_size" appears
                // in the stream's final section.
                assertThat(stream.findWithinHorizon("page_size", 0)).isNotNull();
            }
        }
        await().atMost(TIMEOUT).until(() -> source.migrationStatus().equals("failed"));

        new ResumeGuard(source).allowResumeOnMigrationSource();
        assertResumes(source);
    }

    private static void migrate(PairQmp source, String uri) {
        new ResumeGuard(source).install();
        source.setMigrationCapabilities(true, "return-path", "pause-before-switchover");
        source.run("migrate", QmpClient.arguments().put("uri", uri));
        await().atMost(TIMEOUT).until(() -> source.migrationStatus().equals("pre-switchover"));
        assertThatThrownBy(() -> source.run("cont")).hasMessageContaining("not finalized");
        source.run("migrate-continue", QmpClient.arguments().put("state", "pre-switchover"));
    }

    private static void assertResumes(PairQmp qmp) {
        qmp.run("cont");
        assertThat(qmp.runState()).isEqualTo("running");
    }

    private PairQmp startQemu(String qemuEnvVar, String... options) throws IOException {
        var qemuLocation = System.getenv(qemuEnvVar);
        var libraryDir = qemuLocation + "/usr/lib/x86_64-linux-gnu";
        var socket = dir.resolve("qmp" + processes.size());
        var command =
                new ArrayList<>(
                        qemuEnvVar.equals("BELAY_QEMU")
                                ? List.of(qemuLocation)
                                : List.of(
                                        "env",
                                        "QEMU_MODULE_DIR=" + libraryDir + "/qemu",
                                        libraryDir + "/ld-linux-x86-64.so.2",
                                        "--library-path",
                                        libraryDir,
                                        qemuLocation + "/usr/bin/qemu-system-x86_64"));
        command.addAll(List.of("-machine", "none", "-m", "4", "-nodefaults", "-display", "none"));
        command.addAll(List.of("-qmp", "unix:" + socket + ",server=on,wait=off"));
        command.addAll(List.of(options));
        processes.add(
                new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start());
        var listener =
                new QmpListener() {
                    @Override
                    public void onEvent(String name, JsonNode data) {}

                    @Override
                    public void onClose(String reason) {}
                };
        var client =
                Await.result(
                        QmpClient.connect(
                                socket,
                                TIMEOUT,
                                listener,
                                QmpRecorder.toFile(Path.of(socket + ".log"))));
        return new PairQmp(
                new ReplicaId(
                        new VmName("web"),
                        new Epoch(1),
                        new ServerName("alpha"),
                        new Incarnation(1)),
                () -> client);
    }
}
