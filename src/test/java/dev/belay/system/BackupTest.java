package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.input.Mappers;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.node.ObjectNode;

/**
 * Backs up a lockstep VM while its guest writes to disk, and restores the backup. The guest appends
 * lines to a file, and each append returns the new line count.
 */
@Tag("backup")
class BackupTest {
    private static final ObjectMapper JSON = Mappers.PLAIN;

    @RegisterExtension static final LabExtension LAB = new LabExtension("backup");

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    void backsUpAcknowledgedWritesAndPrunesOldBackups(@TempDir Path directory) throws Exception {
        try (var lockstepVm = LockstepVmDriver.create(LAB.lab());
                var writer = new ContinuousClient(lockstepVm.address(), 8)) {
            var secondaryServer = lockstepVm.secondary();
            for (int round = 1; round <= 2; round++) {
                long linesBefore = lockstepVm.appendLine();
                var result = backUp(directory);
                assertThat(result.path("done").asBoolean()).as("%s", result).isTrue();
                assertThat(result.path("server").asString()).isEqualTo(secondaryServer);
                assertThat(
                                restoreAndCountLines(
                                        Path.of(result.path("folder").asString()),
                                        "restored" + round))
                        .isBetween(linesBefore, lockstepVm.appendLine());
            }
            assertThat(backupCount(directory))
                    .as("the first backup was pruned, because the restored VM no longer needs it")
                    .isEqualTo(1);
            for (var vm : List.of("restored1", "restored2")) {
                RawApi.call(LAB.lab(), "DELETE", "/api/v1/vms/" + vm + "?force=true", "");
                await().atMost(ClusterDriver.TIMEOUT)
                        .ignoreExceptions()
                        .until(() -> LAB.lab().get("/api/v1/vms/" + vm).isEmpty());
            }
            assertThat(backUp(directory).path("done").asBoolean()).isTrue();
            assertThat(backupCount(directory)).isEqualTo(1);
            assertThat(writer.finish()).isNotEmpty();
            lockstepVm.assertNoClientErrors();
            lockstepVm.awaitLockstep();
        }
    }

    private static long backupCount(Path directory) throws IOException {
        try (var entries = Files.list(directory)) {
            return entries.count();
        }
    }

    private static ObjectNode backUp(Path directory) throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(
                                    LAB.lab()
                                            .apiUris()
                                            .getFirst()
                                            .resolve(
                                                    "/api/v1/vms/%s/backup?keep=1&to=%s"
                                                            .formatted(
                                                                    LockstepVmDriver.VM,
                                                                    directory)))
                            .POST(BodyPublishers.noBody())
                            .build();
            var lines = client.send(request, BodyHandlers.ofString()).body().lines().toList();
            return (ObjectNode) JSON.readTree(lines.getLast());
        }
    }

    private long restoreAndCountLines(Path backup, String name) throws IOException {
        var spec = (ObjectNode) JSON.readTree(backup.resolve("vm.json").toFile());
        var address = spec.path("nics").path(0).path("address").asString();
        var newAddress = address.replaceFirst("[0-9]+$", name.endsWith("1") ? "201" : "202");
        spec.put("name", name);
        spec.put("level", "restart");
        spec.put("commandLine", spec.path("commandLine").asString().replace(address, newAddress));
        ((ObjectNode) spec.path("nics").path(0)).put("address", newAddress).remove("mac");
        var response = RawApi.call(LAB.lab(), "POST", "/api/v1/vms", spec.toString());
        assertThat(response.status()).as(response.errorText()).isEqualTo(201);
        var guest = new GuestClient(newAddress);
        cluster.awaitReachable(guest);
        return guest.diskLineCount();
    }
}
