package dev.belay.qemu.site;

import dev.belay.input.Amounts;
import java.io.IOException;
import java.util.Base64;
import java.util.BitSet;
import java.util.List;

/**
 * What a standby asks of the server that holds a snapshot for it. Each action ignores the fields
 * that it does not name.
 *
 * @param session random; it is also the key of the hashes
 */
public record TransferRequest(
        String session,
        Action action,
        String disk,
        List<String> baselines,
        List<Integer> pieces,
        List<String> hashes,
        int maxBytes) {
    public static final int MAX_PIECES = 256;
    static final int MAX_BATCH_BYTES = 2 << 20;
    static final int MAX_BASELINES = 2;
    static final int MAX_BASELINE_LENGTH = 16 * 1024;

    public enum Action {
        /** Takes the snapshot. The answer is {@link Opened}. */
        OPEN,
        /** Asks which chunks of {@code disk} differ from {@code baselines}. See {@link Chunks}. */
        CHUNKS,
        /** Asks for the hashes of {@code pieces}. The answer may end early, after at least one. */
        HASHES,
        /**
         * Gives the block {@code hashes} of {@code pieces}, in Base64. For each piece, the answer
         * has the masks of the differing and of the empty blocks, and the blocks that differ and
         * are not empty. It ends once it has {@code maxBytes}.
         */
        BLOCKS,
        CLOSE
    }

    /** The disks in a snapshot. */
    public record Opened(List<Disk> disks) {}

    public record Disk(String name, long bytes, List<String> baselines) {
        public Disk {
            if (!name.matches("[A-Za-z0-9][A-Za-z0-9-]{0,59}")
                    || bytes < 1
                    || bytes > (long) Amounts.MAX_DISK_MIB << 20) {
                throw new IllegalArgumentException("a disk's name or size is invalid");
            }
            requireValid(baselines);
        }
    }

    /**
     * A set of chunks.
     *
     * @param ready false while the source is still searching
     * @param tracked if false, these are all chunks with data, and the rest of the disk is empty
     */
    public record Chunks(boolean ready, boolean tracked, String bits) {}

    public TransferRequest {
        requireValid(baselines);
        if (pieces.size() > MAX_PIECES || hashes.size() > MAX_PIECES || session.length() > 64) {
            throw new IllegalArgumentException("the request is too large");
        }
    }

    private static void requireValid(List<String> baselines) {
        if (baselines.size() > MAX_BASELINES
                || baselines.stream().anyMatch(text -> text.length() > MAX_BASELINE_LENGTH)) {
            throw new IllegalArgumentException("the baselines are too large");
        }
    }

    public static TransferRequest of(String session, Action action) {
        return new TransferRequest(session, action, "", List.of(), List.of(), List.of(), 0);
    }

    static String encode(BitSet chunks) {
        return Base64.getEncoder().encodeToString(chunks.toByteArray());
    }

    static byte[] decode(String base64) throws IOException {
        try {
            return Base64.getDecoder().decode(base64);
        } catch (IllegalArgumentException e) {
            throw new IOException("A message is invalid: " + e.getMessage(), e);
        }
    }
}
