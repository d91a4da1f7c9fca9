package dev.belay.qemu.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.os.NativeDigest;
import java.security.MessageDigest;
import java.util.Arrays;

/**
 * Divides a disk into pieces, and those into blocks. Two sites compare the pieces' hashes, then the
 * blocks' hashes of the pieces that differ, and send only the blocks that differ. A set of a
 * piece's blocks is a bit mask. An instance is not thread-safe.
 */
final class Pieces {
    static final int BLOCK_BYTES = 16 * 1024;
    static final int BLOCKS = 16;
    static final int PIECE_BYTES = BLOCKS * BLOCK_BYTES;
    static final int HASH_BYTES = 16;
    static final int ALL_BLOCKS = (1 << BLOCKS) - 1;

    private static final byte[] ZEROS = new byte[BLOCK_BYTES];

    private final MessageDigest digest = NativeDigest.of("SHA-256");
    private final byte[] key;

    /** The key is new for each transfer, so that a guest cannot prepare colliding blocks. */
    Pieces(String key) {
        this.key = key.getBytes(UTF_8);
    }

    static long offsetOf(int piece) {
        return (long) piece * PIECE_BYTES;
    }

    static int countIn(long diskBytes) {
        return Math.toIntExact(Math.ceilDiv(diskBytes, PIECE_BYTES));
    }

    static boolean contains(int mask, int block) {
        return (mask >> block & 1) != 0;
    }

    static int zeroBlocks(byte[] piece) {
        int mask = 0;
        for (int block = 0; block < BLOCKS; block++) {
            if (Arrays.equals(
                    piece, block * BLOCK_BYTES, (block + 1) * BLOCK_BYTES, ZEROS, 0, BLOCK_BYTES)) {
                mask |= 1 << block;
            }
        }
        return mask;
    }

    /** An empty block has a hash of zeros, which costs no time and compresses well. */
    byte[] blockHashes(byte[] piece) {
        var hashes = new byte[BLOCKS * HASH_BYTES];
        int zeros = zeroBlocks(piece);
        for (int block = 0; block < BLOCKS; block++) {
            if (!contains(zeros, block)) {
                System.arraycopy(
                        hash(piece, block * BLOCK_BYTES, BLOCK_BYTES),
                        0,
                        hashes,
                        block * HASH_BYTES,
                        HASH_BYTES);
            }
        }
        return hashes;
    }

    byte[] pieceHash(byte[] blockHashes) {
        return hash(blockHashes, 0, blockHashes.length);
    }

    private byte[] hash(byte[] bytes, int offset, int length) {
        digest.update(key);
        digest.update(bytes, offset, length);
        return Arrays.copyOf(digest.digest(), HASH_BYTES);
    }

    static int differingBlocks(byte[] blockHashes, byte[] otherHashes) {
        int mask = 0;
        for (int block = 0; block < BLOCKS; block++) {
            int from = block * HASH_BYTES;
            if (!Arrays.equals(
                    blockHashes, from, from + HASH_BYTES, otherHashes, from, from + HASH_BYTES)) {
                mask |= 1 << block;
            }
        }
        return mask;
    }
}
