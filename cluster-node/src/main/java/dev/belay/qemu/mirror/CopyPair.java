package dev.belay.qemu.mirror;

import dev.belay.decision.DiskRange;
import dev.belay.model.Epoch;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.disk.NbdClient;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.runtime.Manifest;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * Reads the same part of a running VM's disk from this server's copy and from the peer's, and finds
 * the sectors that are unreadable or differ. All methods block.
 */
public final class CopyPair implements Closeable {
    public static final int SECTOR_BYTES = 512;
    public static final int PIECE_BYTES = 1 << 20;

    /** A drive fails, and remaps, whole physical sectors. */
    private static final int PHYSICAL_SECTOR_BYTES = 4096;

    /** A drive may retry an unreadable sector for a long time. */
    private static final Duration READ_TIMEOUT = Duration.ofMinutes(3);

    public enum Side {
        LOCAL,
        PEER;

        public Side other() {
            return this == LOCAL ? PEER : LOCAL;
        }
    }

    /** What one copy holds. The bits number the piece's sectors. */
    public static final class Contents {
        private final byte[] data;
        private final BitSet unreadable;

        private Contents(byte[] data, BitSet unreadable) {
            this.data = data;
            this.unreadable = unreadable;
        }

        public BitSet unreadable() {
            return (BitSet) unreadable.clone();
        }

        /** Returns the sectors that both could read, with different results. */
        public BitSet differences(Contents other) {
            var sectors = new BitSet();
            for (int offset = 0; offset < data.length; offset += SECTOR_BYTES) {
                int end = Math.min(data.length, offset + SECTOR_BYTES);
                sectors.set(
                        offset / SECTOR_BYTES,
                        !Arrays.equals(data, offset, end, other.data, offset, end));
            }
            sectors.andNot(unreadable);
            sectors.andNot(other.unreadable);
            return sectors;
        }
    }

    /** At most {@link #PIECE_BYTES} of both copies. */
    public record Piece(DiskRange range, Contents local, Contents peer) {
        public Contents on(Side side) {
            return side == Side.LOCAL ? local : peer;
        }

        /** Returns the sectors that only the other copy can still provide. */
        public BitSet unreadableOnlyOn(Side side) {
            var sectors = on(side).unreadable();
            sectors.andNot(on(side.other()).unreadable);
            return sectors;
        }

        public BitSet unreadableOnBoth() {
            var sectors = local.unreadable();
            sectors.and(peer.unreadable);
            return sectors;
        }

        /** Returns a range for each run of adjacent sectors. */
        public List<DiskRange> rangesOf(BitSet sectors) {
            var ranges = new ArrayList<DiskRange>();
            for (int first = sectors.nextSetBit(0);
                    first >= 0;
                    first = sectors.nextSetBit(sectors.nextClearBit(first))) {
                long start = (long) first * SECTOR_BYTES;
                long end =
                        Math.min(range.length(), (long) sectors.nextClearBit(first) * SECTOR_BYTES);
                ranges.add(new DiskRange(range.disk(), range.offset() + start, end - start));
            }
            return ranges;
        }

        public byte[] bytesOf(Side side, DiskRange part) {
            int start = (int) (part.offset() - range.offset());
            return Arrays.copyOfRange(on(side).data, start, start + (int) part.length());
        }
    }

    private final QemuSettings settings;
    private final Manifest manifest;
    private final Epoch peerEpoch;
    private final PairAddress peerAddress;
    private final int diskIndex;
    private final Map<Side, NbdClient> readers = new EnumMap<>(Side.class);

    public CopyPair(
            QemuSettings settings,
            Manifest manifest,
            Epoch peerEpoch,
            PairAddress peerAddress,
            int diskIndex) {
        this.settings = settings;
        this.manifest = manifest;
        this.peerEpoch = peerEpoch;
        this.peerAddress = peerAddress;
        this.diskIndex = diskIndex;
    }

    public int diskIndex() {
        return diskIndex;
    }

    public String diskName() {
        return manifest.spec().disks().get(diskIndex).name();
    }

    /** Splits the chunks into the ranges that {@link #read} accepts. */
    public Iterable<DiskRange> pieces(ChunkSet chunks) {
        return () ->
                chunks.toBitSet().stream()
                        .boxed()
                        .flatMap(chunk -> {
                            long chunkBytes = DiskChecksums.chunkSize(chunks.diskSize());
                            return pieces(
                                    chunk * chunkBytes,
                                    Math.min(chunks.diskSize(), (chunk + 1) * chunkBytes));
                        })
                        .iterator();
    }

    public Stream<DiskRange> pieces(long from, long end) {
        return LongStream.iterate(
                        from / PHYSICAL_SECTOR_BYTES * PHYSICAL_SECTOR_BYTES,
                        offset -> offset < end,
                        offset -> offset + PIECE_BYTES)
                .mapToObj(offset ->
                        new DiskRange(diskName(), offset, Math.min(PIECE_BYTES, end - offset)));
    }

    public Piece read(DiskRange range) throws IOException {
        return new Piece(range, read(Side.LOCAL, range), read(Side.PEER, range));
    }

    public Contents read(Side side, DiskRange range) throws IOException {
        var reader = readers.get(side);
        if (reader == null) {
            reader = connect(side, READ_TIMEOUT);
            readers.put(side, reader);
        }
        int length = (int) range.length();
        try {
            return new Contents(reader.read(range.offset(), length), new BitSet());
        } catch (NbdClient.DiskErrorException _) {
            return readEachSector(reader, range.offset(), length);
        }
    }

    private static Contents readEachSector(NbdClient reader, long offset, int length)
            throws IOException {
        var contents = new Contents(new byte[length], new BitSet());
        for (int start = 0; start < length; start += PHYSICAL_SECTOR_BYTES) {
            int size = Math.min(PHYSICAL_SECTOR_BYTES, length - start);
            try {
                System.arraycopy(reader.read(offset + start, size), 0, contents.data, start, size);
            } catch (NbdClient.DiskErrorException _) {
                contents.unreadable.set(
                        start / SECTOR_BYTES, Math.ceilDiv(start + size, SECTOR_BYTES));
            }
        }
        return contents;
    }

    /** Opens a connection of the caller's own to one copy. */
    NbdClient connect(Side side, Duration timeout) throws IOException {
        var spec = manifest.spec();
        if (side == Side.LOCAL) {
            return NbdClient.open(
                    settings.nbdAddress(),
                    manifest.nbdPort(),
                    QemuCommand.exportName(spec, diskIndex, manifest.replicaId().epoch()),
                    timeout);
        }
        return NbdClient.open(
                peerAddress.host(),
                peerAddress.nbdPort(),
                peerAddress.purpose() == PairPurpose.LOCKSTEP
                        ? PairQemuArguments.secondaryExportName(diskIndex)
                        : QemuCommand.exportName(spec, diskIndex, peerEpoch),
                timeout);
    }

    @Override
    public void close() throws IOException {
        try (var _ = readers.remove(Side.LOCAL);
                var _ = readers.remove(Side.PEER)) {
            readers.clear();
        }
    }
}
