package dev.belay.qemu.disk;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import net.jpountz.xxhash.XXHashFactory;

/**
 * The keyed hash of one disk chunk, used to compare disk copies between servers. An even key
 * selects XXH64, and an odd key selects MD5. Peers that run Belay 0.2.0 support only MD5.
 */
interface ChunkHash {
    /** Hashes the next part of the chunk. Both servers must split a chunk into the same parts. */
    void update(ByteBuffer part);

    /** Returns at most {@link DiskChecksums#HASH_BYTES} bytes. */
    byte[] result();

    static boolean selectsXxh64(long key) {
        return key % 2 == 0;
    }

    static ChunkHash create(long key) {
        return selectsXxh64(key) ? new Xxh64(key) : new Md5(key);
    }

    private static byte[] toBytes(long number) {
        return ByteBuffer.allocate(Long.BYTES).putLong(number).array();
    }

    final class Xxh64 implements ChunkHash {
        private static final XXHashFactory FACTORY = XXHashFactory.fastestInstance();
        private long state;

        private Xxh64(long key) {
            state = key;
        }

        @Override
        public void update(ByteBuffer part) {
            state = FACTORY.hash64().hash(part, state);
        }

        @Override
        public byte[] result() {
            return toBytes(state);
        }
    }

    final class Md5 implements ChunkHash {
        private final MessageDigest digest;

        private Md5(long key) {
            try {
                digest = MessageDigest.getInstance("MD5");
            } catch (NoSuchAlgorithmException e) {
                throw new AssertionError("MD5 is unavailable", e);
            }
            digest.update(toBytes(key));
        }

        @Override
        public void update(ByteBuffer part) {
            digest.update(part);
        }

        @Override
        public byte[] result() {
            return digest.digest();
        }
    }
}
