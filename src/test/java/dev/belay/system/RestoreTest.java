package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A stopped VM is backed up to a mount, put back, and survives the loss of that mount. */
@Tag("backup")
class RestoreTest {
    @RegisterExtension static final LabExtension LAB = new LabExtension("restore");

    private final Cluster cluster = new Cluster(LAB.lab());

    private static String vm(String words) throws IOException {
        return Script.run(
                "../../belay vm %s --lab %s".formatted(words, LAB.lab().name()).split(" "));
    }

    private static Path backUp(Path target, String options) throws IOException {
        return Path.of(
                Pattern.compile(target + "/web-[-\\d]+")
                        .matcher(vm("backup web --to " + target + options))
                        .results()
                        .findFirst()
                        .orElseThrow()
                        .group());
    }

    private void awaitProtected() {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(cluster.vm("web").path("protection").asText())
                                .isEqualTo("PROTECTED"));
    }

    @Test
    void aRestoredVmNeedsNoBackupAndAnUnmountedTargetIsRefused(@TempDir Path target)
            throws IOException {
        var guest = cluster.create("web", TestVm.Disk.MIRRORED);
        assertThat(guest.append("kept")).contains(1L);
        onServers("mount --bind %1$s %1$s".formatted(target));
        try {
            vm("stop web --wait");
            var backup = backUp(target, "");
            vm("start web --wait");
            cluster.awaitAnswer(guest);
            assertThat(guest.append("undone")).contains(2L);

            aBackupThatDoesNotFitReplacesNothing(backup);
            anUnreadableBackupWithoutChecksumsReplacesNothing(backup);
            vm("restore --replace --wait " + backup);
            awaitProtected();
            var next = backUp(target, " --keep 1");
            assertThat(backup).doesNotExist();
            serversRefuseDamage(next);
            Script.run("rm", "-r", next.toString());
        } finally {
            onServers("umount --lazy " + target);
        }
        assertThat(Api.call(LAB.lab(), "POST", "/api/v1/vms/web/backup?to=" + target, "").detail())
                .contains("Mount the backup storage", "--accept-mount");
        assertThat(target).isEmptyDirectory();

        var first = cluster.server("web");
        long epoch = cluster.epoch("web");
        LAB.lab().kill(first);
        cluster.awaitNewer("web", epoch, guest);
        LAB.lab().start(first);
        awaitProtected();
        assertThat(guest.lines()).isEqualTo(1);
        vm("move web --wait " + first);
        vm("stop web --wait");
        vm("change web --memory 160M");
        assertThat(backUp(target, " --accept-mount")).isDirectory();
    }

    /** The API is used directly, so no command has verified the backup. */
    private void serversRefuseDamage(Path backup) throws IOException {
        Files.write(backup.resolve("data.qcow2"), new byte[512], StandardOpenOption.APPEND);
        var spec = (ObjectNode) new ObjectMapper().readTree(backup.resolve("vm.json").toFile());
        spec.put("name", "damaged").remove("nics");
        assertThat(Api.call(LAB.lab(), "POST", "/api/v1/vms", spec.toString()).status())
                .isEqualTo(201);
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() ->
                        assertThat(cluster.vm("damaged").path("explanation").asText())
                                .contains("does not match its checksum"));
        cluster.delete("damaged");
    }

    private static void aBackupThatDoesNotFitReplacesNothing(Path backup) throws IOException {
        var manifest = backup.resolve("backup.json");
        var original = Files.readString(manifest);
        Files.writeString(
                manifest, original.replaceFirst("(restoredBytes\\D+\\d+)", "$1" + "0".repeat(9)));
        assertThatThrownBy(() -> vm("restore --replace " + backup))
                .hasMessageContaining("The backup needs")
                .hasMessageNotContaining("Powering off");
        Files.writeString(manifest, original);
    }

    /** Each server has its own mount namespace. */
    private void onServers(String command) throws IOException {
        for (var server : LAB.lab().servers()) {
            Script.run(
                    "nsenter -m -t %d %s".formatted(cluster.process(server), command).split(" "));
        }
    }

    private static void anUnreadableBackupWithoutChecksumsReplacesNothing(Path backup)
            throws IOException {
        var old = Files.createDirectory(backup.resolveSibling("old"));
        Files.copy(backup.resolve("vm.json"), old.resolve("vm.json"));
        var image = Files.readAllBytes(backup.resolve("data.qcow2"));
        Arrays.fill(image, image.length - 1500, image.length, (byte) -1);
        Files.write(old.resolve("data.qcow2"), image);
        assertThatThrownBy(() -> vm("restore --replace " + old))
                .hasMessageContaining("cannot be read")
                .hasMessageNotContaining("Powering off");
        Script.run("rm", "-r", old.toString());
    }
}
