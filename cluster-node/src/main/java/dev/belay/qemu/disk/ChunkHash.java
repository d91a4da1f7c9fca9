package dev.belay.qemu.disk;

import java.nio.ByteBuffer;
import net.jpountz.xxhash.XXHashFactory;

/** The keyed XXH64 hash of one disk chunk, used to compare disk copies between servers. */
final class ChunkHash {
    private static final XXHashFactory FACTORY = XXHashFactory.fastestInstance();

    private long state;

    ChunkHash(long key) {
        state = key;
    }

    /** Hashes the next part of the chunk. Both servers must split a chunk into the same parts. */
    void update(ByteBuffer part) {
        state = FACTORY.hash64().hash(part, state);
    }

    /** Returns at most {@link DiskChecksums#HASH_BYTES} bytes. */
    byte[] result() {
        return ByteBuffer.allocate(Long.BYTES).putLong(state).array();
    }
}
