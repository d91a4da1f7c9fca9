package dev.belay.foreign.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.bench.EsxiSnapshot;
import dev.belay.foreign.ImportException;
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

/** This test is in this module because it shares the benchmark's writer. */
class EsxiDeltaTest {
    private static final int SIZE = 3 << 20;

    private final Random random = new Random(1);
    private final Map<Long, byte[]> changes = EsxiSnapshot.changes(random, SIZE, 80);

    private FileChannel delta(EsxiSnapshot format, Path directory) throws IOException {
        format.write(directory, "base", SIZE, changes);
        return FileChannel.open(
                directory.resolve(format.type() + "-delta.vmdk"),
                StandardOpenOption.READ,
                StandardOpenOption.WRITE);
    }

    private static void read(FileChannel file, Vhdx.Sink sink) throws IOException {
        new EsxiDelta(file, "delta").changes(sink, _ -> {});
    }

    @ParameterizedTest
    @EnumSource
    void exactlyTheChangedBlocksAreWritten(EsxiSnapshot format, @TempDir Path directory)
            throws IOException {
        var expected = new byte[SIZE];
        Arrays.fill(expected, (byte) 7);
        var actual = expected.clone();
        changes.put(0L, new byte[EsxiSnapshot.BLOCK]);
        changes.forEach((offset, block) ->
                System.arraycopy(block, 0, expected, offset.intValue(), block.length));

        try (var file = delta(format, directory)) {
            read(
                    file,
                    (offset, data, length) ->
                            System.arraycopy(data, 0, actual, (int) offset, length));
        }

        assertThat(Arrays.mismatch(actual, expected)).isEqualTo(-1);
    }

    @ParameterizedTest
    @EnumSource
    void oneMissingByteIsRefused(EsxiSnapshot format, @TempDir Path directory) throws IOException {
        try (var file = delta(format, directory)) {
            file.truncate(file.size() - 1);

            assertThatThrownBy(() -> read(file, (_, _, _) -> {})).hasMessageContaining("truncated");
        }
    }

    @ParameterizedTest
    @EnumSource
    void damagedMetadataIsReadOrRefusedButNeverCrashes(EsxiSnapshot format, @TempDir Path directory)
            throws IOException {
        int refused = 0;
        try (var file = delta(format, directory)) {
            for (int round = 0; round < Integer.getInteger("fuzz.rounds", 60); round++) {
                int at = List.of(0, 128, 192, 2048, 2560).get(round % 5) + random.nextInt(32);
                var original = ByteBuffer.allocate(1);
                file.read(original, at);
                file.write(ByteBuffer.wrap(new byte[] {(byte) random.nextInt()}), at);
                try {
                    read(file, (_, data, length) -> assertThat(length).isBetween(1, data.length));
                } catch (ImportException _) {
                    refused++;
                }
                file.write(original.flip(), at);
            }
        }
        assertThat(refused).isPositive();
    }
}
