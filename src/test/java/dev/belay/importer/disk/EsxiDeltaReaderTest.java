package dev.belay.importer.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.bench.EsxiSnapshotFormat;
import dev.belay.importer.ImportException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Tests {@link EsxiDeltaReader} with each delta file format. The test lives outside the reader's
 * module, because it needs the benchmarks' {@link EsxiSnapshotFormat} to write the files.
 */
class EsxiDeltaReaderTest {
    private static final int DISK_BYTES = 3 << 20;

    private final Random random = new Random(1);
    private final Map<Long, byte[]> changes =
            EsxiSnapshotFormat.randomChanges(random, DISK_BYTES, 80);

    private FileChannel writeAndOpenDeltaFile(EsxiSnapshotFormat format, Path directory)
            throws IOException {
        format.write(directory, "base", DISK_BYTES, changes);
        return FileChannel.open(
                directory.resolve(format.type() + "-delta.vmdk"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE);
    }

    private static void copyChanges(FileChannel file, VhdxReader.Sink sink) throws IOException {
        new EsxiDeltaReader(file, "delta").copyChanges(sink, _ -> {});
    }

    @ParameterizedTest
    @EnumSource
    void copiesOnlyChangedBlocks(EsxiSnapshotFormat format, @TempDir Path directory)
            throws IOException {
        var expected = new byte[DISK_BYTES];
        Arrays.fill(expected, (byte) 7);
        var actual = expected.clone();
        changes.put(0L, new byte[EsxiSnapshotFormat.BLOCK_BYTES]);
        changes.forEach((offset, block) ->
                System.arraycopy(block, 0, expected, offset.intValue(), block.length));

        try (var file = writeAndOpenDeltaFile(format, directory)) {
            copyChanges(
                    file,
                    (offset, data, length) ->
                            System.arraycopy(data, 0, actual, (int) offset, length));
        }

        assertThat(Arrays.mismatch(actual, expected)).isEqualTo(-1);
    }

    @ParameterizedTest
    @EnumSource
    void rejectsFileTruncatedByOneByte(EsxiSnapshotFormat format, @TempDir Path directory)
            throws IOException {
        try (var file = writeAndOpenDeltaFile(format, directory)) {
            file.truncate(file.size() - 1);

            assertThatThrownBy(() -> copyChanges(file, (_, _, _) -> {}))
                    .hasMessageContaining("truncated");
        }
    }

    @ParameterizedTest
    @EnumSource
    void corruptMetadataNeverCrashesReader(EsxiSnapshotFormat format, @TempDir Path directory)
            throws IOException {
        int rejectedCount = 0;
        try (var file = writeAndOpenDeltaFile(format, directory)) {
            for (int round = 0; round < Integer.getInteger("fuzz.rounds", 60); round++) {
                int position = List.of(0, 128, 192, 2048, 2560).get(round % 5) + random.nextInt(32);
                var originalByte = ByteBuffer.allocate(1);
                file.read(originalByte, position);
                file.write(ByteBuffer.wrap(new byte[] {(byte) random.nextInt()}), position);
                try {
                    copyChanges(
                            file,
                            (_, data, length) -> assertThat(length).isBetween(1, data.length));
                } catch (ImportException _) {
                    rejectedCount++;
                }
                file.write(originalByte.flip(), position);
            }
        }
        assertThat(rejectedCount).isPositive();
    }
}
