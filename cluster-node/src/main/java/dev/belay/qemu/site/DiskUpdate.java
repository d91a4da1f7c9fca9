package dev.belay.qemu.site;

import dev.belay.os.DurableFile;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.ChunkSet;
import dev.belay.qemu.disk.DiskChecksums;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.function.DoubleConsumer;
import java.util.stream.IntStream;

/**
 * Brings one disk of a standby up to a snapshot. A progress file lets the next transfer go on where
 * this one ends, even from another snapshot. All methods block.
 */
final class DiskUpdate {
    private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(10);

    /** The request for this many stays within one message between nodes. */
    private static final int MAX_BLOCK_PIECES = 128;

    private final Transfer transfer;
    private final TransferRequest.Disk disk;
    private final List<DiskLayer> layers;
    private final Path progressFile;
    private final long chunkBytes;
    private final Pieces hasher;
    private final Deque<Difference> differences = new ArrayDeque<>();
    private BitSet pending = new BitSet();
    private long growthBytes;
    private int batchPieces = 16;
    private boolean isProgressSaved;
    private TimeMark checkpointAt = TimeMark.after(CHECKPOINT_INTERVAL);

    /**
     * The layers equal the snapshot that {@code disk} describes, except in the pending chunks.
     *
     * @param growthBytes how much the disk's file may grow when the redo layer is applied
     */
    record Progress(TransferRequest.Disk disk, String pending, long growthBytes) {}

    @SuppressWarnings("ArrayRecordComponent") // Differences are never compared.
    private record Difference(int piece, byte[] ownBlockHashes, byte[] sourceHash) {}

    DiskUpdate(
            Transfer transfer,
            TransferRequest.Disk disk,
            List<DiskLayer> layers,
            Path workDirectory) {
        this.transfer = transfer;
        this.disk = disk;
        this.layers = layers;
        progressFile = workDirectory.resolve(disk.name() + ".progress");
        chunkBytes = DiskChecksums.chunkSize(disk.bytes());
        hasher = new Pieces(transfer.session());
    }

    /**
     * Returns how much the disk's file may grow.
     *
     * @param last the disk in the newest point
     * @param recheck chunks to compare even if they have not changed
     */
    long run(Optional<TransferRequest.Disk> last, BitSet recheck, DoubleConsumer onProgress)
            throws IOException {
        Optional<Progress> before =
                Files.exists(progressFile)
                        ? Optional.of(
                                SiteWire.parse(Files.readAllBytes(progressFile), Progress.class))
                        : last.map(known -> new Progress(known, "", 0));
        growthBytes = before.map(Progress::growthBytes).orElse(0L);
        select(before.filter(known -> known.disk().bytes() == disk.bytes()), recheck);
        int piecesPerChunk = Math.toIntExact(chunkBytes / Pieces.PIECE_BYTES);
        double total = pending.cardinality();
        var queue =
                ((BitSet) pending.clone())
                        .stream()
                                .flatMap(chunk ->
                                        IntStream.range(
                                                chunk * piecesPerChunk,
                                                Math.min(
                                                        (chunk + 1) * piecesPerChunk,
                                                        Pieces.countIn(disk.bytes()))))
                                .iterator();
        var batch = new ArrayList<Integer>();
        try {
            while (queue.hasNext() || !batch.isEmpty() || !differences.isEmpty()) {
                while (batch.size() < TransferRequest.MAX_PIECES && queue.hasNext()) {
                    batch.add(queue.nextInt());
                }
                if (!batch.isEmpty() && differences.size() < batchPieces) {
                    batch.subList(0, compare(batch)).clear();
                } else {
                    fetch();
                }
                int firstOpen =
                        !differences.isEmpty()
                                ? differences.getFirst().piece()
                                : !batch.isEmpty() ? batch.getFirst() : -1;
                if (firstOpen >= 0) {
                    pending.clear(0, firstOpen / piecesPerChunk);
                }
                onProgress.accept(1 - pending.cardinality() / total);
                if (checkpointAt.hasPassed()) {
                    saveProgress();
                }
            }
            pending.clear();
        } finally {
            // An interrupt closes the files, and the last checkpoint then stands.
            if (isProgressSaved && !Thread.currentThread().isInterrupted()) {
                saveProgress();
            }
        }
        return growthBytes;
    }

    private void select(Optional<Progress> before, BitSet recheck) throws IOException {
        var request =
                new TransferRequest(
                        transfer.session(),
                        TransferRequest.Action.CHUNKS,
                        disk.name(),
                        before.map(known -> known.disk().baselines()).orElse(List.of()),
                        List.of(),
                        List.of(),
                        0);
        TransferRequest.Chunks chunks;
        var ownData = new BitSet();
        do {
            chunks = SiteWire.parse(transfer.call(request), TransferRequest.Chunks.class);
        } while (!chunks.ready());
        if (!chunks.tracked()) {
            transfer.onFullComparison(disk.name());
            for (var layer : layers) {
                ownData.or(layer.dataChunks(chunkBytes));
            }
        }
        ownData.or(recheck);
        ownData.or(
                BitSet.valueOf(TransferRequest.decode(before.map(Progress::pending).orElse(""))));
        pending =
                new ChunkSet(disk.bytes(), ownData)
                        .union(BitSet.valueOf(TransferRequest.decode(chunks.bits())))
                        .toBitSet();
    }

    /** Returns how many of the pieces the source has answered for. */
    private int compare(List<Integer> pieces) throws IOException {
        var hashes =
                transfer.call(
                        new TransferRequest(
                                transfer.session(),
                                TransferRequest.Action.HASHES,
                                disk.name(),
                                List.of(),
                                List.copyOf(pieces),
                                List.of(),
                                TransferRequest.MAX_BATCH_BYTES));
        int count = hashes.length / Pieces.HASH_BYTES;
        if (count == 0 || count > pieces.size()) {
            throw invalidAnswer();
        }
        for (int index = 0; index < count; index++) {
            var own = hasher.blockHashes(read(pieces.get(index)));
            var sourceHash =
                    Arrays.copyOfRange(
                            hashes, index * Pieces.HASH_BYTES, (index + 1) * Pieces.HASH_BYTES);
            if (!Arrays.equals(hasher.pieceHash(own), sourceHash)) {
                differences.add(new Difference(pieces.get(index), own, sourceHash));
            }
        }
        return count;
    }

    private void fetch() throws IOException {
        if (!isProgressSaved) {
            saveProgress();
        }
        transfer.requireSpace(growthBytes);
        var asked = differences.stream().limit(batchPieces).toList();
        var answer =
                ByteBuffer.wrap(
                        transfer.call(
                                new TransferRequest(
                                        transfer.session(),
                                        TransferRequest.Action.BLOCKS,
                                        disk.name(),
                                        List.of(),
                                        asked.stream().map(Difference::piece).toList(),
                                        asked.stream()
                                                .map(difference ->
                                                        encode(difference.ownBlockHashes()))
                                                .toList(),
                                        transfer.batchBytes())));
        int count = 0;
        try {
            do {
                patch(asked.get(count++), answer);
                differences.removeFirst();
            } while (answer.hasRemaining());
        } catch (BufferUnderflowException | IndexOutOfBoundsException _) {
            throw invalidAnswer();
        }
        // The hashes of the pieces that did not fit have to be sent again.
        batchPieces =
                Math.min(
                        MAX_BLOCK_PIECES,
                        count == asked.size() ? Math.max(batchPieces, 4 * count) : count + 1);
    }

    private static String encode(byte[] blockHashes) {
        return Arrays.equals(blockHashes, new byte[blockHashes.length])
                ? ""
                : Base64.getEncoder().encodeToString(blockHashes);
    }

    private void patch(Difference difference, ByteBuffer answer) throws IOException {
        int differing = answer.getChar();
        int zeros = answer.getChar();
        var content = read(difference.piece());
        int filled = differing & ~zeros & Pieces.zeroBlocks(content);
        for (int block = 0; block < Pieces.BLOCKS; block++) {
            int from = block * Pieces.BLOCK_BYTES;
            if (Pieces.contains(differing & zeros, block)) {
                Arrays.fill(content, from, from + Pieces.BLOCK_BYTES, (byte) 0);
            } else if (Pieces.contains(differing, block)) {
                answer.get(content, from, Pieces.BLOCK_BYTES);
            }
        }
        if (!Arrays.equals(
                hasher.pieceHash(hasher.blockHashes(content)), difference.sourceHash())) {
            throw invalidAnswer();
        }
        layers.getLast().write(difference.piece(), differing, content);
        growthBytes += layers.size() > 1 ? (long) Integer.bitCount(filled) * Pieces.BLOCK_BYTES : 0;
    }

    private byte[] read(int piece) throws IOException {
        var content = new byte[Pieces.PIECE_BYTES];
        for (var layer : layers) {
            layer.readInto(piece, content);
        }
        Arrays.fill(
                content,
                (int) Math.min(content.length, disk.bytes() - Pieces.offsetOf(piece)),
                content.length,
                (byte) 0);
        return content;
    }

    private void saveProgress() throws IOException {
        layers.getLast().flush();
        DurableFile.write(
                progressFile,
                SiteWire.toJson(new Progress(disk, TransferRequest.encode(pending), growthBytes)));
        isProgressSaved = true;
        checkpointAt = TimeMark.after(CHECKPOINT_INTERVAL);
    }

    private IOException invalidAnswer() {
        return new IOException(
                "The source's data for disk '%s' does not match its own checksums"
                        .formatted(disk.name()));
    }
}
