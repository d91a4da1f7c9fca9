package dev.belay.qemu.disk;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;
import java.util.zip.CRC32C;

/**
 * Reads and writes a virtual TPM's state on the VM's {@code tpm-state} disk. The disk has two slots
 * that hold the same record. They are written one after the other, so a power failure damages at
 * most one slot.
 *
 * <p>A record wraps the state file of the TPM emulator (swtpm). It consists of a magic number, the
 * file's length, its CRC32C and its contents.
 */
public final class TpmSlots {
    /**
     * The TPM reference implementation has less than 200 KiB of nonvolatile memory, so its state
     * fits in a slot.
     */
    public static final int SLOT_BYTES = 256 * 1024;

    private static final long MAGIC = 0x42454c4159545031L; // "BELAYTP1" in ASCII
    private static final int HEADER_BYTES = Long.BYTES + 2 * Integer.BYTES;
    public static final int MAX_STATE_BYTES = SLOT_BYTES - HEADER_BYTES;

    private TpmSlots() {}

    public static void save(BlockDevice disk, byte[] state) throws IOException {
        var record = encodeSlot(state);
        // If only one slot is intact, overwrite that slot last.
        boolean onlyFirstIsIntact =
                decodeSlot(disk.read(SLOT_BYTES, SLOT_BYTES)).isEmpty()
                        && decodeSlot(disk.read(0, SLOT_BYTES)).isPresent();
        for (int offset :
                onlyFirstIsIntact ? new int[] {SLOT_BYTES, 0} : new int[] {0, SLOT_BYTES}) {
            disk.write(offset, record);
            disk.flush();
        }
    }

    /**
     * Returns the saved state, or empty if no save was ever completed. In that case the second slot
     * is all zeros, because the first save writes it last.
     *
     * @param content the first bytes of the disk, which contain the slots
     * @throws IOException if a state was saved, but no slot is intact
     */
    public static Optional<byte[]> load(byte[] content) throws IOException {
        var padded = Arrays.copyOf(content, 2 * SLOT_BYTES);
        var secondSlot = Arrays.copyOfRange(padded, SLOT_BYTES, 2 * SLOT_BYTES);
        var state = decodeSlot(padded).or(() -> decodeSlot(secondSlot));
        if (state.isEmpty() && !Arrays.equals(secondSlot, new byte[SLOT_BYTES])) {
            throw new IOException("both copies of the state fail their checksum");
        }
        return state;
    }

    /** Returns the first bytes of a new disk, with the given state in both slots. */
    public static byte[] encodeDiskContent(byte[] state) {
        return ByteBuffer.allocate(2 * SLOT_BYTES)
                .put(encodeSlot(state))
                .put(encodeSlot(state))
                .array();
    }

    private static byte[] encodeSlot(byte[] state) {
        return ByteBuffer.allocate(SLOT_BYTES)
                .putLong(MAGIC)
                .putInt(state.length)
                .putInt(checksum(state))
                .put(state)
                .array();
    }

    private static Optional<byte[]> decodeSlot(byte[] slot) {
        var header = ByteBuffer.wrap(slot);
        int length = header.getInt(Long.BYTES);
        if (header.getLong(0) != MAGIC || length <= 0 || length > MAX_STATE_BYTES) {
            return Optional.empty();
        }
        return Optional.of(Arrays.copyOfRange(slot, HEADER_BYTES, HEADER_BYTES + length))
                .filter(state -> checksum(state) == header.getInt(Long.BYTES + Integer.BYTES));
    }

    private static int checksum(byte[] state) {
        var crc = new CRC32C();
        crc.update(state);
        return (int) crc.getValue();
    }
}
