package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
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

/** Checks that a backup freezes the file system of a busy Debian guest, and thaws it afterward. */
@Tag("backup")
class FrozenBackupTest {
    private static final String VM_NAME = "frozen";

    /**
     * The offset of {@code s_feature_incompat} in the ext4 superblock. Its needs-recovery flag is
     * set while the file system is mounted, and cleared by a freeze.
     */
    private static final int INCOMPAT_FEATURES_OFFSET = 1024 + 96;

    private static final int NEEDS_RECOVERY_FLAG = 4;

    @RegisterExtension static final LabExtension LAB = new LabExtension(VM_NAME);

    @Test
    void backupHasConsistentFileSystemAndGuestResumes(@TempDir Path directory) throws Exception {
        var guest = DebianGuest.create(LAB.lab(), VM_NAME, System.err::println);

        var responseLines = backUp(directory);

        assertThat(responseLines).noneMatch(line -> line.contains("warning"));
        var result = Mappers.PLAIN.readTree(responseLines.getLast());
        assertThat(result.path("done").asBoolean()).as("%s", result).isTrue();
        var firstBlock =
                readFirstBlock(Path.of(result.path("folder").asString(), "root.qcow2"), directory);
        assertThat(firstBlock[1024 + 56] & 0xff).as("ext4 magic number").isEqualTo(0x53);
        assertThat(firstBlock[INCOMPAT_FEATURES_OFFSET] & NEEDS_RECOVERY_FLAG).isZero();
        guest.awaitServices(System.err::println);
    }

    private static byte[] readFirstBlock(Path image, Path directory) throws Exception {
        var rawFile = directory.resolve("first-block");
        var process =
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
                                "of=" + rawFile)
                        .inheritIO()
                        .start();
        assertThat(process.waitFor()).isZero();
        return Files.readAllBytes(rawFile);
    }

    private static List<String> backUp(Path directory) throws IOException, InterruptedException {
        var path = "/api/v1/vms/%s/backup?to=%s".formatted(VM_NAME, directory);
        try (var client = HttpClient.newHttpClient()) {
            var request =
                    HttpRequest.newBuilder(LAB.lab().apiUris().getFirst().resolve(path))
                            .POST(BodyPublishers.noBody())
                            .build();
            return client.send(request, BodyHandlers.ofString()).body().lines().toList();
        }
    }
}
