package dev.belay.qemu.site;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Transfers a changing disk over a link that keeps failing (safety rule 59). */
class TransferTest {
    private static final String DISK = "root";
    private static final int MIB = 1 << 20;

    @TempDir private Path directory;

    private byte[] content = new byte[3 * MIB + 512];
    private final List<byte[]> snapshots = new ArrayList<>();
    private int firstTrackedSnapshot;
    private long freeBytes = Long.MAX_VALUE;
    private long receivedBytes;

    /** Each test's snapshots take a third of the heap, and its instance can outlive it. */
    @AfterEach
    void releaseSnapshots() {
        snapshots.clear();
    }

    private interface Link {
        byte[] pass(TransferRequest request, byte[] answer) throws IOException;
    }

    private final class Snapshot implements SourceDisks.Disk {
        private final byte[] bytes = content.clone();
        private final int number = snapshots.size();

        @Override
        public TransferRequest.Disk describe() {
            return new TransferRequest.Disk(DISK, bytes.length, List.of(Integer.toString(number)));
        }

        @Override
        public Optional<ChunkSet> changedSince(List<String> baselines) {
            return baselines.stream()
                    .findFirst()
                    .map(Integer::valueOf)
                    .filter(earlier -> earlier >= firstTrackedSnapshot)
                    .map(earlier -> chunksThatDifferFrom(snapshots.get(earlier)));
        }

        @Override
        public ChunkSet data() {
            return chunksThatDifferFrom(new byte[bytes.length]);
        }

        private ChunkSet chunksThatDifferFrom(byte[] other) {
            int size = (int) DiskChecksums.chunkSize(bytes.length);
            var chunks = new BitSet();
            for (int from = 0; from < bytes.length; from += size) {
                int to = Math.min(bytes.length, from + size);
                chunks.set(from / size, !Arrays.equals(bytes, from, to, other, from, to));
            }
            return new ChunkSet(bytes.length, chunks);
        }

        @Override
        public byte[] read(int piece) {
            return Arrays.copyOfRange(
                    bytes, piece * Pieces.PIECE_BYTES, (piece + 1) * Pieces.PIECE_BYTES);
        }
    }

    private StandbyFiles standby() {
        return new StandbyFiles(directory.resolve("standby"));
    }

    private void transfer(StandbyFiles files, Link link) throws IOException {
        var snapshot = new Snapshot();
        snapshots.add(snapshot.bytes);
        var session = "key" + snapshot.number;
        var source = new SourceDisks(List.of(snapshot), session);
        receivedBytes = 0;
        Transfer.Source calls =
                request -> {
                    var answer = link.pass(request, SiteWire.decompress(source.answer(request)));
                    receivedBytes += answer.length;
                    return answer;
                };
        new Transfer(files, calls, session, _ -> freeBytes)
                .run(
                        new Point(
                                Instant.ofEpochSecond(snapshot.number),
                                0,
                                true,
                                "",
                                List.of(snapshot.describe())),
                        Duration.ofSeconds(5),
                        _ -> {});
    }

    private void transfer() throws IOException {
        transfer(standby(), (_, answer) -> answer);
    }

    private static Link failingAfter(int calls) {
        var count = new AtomicInteger();
        return (_, answer) -> {
            if (count.incrementAndGet() > calls) {
                throw new IOException("link down");
            }
            return answer;
        };
    }

    private void write(Random random, int from, int length) {
        var bytes = new byte[length];
        random.nextBytes(bytes);
        System.arraycopy(bytes, 0, content, from, length);
    }

    private void assertHolds(Point point) throws IOException {
        var expected = snapshots.get((int) point.takenAt().getEpochSecond());
        assertThat(
                        Arrays.mismatch(
                                Arrays.copyOf(
                                        Files.readAllBytes(standby().diskFile(DISK)),
                                        expected.length),
                                expected))
                .as("first wrong byte of %s", point)
                .isEqualTo(-1);
    }

    private void assertHoldsSnapshot(int number) throws IOException {
        standby().apply();
        var point = standby().point().orElseThrow();
        assertThat(point.takenAt().getEpochSecond()).isEqualTo(number);
        assertHolds(point);
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3})
    void standbyAlwaysHoldsWholePoint(int seed) throws IOException {
        var random = new Random(seed);
        var files = standby();
        var held = Optional.<Point>empty();
        for (int round = 0; round < 60; round++) {
            changeDisk(random);
            try {
                transfer(files, failingAfter(random.nextInt(8)));
                assertThat(files.point().orElseThrow().takenAt().getEpochSecond()).isEqualTo(round);
            } catch (IOException e) {
                assertThat(e).hasMessage("link down");
            }
            if (held.isPresent()) {
                files.apply();
                assertHolds(held.get());
                if (random.nextInt(3) == 0) {
                    files.release();
                    held = Optional.empty();
                }
            } else if (files.point().isPresent() && random.nextBoolean()) {
                files.apply();
                assertHolds(files.point().orElseThrow());
                held = random.nextInt(3) == 0 ? Optional.of(files.hold()) : held;
            }
        }
        transfer();
        standby().moveTo(directory.resolve("taken"));
        assertThat(directory.resolve("taken/root.raw")).hasBinaryContent(content);
    }

    private void changeDisk(Random random) {
        int length = random.nextInt(1, MIB);
        int from = random.nextInt(content.length - length);
        switch (random.nextInt(10)) {
            case 0, 1 -> Arrays.fill(content, from, from + length, (byte) 0);
            case 2 -> {
                content = Arrays.copyOf(content, random.nextInt(4 * 1024, 8 * 1024) * 512);
                firstTrackedSnapshot = snapshots.size();
            }
            case 3 -> firstTrackedSnapshot = snapshots.size();
            case 4, 5 ->
                    content =
                            snapshots.isEmpty()
                                    ? content
                                    : Arrays.copyOf(
                                            snapshots.get(Math.max(0, snapshots.size() - 2)),
                                            content.length);
            default -> write(random, from, length);
        }
    }

    @Test
    void sendsOnlyChangedBlocks() throws IOException {
        var random = new Random(1);
        write(random, 0, content.length);
        transfer();
        for (int piece = 0; piece < 10; piece++) {
            write(random, piece * Pieces.PIECE_BYTES + 4096, 4096);
        }

        transfer();

        assertThat(receivedBytes).isBetween(10L * Pieces.BLOCK_BYTES, 11L * Pieces.BLOCK_BYTES);
        assertHoldsSnapshot(1);
    }

    @Test
    void interruptedTransferResumes() throws IOException {
        write(new Random(1), 0, content.length);
        assertThatThrownBy(() -> transfer(standby(), failingAfter(4))).hasMessage("link down");
        long first = receivedBytes;
        assertThat(standby().point()).isEmpty();

        transfer();

        assertThat(first).isGreaterThan(MIB);
        assertThat(first + receivedBytes).isLessThan(content.length + 2L * Pieces.BLOCK_BYTES);
        assertHoldsSnapshot(1);
    }

    @Test
    void fullDiskKeepsPreviousPoint() throws IOException {
        write(new Random(1), 0, MIB);
        transfer();
        write(new Random(2), 0, content.length);

        assertThatThrownBy(() ->
                        transfer(
                                standby(),
                                (request, answer) -> {
                                    freeBytes =
                                            request.action() == TransferRequest.Action.BLOCKS
                                                    ? 0
                                                    : freeBytes;
                                    return answer;
                                }))
                .hasMessageContaining("too little free disk space");

        assertHoldsSnapshot(0);
    }

    @Test
    void crashWhileApplyingIsRepaired() throws IOException {
        write(new Random(1), 0, content.length);
        transfer();
        write(new Random(2), MIB, MIB);
        transfer();
        try (var torn = new RandomAccessFile(standby().diskFile(DISK).toFile(), "rw")) {
            torn.seek(MIB);
            torn.write(new byte[MIB / 2]);
        }

        assertHoldsSnapshot(1);
    }

    @Test
    void garbledBlocksAreRefusedAndKeepPreviousPoint() throws IOException {
        var random = new Random(1);
        write(random, 0, content.length);
        transfer();
        write(random, 0, content.length);
        for (int round = 0; round < 40; round++) {
            Link garbling =
                    (request, answer) -> {
                        if (request.action() != TransferRequest.Action.BLOCKS) {
                            return answer;
                        }
                        answer[
                                        4
                                                + random.nextInt(
                                                        Math.min(
                                                                answer.length - 4,
                                                                Pieces.BLOCK_BYTES))] ^=
                                1;
                        answer[random.nextInt(4)] ^= (byte) random.nextInt();
                        return random.nextBoolean()
                                ? answer
                                : Arrays.copyOf(answer, random.nextInt(answer.length));
                    };

            assertThatThrownBy(() -> transfer(standby(), garbling))
                    .isInstanceOf(IOException.class)
                    .hasMessageContaining("does not match");
        }
        assertHoldsSnapshot(0);
    }

    @Test
    void recheckCoversLargeDiskOnceInWeek() {
        long bytes = 8L << 40;
        var interval = Duration.ofMinutes(5);
        var seen = new BitSet();
        long total = 0;
        for (var at = Instant.EPOCH;
                at.isBefore(Instant.EPOCH.plus(Duration.ofDays(7)));
                at = at.plus(interval)) {
            var chunks = Transfer.chunksToRecheck(bytes, at, at.plus(interval), interval);
            seen.or(chunks);
            total += chunks.cardinality();
        }
        assertThat(total)
                .isEqualTo(seen.cardinality())
                .isEqualTo(bytes / DiskChecksums.chunkSize(bytes));
    }
}
