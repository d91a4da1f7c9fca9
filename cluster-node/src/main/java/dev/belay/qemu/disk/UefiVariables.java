package dev.belay.qemu.disk;

import static java.nio.charset.StandardCharsets.UTF_16LE;

import dev.belay.os.DurableFile;
import dev.belay.replica.HypervisorException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.IntStream;

/**
 * Adds Microsoft's 2023 Secure Boot certificates to a VM's UEFI variable store, and preserves all
 * other variables. The file has the authenticated variable format of the OVMF (EDK II) firmware.
 * The guest wrote the file, so nothing in it is trusted.
 */
final class UefiVariables {
    private static final byte[] STORE_GUID = guid("aaf32c78-947b-439a-a180-2e144ec37792");
    private static final byte[] X509_GUID = guid("a5c059a1-94e4-4aa7-87b5-ab155c2bf072");
    private static final byte[] MICROSOFT_GUID = guid("77fa9abd-0359-4d32-bd60-28f4e78f784b");
    private static final Map<String, byte[]> VENDOR_GUID_BY_VARIABLE =
            Map.of(
                    "db",
                    guid("d719b2cb-3d3a-4596-a3bc-dad00e67656f"),
                    "KEK",
                    guid("8be4df61-93ca-11d2-aa0d-00e098032b8c"));

    private static final int MAX_FILE_BYTES = 8 << 20;
    private static final int GUID_BYTES = 16;
    private static final int VOLUME_HEADER_LENGTH_OFFSET = 48;
    private static final int STORE_HEADER_BYTES = 28;
    private static final int SIGNATURE_LIST_HEADER_BYTES = 28;

    // The following constants describe a variable's header.
    private static final int VARIABLE_HEADER_BYTES = 60;
    private static final short START_MAGIC = 0x55AA;
    private static final int STATE_OFFSET = 2;
    private static final int NAME_SIZE_OFFSET = 36;
    private static final int DATA_SIZE_OFFSET = 40;
    private static final int VENDOR_OFFSET = 44;
    private static final byte STATE_ADDED = 0x3F;
    private static final byte STATE_BEING_REPLACED = 0x3E;
    private static final byte ERASED_FLASH_BYTE = -1;

    private UefiVariables() {}

    /**
     * Adds any missing certificates by replacing the file atomically. The caller must ensure that
     * no process has the file open.
     */
    static void enrollCertificates(Path file) throws IOException {
        try {
            require(Files.size(file) <= MAX_FILE_BYTES, "the file is too large");
            var original = Files.readAllBytes(file);
            var updated = addCertificates(original);
            if (!Arrays.equals(original, updated)) {
                DurableFile.write(file, updated);
            }
        } catch (IllegalArgumentException e) {
            throw new HypervisorException(
                    "Cannot add the 2023 Secure Boot certificates to %s: %s. To start without them, set secureBoot2023: no."
                            .formatted(file, e.getMessage()),
                    false);
        }
    }

    /**
     * Returns the store with the missing certificates added. If any are added, variables that are
     * marked as deleted are also dropped.
     *
     * @throws IllegalArgumentException if the store is malformed or full
     */
    static byte[] addCertificates(byte[] flashImage) throws IOException {
        var in = littleEndian(flashImage);
        require(flashImage.length > VARIABLE_HEADER_BYTES, "not a UEFI variable store");
        int storeOffset = Short.toUnsignedInt(in.getShort(VOLUME_HEADER_LENGTH_OFFSET));
        require(
                storeOffset + STORE_HEADER_BYTES <= flashImage.length
                        && matchesAt(flashImage, storeOffset, STORE_GUID),
                "not a UEFI variable store");
        int start = align(storeOffset + STORE_HEADER_BYTES);
        long end = storeOffset + Integer.toUnsignedLong(in.getInt(storeOffset + GUID_BYTES));
        require(start <= end && end <= flashImage.length, "invalid variable store size");
        var out = flashImage.clone();
        Arrays.fill(out, start, (int) end, ERASED_FLASH_BYTE);
        int offset = start;
        boolean changed = false;
        for (var variable : liveVariables(flashImage, start, end)) {
            var extended = withCertificates(variable);
            changed |= extended.length > variable.length;
            require(offset + extended.length <= end, "the variable store is full");
            System.arraycopy(extended, 0, out, offset, extended.length);
            offset = align(offset + extended.length);
        }
        return changed ? out : flashImage;
    }

    private static List<byte[]> liveVariables(byte[] flashImage, int start, long end) {
        var in = littleEndian(flashImage);
        var variables = new ArrayList<byte[]>();
        int offset = start;
        while (offset + VARIABLE_HEADER_BYTES <= end && in.getShort(offset) == START_MAGIC) {
            byte state = in.get(offset + STATE_OFFSET);
            // A power cut may leave a header without content.
            long length =
                    state == ERASED_FLASH_BYTE
                            ? VARIABLE_HEADER_BYTES
                            : VARIABLE_HEADER_BYTES
                                    + Integer.toUnsignedLong(in.getInt(offset + NAME_SIZE_OFFSET))
                                    + Integer.toUnsignedLong(in.getInt(offset + DATA_SIZE_OFFSET));
            require(offset + length <= end, "a variable is damaged");
            if (state == STATE_ADDED || state == STATE_BEING_REPLACED) {
                variables.add(Arrays.copyOfRange(flashImage, offset, offset + (int) length));
            }
            offset = align(offset + (int) length);
        }
        return variables;
    }

    /**
     * Appends the missing certificates if the variable is the signature database (db) or the list
     * of key exchange keys (KEK).
     */
    private static byte[] withCertificates(byte[] variable) throws IOException {
        var out = new ByteArrayOutputStream();
        out.write(variable);
        for (var entry : VENDOR_GUID_BY_VARIABLE.entrySet()) {
            if (matchesAt(variable, VENDOR_OFFSET, entry.getValue())
                    && matchesAt(
                            variable,
                            VARIABLE_HEADER_BYTES,
                            (entry.getKey() + "\0").getBytes(UTF_16LE))) {
                for (var certificate : bundledCertificates(entry.getKey())) {
                    if (IntStream.range(0, variable.length)
                            .noneMatch(offset -> matchesAt(variable, offset, certificate))) {
                        out.write(signatureList(certificate));
                    }
                }
            }
        }
        var result = out.toByteArray();
        littleEndian(result)
                .putInt(
                        DATA_SIZE_OFFSET,
                        littleEndian(variable).getInt(DATA_SIZE_OFFSET)
                                + result.length
                                - variable.length);
        return result;
    }

    private static byte[] signatureList(byte[] certificate) {
        int entrySize = GUID_BYTES + certificate.length;
        return littleEndian(new byte[SIGNATURE_LIST_HEADER_BYTES + entrySize])
                .put(X509_GUID)
                .putInt(SIGNATURE_LIST_HEADER_BYTES + entrySize)
                .putInt(0)
                .putInt(entrySize)
                .put(MICROSOFT_GUID)
                .put(certificate)
                .array();
    }

    private static List<byte[]> bundledCertificates(String variableName) throws IOException {
        try (var in =
                UefiVariables.class.getResourceAsStream(
                        "microsoft-2023-" + variableName + ".pem")) {
            var encoded = new ArrayList<byte[]>();
            for (var certificate :
                    CertificateFactory.getInstance("X.509").generateCertificates(in)) {
                encoded.add(certificate.getEncoded());
            }
            return encoded;
        } catch (CertificateException e) {
            throw new IllegalStateException("The bundled certificates are invalid", e);
        }
    }

    private static boolean matchesAt(byte[] bytes, int offset, byte[] expected) {
        return offset + expected.length <= bytes.length
                && Arrays.equals(
                        bytes, offset, offset + expected.length, expected, 0, expected.length);
    }

    private static int align(int offset) {
        return (offset + 3) & ~3;
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Encodes a GUID as UEFI does: the first three groups are little-endian. */
    static byte[] guid(String text) {
        var id = UUID.fromString(text);
        long high = id.getMostSignificantBits();
        return littleEndian(new byte[GUID_BYTES])
                .putInt((int) (high >>> 32))
                .putShort((short) (high >>> 16))
                .putShort((short) high)
                .order(ByteOrder.BIG_ENDIAN)
                .putLong(id.getLeastSignificantBits())
                .array();
    }

    private static void require(boolean condition, String message) {
        if (!condition) {
            throw new IllegalArgumentException(message);
        }
    }
}
