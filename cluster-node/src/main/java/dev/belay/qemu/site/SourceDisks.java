package dev.belay.qemu.site;

import dev.belay.os.FutureFailures;
import dev.belay.os.Threads;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.ChunkSet;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** Answers a standby's requests from the disks of one snapshot. All methods block. */
final class SourceDisks {
    /** An answer ends early after this time, so that a slow disk causes no timeout. */
    private static final Duration MAX_WORK = Duration.ofSeconds(5);

    private final List<? extends Disk> disks;
    private final Pieces hasher;
    private final Map<String, FutureTask<ChunkSet>> dataSearches = new HashMap<>();

    /** One disk at one point in time. */
    interface Disk {
        TransferRequest.Disk describe();

        /** Returns empty if the changes are not known. */
        Optional<ChunkSet> changedSince(List<String> baselines);

        ChunkSet data() throws IOException;

        byte[] read(int piece) throws IOException;
    }

    SourceDisks(List<? extends Disk> disks, String key) {
        this.disks = disks;
        hasher = new Pieces(key);
    }

    /** Returns the compressed answer. */
    byte[] answer(TransferRequest request) throws IOException {
        return switch (request.action()) {
            case OPEN, CLOSE ->
                    SiteWire.pack(
                            new TransferRequest.Opened(
                                    disks.stream().map(Disk::describe).toList()));
            case CHUNKS -> SiteWire.pack(chunks(find(request), request.baselines()));
            case HASHES, BLOCKS -> SiteWire.compress(read(find(request), request));
        };
    }

    private Disk find(TransferRequest request) throws IOException {
        return disks.stream()
                .filter(disk -> disk.describe().name().equals(request.disk()))
                .findFirst()
                .orElseThrow(() -> new IOException("There is no such disk"));
    }

    private TransferRequest.Chunks chunks(Disk disk, List<String> baselines) throws IOException {
        var changed = disk.changedSince(baselines);
        if (changed.isPresent()) {
            return new TransferRequest.Chunks(
                    true, true, TransferRequest.encode(changed.get().toBitSet()));
        }
        var search =
                dataSearches.computeIfAbsent(
                        disk.describe().name(),
                        _ -> {
                            var task = new FutureTask<>(disk::data);
                            Threads.daemon("site-data-search").start(task);
                            return task;
                        });
        try {
            return new TransferRequest.Chunks(
                    true,
                    false,
                    TransferRequest.encode(
                            search.get(MAX_WORK.toMillis(), TimeUnit.MILLISECONDS).toBitSet()));
        } catch (TimeoutException _) {
            return new TransferRequest.Chunks(false, false, "");
        } catch (ExecutionException | InterruptedException e) {
            throw new IOException(FutureFailures.unwrap(e).getMessage(), e);
        }
    }

    private byte[] read(Disk disk, TransferRequest request) throws IOException {
        boolean sendsBlocks = request.action() == TransferRequest.Action.BLOCKS;
        int maxBytes =
                Math.clamp(request.maxBytes(), Pieces.BLOCK_BYTES, TransferRequest.MAX_BATCH_BYTES);
        var deadline = TimeMark.after(MAX_WORK);
        var bytes = new ByteArrayOutputStream();
        var out = new DataOutputStream(bytes);
        for (int index = 0;
                index < request.pieces().size()
                        && (index == 0 || (bytes.size() < maxBytes && !deadline.hasPassed()));
                index++) {
            int piece = request.pieces().get(index);
            if (piece < 0
                    || piece >= Pieces.countIn(disk.describe().bytes())
                    || (sendsBlocks && index >= request.hashes().size())) {
                throw new IOException("The request is beyond the end of the disk");
            }
            var data = disk.read(piece);
            var hashes = hasher.blockHashes(data);
            if (sendsBlocks) {
                writeBlocks(
                        out,
                        data,
                        Pieces.differingBlocks(
                                hashes,
                                Arrays.copyOf(
                                        TransferRequest.decode(request.hashes().get(index)),
                                        hashes.length)));
            } else {
                out.write(hasher.pieceHash(hashes));
            }
        }
        return bytes.toByteArray();
    }

    private static void writeBlocks(DataOutputStream out, byte[] piece, int differing)
            throws IOException {
        int zeros = Pieces.zeroBlocks(piece);
        out.writeShort(differing);
        out.writeShort(zeros);
        for (int block = 0; block < Pieces.BLOCKS; block++) {
            if (Pieces.contains(differing & ~zeros, block)) {
                out.write(piece, block * Pieces.BLOCK_BYTES, Pieces.BLOCK_BYTES);
            }
        }
    }
}
