package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.BackupDirectory;
import dev.belay.lab.Lab;
import dev.belay.os.Await;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Checks that backups which read only changed chunks equal the guest's disk (safety rule 41). */
@Tag("backup")
class ChangedBlocksTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "changes", options -> options.withSettings("belay.calm.cool-down = 1s"));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);
    private final Random random = new Random(79);
    private final Path directory;
    private final ChecksummedVm vm;
    private final List<BackupDirectory> backups = new ArrayList<>();

    ChangedBlocksTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        vm = ChecksummedVm.create(cluster, "web", "{}");
    }

    @Test
    void fiftyIncrementalBackupsEqualGuestsChecksum() throws IOException {
        backUpAfter(() -> {}, true);
        backUpAfter(this::migrate, true);
        backUpAfter(() -> cutPower(cluster.serverOf("web")), true);
        backUpAfter(() -> cluster.belay("vm change web --disk data=40M"), false);
        backUpAfter(this::migrate, true);
        backUpAfter(() -> cutPower(cluster.otherServer(cluster.serverOf("web"))), true);
        backUpAfter(
                () ->
                        cluster.belay(
                                "vm revert web %s --yes --wait".formatted(backups.get(2).name())),
                false);
        backUpAfter(this::backUpWhileStopped, true);
        backUpAfter(() -> cluster.belay("vm protect web --level system --wait"), true);
        backUpAfter(
                () -> {
                    cutPower(cluster.serverOf("web"));
                    cluster.belay("vm protect web --level restart --wait");
                },
                true);
        backUpAfter(this::damageChangeMaps, false);

        assertThat(backups)
                .filteredOn(backup -> backup.parentBackup().isPresent())
                .hasSizeGreaterThanOrEqualTo(50);
    }

    private void backUpAfter(Await.Step event, boolean staysTracked) throws IOException {
        vm.writeAtRandom(random);
        event.run();
        vm.awaitProtected();
        for (int round = 0; round < 5; round++) {
            vm.writeAtRandom(random);
            var output = backUpAndCompare(vm.checksum());
            if (backups.getLast().parentBackup().isPresent() && (staysTracked || round == 0)) {
                assertThat(output.contains("read in full"))
                        .as("backup %d: %s", backups.size(), output)
                        .isEqualTo(!staysTracked);
            }
        }
    }

    private String backUpAndCompare(String expectedChecksum) throws IOException {
        var output = cluster.belay("vm backup web --to " + directory);
        backups.add(BackupDirectory.listIn(directory).getLast());
        assertThat(
                        ChecksummedVm.checksumOf(
                                ChecksummedVm.extract(
                                        backups.getLast().path().toString(), directory)))
                .as("backup %d", backups.size())
                .isEqualTo(expectedChecksum);
        return output;
    }

    private void migrate() throws IOException {
        cluster.belay(
                "vm migrate web %s --wait".formatted(cluster.otherServer(cluster.serverOf("web"))));
    }

    private void cutPower(String server) throws IOException {
        lab.cutPower(server);
        cluster.awaitField("web", "primary", cluster.otherServer(server));
        cluster.awaitField("web", "secondary", "null");
        cluster.awaitReachable(vm.guest());
        vm.writeAtRandom(random);
        lab.start(server);
        lab.awaitReady(ClusterDriver.TIMEOUT);
    }

    private void backUpWhileStopped() throws IOException {
        var checksum = vm.checksum();
        cluster.belay("vm stop web --wait");
        assertThat(backUpAndCompare(checksum)).doesNotContain("read in full");
        cluster.belay("vm start web --wait");
    }

    private void damageChangeMaps() throws IOException {
        for (var server : lab.servers()) {
            try (var file =
                    new RandomAccessFile(
                            lab.disksDirectory(server)
                                    .resolve("legs/web/data.raw.changes")
                                    .toFile(),
                            "rw")) {
                file.seek(20480);
                file.write(new byte[512]);
            }
        }
    }
}
