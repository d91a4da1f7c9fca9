package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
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

/** A VM in lockstep is saved while it writes, and made again from that. */
@Tag("backup")
class BackupTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    @RegisterExtension static final LabExtension LAB = new LabExtension("backup");

    private final Cluster cluster = new Cluster(LAB.lab());

    @Test
    void whatWasAcknowledgedBeforeIsInTheBackupAndNothingIsLeftOfAnOldOne(@TempDir Path folder)
            throws Exception {
        try (var twin = Twin.raise(LAB.lab());
                var writer = new Chatter(twin.address(), 8)) {
            var server = twin.secondary();
            for (int backup = 1; backup <= 2; backup++) {
                long before = twin.append();
                var last = save(folder);
                assertThat(last.path("done").asBoolean()).as("%s", last).isTrue();
                assertThat(last.path("server").asText()).isEqualTo(server);
                assertThat(linesOf(Path.of(last.path("folder").asText()), "again" + backup))
                        .isBetween(before, twin.append());
            }
            assertThat(backups(folder))
                    .as("a restored VM that has run needs its backup no longer")
                    .isEqualTo(1);
            for (var vm : List.of("again1", "again2")) {
                Api.call(LAB.lab(), "DELETE", "/api/v1/vms/" + vm + "?force=true", "");
                await().atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .until(() -> LAB.lab().get("/api/v1/vms/" + vm).isEmpty());
            }
            assertThat(save(folder).path("done").asBoolean()).isTrue();
            assertThat(backups(folder)).isEqualTo(1);
            assertThat(writer.finish()).isNotEmpty();
            twin.assertFlawless();
            twin.awaitLockstep();
        }
    }

    private static long backups(Path folder) throws IOException {
        try (var there = Files.list(folder)) {
            return there.count();
        }
    }

    private static ObjectNode save(Path folder) throws IOException, InterruptedException {
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(
                                    LAB.lab()
                                            .apis()
                                            .getFirst()
                                            .resolve(
                                                    "/api/v1/vms/%s/backup?keep=1&to=%s"
                                                            .formatted(Twin.VM, folder)))
                            .POST(BodyPublishers.noBody())
                            .build();
            var lines = client.send(request, BodyHandlers.ofString()).body().lines().toList();
            return (ObjectNode) JSON.readTree(lines.getLast());
        }
    }

    /** Those that a VM has which is made from the backup. */
    private long linesOf(Path backup, String name) throws IOException {
        var spec = (ObjectNode) JSON.readTree(backup.resolve("vm.json").toFile());
        var address = spec.path("nics").path(0).path("address").asText();
        var other = address.replaceFirst("[0-9]+$", name.endsWith("1") ? "201" : "202");
        spec.put("name", name);
        spec.put("level", "restart");
        spec.put("commandLine", spec.path("commandLine").asText().replace(address, other));
        ((ObjectNode) spec.path("nics").path(0)).put("address", other).remove("mac");
        var created = Api.call(LAB.lab(), "POST", "/api/v1/vms", spec.toString());
        assertThat(created.status()).as(created.detail()).isEqualTo(201);
        var guest = new Guest(other);
        cluster.awaitAnswer(guest);
        return guest.lines();
    }
}
