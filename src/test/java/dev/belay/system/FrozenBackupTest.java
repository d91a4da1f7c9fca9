package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.programs.DebianGuest;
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

/** The file system in a backup of a busy Debian was frozen, and goes on afterwards. */
@Tag("backup")
class FrozenBackupTest {
    private static final String VM = "frozen";

    /** Where ext4 says what whoever mounts it has to know, and that its journal is not empty. */
    private static final int NEEDS = 1024 + 96;

    private static final int RECOVERY = 4;

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM);

    @Test
    void nothingInItHasToBeMendedAndTheGuestWritesOn(@TempDir Path folder) throws Exception {
        var guest = DebianGuest.create(LAB.lab(), VM, System.err::println);

        var lines = save(folder);

        assertThat(lines).noneMatch(line -> line.contains("warning"));
        var last = new ObjectMapper().readTree(lines.getLast());
        assertThat(last.path("done").asBoolean()).as("%s", last).isTrue();
        var beginning = beginning(Path.of(last.path("folder").asText(), "root.qcow2"), folder);
        assertThat(beginning[1024 + 56] & 0xff).as("the mark of ext4").isEqualTo(0x53);
        assertThat(beginning[NEEDS] & RECOVERY).isZero();
        guest.awaitPrograms(System.err::println);
    }

    private static byte[] beginning(Path image, Path folder) throws Exception {
        var raw = folder.resolve("beginning");
        var copied =
                new ProcessBuilder(
                                System.getenv("BELAY_QEMU_IMG"),
                                "dd",
                                "-f",
                                "qcow2",
                                "-O",
                                "raw",
                                "bs=4096",
                                "count=1",
                                "if=" + image,
                                "of=" + raw)
                        .inheritIO()
                        .start();
        assertThat(copied.waitFor()).isZero();
        return Files.readAllBytes(raw);
    }

    private static List<String> save(Path folder) throws IOException, InterruptedException {
        var path = "/api/v1/vms/%s/backup?to=%s".formatted(VM, folder);
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(LAB.lab().apis().getFirst().resolve(path))
                            .POST(BodyPublishers.noBody())
                            .build();
            return client.send(request, BodyHandlers.ofString()).body().lines().toList();
        }
    }
}
