package dev.belay.backup;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;

/**
 * The header of a backup's image, which is untrusted (safety rule 50). See docs/interop/qcow2 in
 * QEMU.
 */
final class Qcow2Header {
    static final int SECTOR_BYTES = 512;

    /** Every header that Belay writes fits into this, with its extensions and backing file name. */
    static final int MAX_BYTES = 4096;

    private static final int MAGIC = 0x514649fb;
    private static final int VERSION = 3;
    private static final int VERSION_OFFSET = 4;
    private static final int BACKING_POSITION_OFFSET = 8;
    private static final int BACKING_LENGTH_OFFSET = 16;
    private static final int ENCRYPTION_OFFSET = 32;
    private static final int INCOMPATIBLE_FEATURES_OFFSET = 72;
    private static final int LENGTH_OFFSET = 100;
    private static final int MIN_LENGTH = 104;

    /** The last known field is the compression type. */
    private static final int KNOWN_LENGTH = 112;

    private static final long DATA_FILE_FEATURE = 1L << 2;
    private static final int DATA_FILE_EXTENSION = 0x44415441;
    private static final int BACKING_FORMAT_EXTENSION = 0xe2792aca;
    private static final int EXTENSION_HEADER_BYTES = 8;

    private final ByteBuffer bytes;
    private final boolean hasBackingFile;

    private Qcow2Header(ByteBuffer bytes, boolean hasBackingFile) {
        this.bytes = bytes;
        this.hasBackingFile = hasBackingFile;
    }

    static Qcow2Header read(Path file, String name, Optional<String> allowedBackingFile)
            throws IOException {
        try (var in = Files.newInputStream(file)) {
            return parse(in.readNBytes(MAX_BYTES), name, allowedBackingFile);
        }
    }

    /**
     * Throws unless the header is valid and names no file but the allowed one.
     *
     * @param name the image's name, for the exception's message
     */
    static Qcow2Header parse(byte[] start, String name, Optional<String> allowedBackingFile)
            throws IOException {
        var bytes = ByteBuffer.wrap(start);
        if (start.length < KNOWN_LENGTH
                || bytes.getInt(0) != MAGIC
                || bytes.getInt(VERSION_OFFSET) != VERSION
                || bytes.getInt(ENCRYPTION_OFFSET) != 0
                || bytes.getInt(LENGTH_OFFSET) < MIN_LENGTH) {
            throw invalid(name);
        }
        if ((bytes.getLong(INCOMPATIBLE_FEATURES_OFFSET) & DATA_FILE_FEATURE) != 0
                || findExtension(bytes, DATA_FILE_EXTENSION, name).isPresent()) {
            throw new IOException(name + " names an external data file, which no backup has");
        }
        long backingPosition = bytes.getLong(BACKING_POSITION_OFFSET);
        if (backingPosition == 0) {
            return new Qcow2Header(bytes, false);
        }
        var backingFile = text(bytes, backingPosition, bytes.getInt(BACKING_LENGTH_OFFSET), name);
        if (!allowedBackingFile.equals(Optional.of(backingFile))) {
            throw new IOException(
                    "%s names the backing file '%s', which is not in its chain"
                            .formatted(name, BackupDirectory.printable(backingFile)));
        }
        if (!findExtension(bytes, BACKING_FORMAT_EXTENSION, name).equals(Optional.of("qcow2"))) {
            throw new IOException(name + " does not declare its backing file as qcow2");
        }
        return new Qcow2Header(bytes, true);
    }

    private static Optional<String> findExtension(ByteBuffer bytes, int type, String name)
            throws IOException {
        long position = bytes.getInt(LENGTH_OFFSET);
        while (position + EXTENSION_HEADER_BYTES <= bytes.limit()) {
            int foundType = bytes.getInt((int) position);
            if (foundType == 0) {
                return Optional.empty();
            }
            long length = Integer.toUnsignedLong(bytes.getInt((int) position + Integer.BYTES));
            position += EXTENSION_HEADER_BYTES;
            if (foundType == type) {
                return Optional.of(text(bytes, position, length, name));
            }
            position += Math.ceilDiv(length, Long.BYTES) * Long.BYTES;
        }
        throw invalid(name);
    }

    private static String text(ByteBuffer bytes, long position, long length, String name)
            throws IOException {
        if (position < 0 || length < 0 || position > bytes.limit() - length) {
            throw invalid(name);
        }
        return ISO_8859_1.decode(bytes.slice((int) position, (int) length)).toString();
    }

    private static IOException invalid(String name) {
        return new IOException(name + " does not have the qcow2 header of a backup");
    }

    boolean hasBackingFile() {
        return hasBackingFile;
    }

    /** Returns a first sector for the same image, without extensions and with this backing file. */
    byte[] toSector(Optional<String> backingFile) {
        int length = Math.min(bytes.getInt(LENGTH_OFFSET), KNOWN_LENGTH);
        int backingPosition = KNOWN_LENGTH + EXTENSION_HEADER_BYTES;
        var backingName = backingFile.orElse("").getBytes(ISO_8859_1);
        return ByteBuffer.allocate(SECTOR_BYTES)
                .put(0, bytes, 0, length)
                .putInt(LENGTH_OFFSET, length)
                .putLong(BACKING_POSITION_OFFSET, backingFile.isPresent() ? backingPosition : 0)
                .putInt(BACKING_LENGTH_OFFSET, backingName.length)
                .put(backingPosition, backingName)
                .array();
    }
}
