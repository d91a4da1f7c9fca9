package dev.belay.importer.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.importer.ExportWriter;
import dev.belay.importer.ImportException;
import dev.belay.importer.TestVmDescriptions;
import dev.belay.importer.VhdxWriter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.compressors.zstandard.ZstdCompressorOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Tests Belay's own VHDX, XVA and manifest parsers with valid and damaged files. Use {@code
 * -Dfuzz.rounds=N} for a longer run.
 */
class DamagedFilesTest {
    private static final int MIB = 1 << 20;
    private static final int ROUNDS = Integer.getInteger("fuzz.rounds", 60);

    @TempDir Path dir;

    private ImportMonitor newMonitor() {
        return new ImportMonitor(dir, _ -> Long.MAX_VALUE);
    }

    /**
     * Writes a raw disk in which each MiB is all zeros, all random data, or zeros with a few random
     * sectors.
     */
    private Path writeRandomDisk(String name, Random random, int mebibytes) throws IOException {
        var bytes = new byte[mebibytes * MIB];
        for (int block = 0; block < mebibytes; block++) {
            var noise =
                    new byte[List.of(0, MIB, 512 * random.nextInt(1, 9)).get(random.nextInt(3))];
            random.nextBytes(noise);
            int start = 512 * random.nextInt((MIB - noise.length) / 512 + 1);
            System.arraycopy(noise, 0, bytes, block * MIB + start, noise.length);
        }
        return Files.write(dir.resolve(name), bytes);
    }

    /** Writes a Hyper-V checkpoint, which holds the differences between two raw disks. */
    private Path writeCheckpoint(Path before, Path after) throws IOException {
        var checkpoint = dir.resolve("child.avhdx");
        VhdxWriter.writeCheckpoint(
                checkpoint, Files.write(dir.resolve("parent.vhdx"), new byte[MIB]), before, after);
        return checkpoint;
    }

    private void applyCheckpoint(Path checkpoint, Path rawDisk) throws IOException {
        try (var channel = FileChannel.open(checkpoint);
                var target = new RawDiskWriter(rawDisk, newMonitor())) {
            new VhdxReader(channel, "child").copyChanges(target::write, _ -> {});
        }
    }

    private Path extract(Path xva, long size) throws IOException {
        var rawDisk = dir.resolve("extracted.raw");
        Files.deleteIfExists(rawDisk);
        XvaDiskExtractor.extract(
                xva,
                Map.of(TestVmDescriptions.XVA_DISK_REF, new XvaDiskExtractor.Target(rawDisk, size)),
                newMonitor(),
                _ -> {});
        return rawDisk;
    }

    private ExportWriter exportWriter(Path disk) {
        return new ExportWriter(dir.resolve("export"), disk, "web", "52:54:00:00:00:01", false);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void applyingCheckpointToParentYieldsNewerDisk(int seed) throws IOException {
        var random = new Random(seed);
        var before = writeRandomDisk("before", random, 8);
        var after = writeRandomDisk("after", random, 8);

        applyCheckpoint(writeCheckpoint(before, after), before);

        assertThat(Files.mismatch(before, after)).isEqualTo(-1);
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2})
    void extractsXvaDiskWithEachCompressionAndChecksum(int variant) throws IOException {
        var disk = writeRandomDisk("disk", new Random(variant), 8);
        var compression =
                List.<ExportWriter.Compression>of(
                                out -> out, GZIPOutputStream::new, ZstdCompressorOutputStream::new)
                        .get(variant);

        var xva = exportWriter(disk).writeXva(compression, variant == 1 ? ".checksum" : ".xxhash");

        assertThat(VmExport.open(xva).isXva()).isTrue();
        assertThat(Files.mismatch(extract(xva, 8 * MIB), disk)).isEqualTo(-1);
    }

    @Test
    void readsOrRejectsDamagedCheckpointWithoutCrashing() throws IOException {
        var random = new Random(4);
        var checkpoint =
                writeCheckpoint(
                        writeRandomDisk("before", random, 4), writeRandomDisk("after", random, 4));
        var structureOffsets =
                List.of(
                        64 << 10,
                        192 << 10,
                        MIB,
                        MIB + 96,
                        MIB + (64 << 10),
                        2 * MIB,
                        2 * MIB + 8 * 4096);
        int rejectedCount = 0;
        try (var channel =
                FileChannel.open(checkpoint, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
            for (int round = 0; round < 10 * ROUNDS; round++) {
                int position =
                        structureOffsets.get(random.nextInt(structureOffsets.size()))
                                + random.nextInt(80);
                var original = ByteBuffer.allocate(random.nextInt(1, 5));
                channel.read(original, position);
                var noise = new byte[original.limit()];
                random.nextBytes(noise);
                channel.write(ByteBuffer.wrap(noise), position);
                try {
                    var vhdx = new VhdxReader(channel, "child");
                    vhdx.copyChanges(
                            (offset, _, length) ->
                                    assertThat(offset + length).isBetween(1L, vhdx.diskSize()),
                            _ -> {});
                } catch (ImportException _) {
                    rejectedCount++;
                }
                channel.write(original.flip(), position);
            }
        }
        assertThat(rejectedCount).isPositive();
    }

    /**
     * Some damage, such as the loss of the last chunk's checksum or of the end-of-archive marker,
     * leaves the disk data intact.
     */
    @Test
    void rejectsDamagedXvaUnlessDiskDataIsIntact() throws IOException {
        var random = new Random(5);
        var disk = writeRandomDisk("disk", random, 3);
        var xva = exportWriter(disk).writeXva(out -> out, ".xxhash");
        var original = Files.readAllBytes(xva);
        for (int round = 0; round < ROUNDS; round++) {
            var bytes =
                    round % 2 == 0
                            ? original.clone()
                            : Arrays.copyOf(original, random.nextInt(original.length));
            if (round % 2 == 0) {
                bytes[random.nextInt(random.nextBoolean() ? 8192 : bytes.length)] ^=
                        (byte) random.nextInt(1, 256);
            }
            Files.write(xva, bytes);
            try {
                assertThat(Files.mismatch(extract(xva, 3 * MIB), disk))
                        .as("round %d", round)
                        .isEqualTo(-1);
                assertThat(TarArchives.listFiles(xva).values())
                        .allMatch(member -> member.offset() + member.length() <= bytes.length);
            } catch (ImportException e) {
                assertThat(e).hasMessageContaining("truncated or damaged");
            }
        }
    }

    @Test
    void abortsStalledCopy() {
        assertThatThrownBy(() ->
                        newMonitor()
                                .supervise(
                                        Duration.ZERO,
                                        () -> {
                                            while (!Thread.interrupted()) {
                                                LockSupport.park();
                                            }
                                        }))
                .hasMessageContaining("no progress");
    }

    @Test
    void parsesOrRejectsMutatedManifest() {
        var random = new Random(6);
        var manifest =
                "SHA1(a (1).ovf)= %s\r\nSHA256(b.vmdk) = %s\n"
                        .formatted("A".repeat(40), "b".repeat(64));
        assertThat(FileChecksum.parseManifest(manifest))
                .containsEntry("a (1).ovf", new FileChecksum.ExpectedChecksum("1", "a".repeat(40)))
                .containsKey("b.vmdk");
        for (int round = 0; round < 10 * ROUNDS; round++) {
            var text = new StringBuilder(manifest);
            text.setCharAt(random.nextInt(text.length()), (char) random.nextInt(128));
            try {
                assertThat(FileChecksum.parseManifest(text.toString()).values())
                        .allMatch(
                                digest -> Set.of("1", "256", "512").contains(digest.shaVariant()));
            } catch (ImportException e) {
                assertThat(e).hasMessageContaining("invalid line");
            }
        }
    }

    @Test
    void confinesReferencesToSourceDirectory() throws IOException {
        var root = Files.createDirectory(dir.resolve("source")).toRealPath();
        var outsideFile = Files.writeString(dir.resolve("secret"), "");
        var diskFile = Files.writeString(root.resolve("own.vmdk"), "");
        Files.createSymbolicLink(root.resolve("link"), outsideFile);
        var directory = new SourceDirectory(root);

        assertThat(directory.find("C:\\VMs\\own.vmdk", root)).contains(diskFile);
        assertThat(directory.find("/vmfs/volumes/a/own.vmdk", root)).contains(diskFile);
        assertThat(directory.find(outsideFile.toString(), root)).isEmpty();
        assertThat(directory.find(root + "/../secret", root)).isEmpty();
        for (var reference : List.of("../secret", "..\\secret", "link")) {
            assertThatThrownBy(() -> directory.find(reference, root))
                    .hasMessageContaining("inside " + root);
        }
    }
}
