package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.runtime.ReplicaFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class EpochFilesTest {
    @TempDir private Path dir;

    @Test
    void olderReplicaSeesNewerEpoch() throws IOException {
        var older = write(9);
        write(10);

        assertThat(older.epochFileLink()).hasContent("0000000000000000010");
    }

    @Test
    void replacesHigherEpochOfEarlierCluster() throws IOException {
        write(500);

        assertThat(write(1).epochFileLink()).hasContent("0000000000000000001");
    }

    @Test
    void neitherWritesNorWatchesSymbolicLink() throws IOException {
        var otherFile = Files.writeString(dir.resolve("other"), "7\n");
        Files.createSymbolicLink(dir.resolve(".root.raw.web.epoch"), otherFile);

        assertThat(write(1).epochFileLink()).doesNotExist();
        assertThat(otherFile).hasContent("7");
    }

    private ReplicaFiles write(int epoch) throws IOException {
        var path = Files.writeString(dir.resolve("root.raw"), "").toString();
        var disk = new DiskSpec("root", DiskKind.SHARED, Optional.of(path), "raw", 0);
        var files = ReplicaFiles.of(dir, new VmName("web"), new Epoch(epoch));
        Files.createDirectories(files.dir());
        EpochFiles.write(VmSpec.of(files.vm(), 64).withDisks(List.of(disk)), files);
        return files;
    }
}
