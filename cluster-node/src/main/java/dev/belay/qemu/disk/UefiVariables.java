package dev.belay.qemu.disk;

import dev.belay.os.DurableFile;
import dev.belay.replica.HypervisorException;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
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
 * Adds Microsoft's 2023 Secure Boot certificates to an OVMF variable store, and keeps every other
 * variable. The layout is EDK II's authenticated variable format. The guest wrote the file, so
 * nothing in it is trusted.
 */
final class UefiVariables {
    private static final byte[] STORE = guid("aaf32c78-947b-439a-a180-2e144ec37792");
    private static final byte[] X509 = guid("a5c059a1-94e4-4aa7-87b5-ab155c2bf072");
    private static final byte[] MICROSOFT = guid("77fa9abd-0359-4d32-bd60-28f4e78f784b");
    private static final Map<String, byte[]> VENDORS =
            Map.of(
                    "db",
                    guid("d719b2cb-3d3a-4596-a3bc-dad00e67656f"),
                    "KEK",
                    guid("8be4df61-93ca-11d2-aa0d-00e098032b8c"));

    private static final int MAX_BYTES = 8 << 20;
    private static final int GUID = 16;
    private static final int VOLUME_HEADER_LENGTH_AT = 48;
    private static final int STORE_HEADER = 28;
    private static final int LIST_HEADER = 28;

    // The header of a variable.
    private static final int HEADER = 60;
    private static final short START = 0x55AA;
    private static final int STATE_AT = 2;
    private static final int NAME_SIZE_AT = 36;
    private static final int DATA_SIZE_AT = 40;
    private static final int VENDOR_AT = 44;
    private static final byte ADDED = 0x3F;
    private static final byte BEING_REPLACED = 0x3E;
    private static final byte ERASED = -1;

    private UefiVariables() {}

    /** Replaces the file atomically, if a certificate is missing. Nothing may have it open. */
    static void enroll(Path file) throws IOException {
        try {
            require(Files.size(file) <= MAX_BYTES, "the file is too large");
            var before = Files.readAllBytes(file);
            var after = enrolled(before);
            if (!Arrays.equals(before, after)) {
                DurableFile.write(file, after);
            }
        } catch (IllegalArgumentException e) {
            throw new HypervisorException(
                    "Cannot add the 2023 Secure Boot certificates to %s: %s. To start without them, set secureBoot2023: no."
                            .formatted(file, e.getMessage()),
                    false);
        }
    }

    /**
     * Returns the store with the certificates, and without deleted variables if it had to change.
     *
     * @throws IllegalArgumentException if the store is malformed or full
     */
    static byte[] enrolled(byte[] flash) throws IOException {
        var in = littleEndian(flash);
        require(flash.length > HEADER, "not a UEFI variable store");
        int store = Short.toUnsignedInt(in.getShort(VOLUME_HEADER_LENGTH_AT));
        require(
                store + STORE_HEADER <= flash.length && has(flash, store, STORE),
                "not a UEFI variable store");
        int first = aligned(store + STORE_HEADER);
        long end = store + Integer.toUnsignedLong(in.getInt(store + GUID));
        require(first <= end && end <= flash.length, "invalid variable store size");
        var out = flash.clone();
        Arrays.fill(out, first, (int) end, ERASED);
        int at = first;
        boolean changed = false;
        for (var variable : variables(flash, first, end)) {
            var extended = withCertificates(variable);
            changed |= extended.length > variable.length;
            require(at + extended.length <= end, "the variable store is full");
            System.arraycopy(extended, 0, out, at, extended.length);
            at = aligned(at + extended.length);
        }
        return changed ? out : flash;
    }

    private static List<byte[]> variables(byte[] flash, int first, long end) {
        var in = littleEndian(flash);
        var valid = new ArrayList<byte[]>();
        int at = first;
        while (at + HEADER <= end && in.getShort(at) == START) {
            byte state = in.get(at + STATE_AT);
            // A power cut may leave a header without content.
            long length =
                    state == ERASED
                            ? HEADER
                            : HEADER
                                    + Integer.toUnsignedLong(in.getInt(at + NAME_SIZE_AT))
                                    + Integer.toUnsignedLong(in.getInt(at + DATA_SIZE_AT));
            require(at + length <= end, "a variable is damaged");
            if (state == ADDED || state == BEING_REPLACED) {
                valid.add(Arrays.copyOfRange(flash, at, at + (int) length));
            }
            at = aligned(at + (int) length);
        }
        return valid;
    }

    private static byte[] withCertificates(byte[] variable) throws IOException {
        var out = new ByteArrayOutputStream();
        out.write(variable);
        for (var known : VENDORS.entrySet()) {
            if (has(variable, VENDOR_AT, known.getValue())
                    && has(
                            variable,
                            HEADER,
                            (known.getKey() + "\0").getBytes(StandardCharsets.UTF_16LE))) {
                for (var certificate : certificates(known.getKey())) {
                    if (IntStream.range(0, variable.length)
                            .noneMatch(at -> has(variable, at, certificate))) {
                        out.write(signatureList(certificate));
                    }
                }
            }
        }
        var result = out.toByteArray();
        littleEndian(result)
                .putInt(
                        DATA_SIZE_AT,
                        littleEndian(variable).getInt(DATA_SIZE_AT)
                                + result.length
                                - variable.length);
        return result;
    }

    private static byte[] signatureList(byte[] certificate) {
        int entry = GUID + certificate.length;
        return littleEndian(new byte[LIST_HEADER + entry])
                .put(X509)
                .putInt(LIST_HEADER + entry)
                .putInt(0)
                .putInt(entry)
                .put(MICROSOFT)
                .put(certificate)
                .array();
    }

    private static List<byte[]> certificates(String variable) throws IOException {
        try (var in =
                UefiVariables.class.getResourceAsStream("microsoft-2023-" + variable + ".pem")) {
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

    private static boolean has(byte[] bytes, int at, byte[] part) {
        return at + part.length <= bytes.length
                && Arrays.equals(bytes, at, at + part.length, part, 0, part.length);
    }

    private static int aligned(int offset) {
        return (offset + 3) & ~3;
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Encodes a GUID as UEFI does: the first three groups are little-endian. */
    static byte[] guid(String text) {
        var id = UUID.fromString(text);
        long high = id.getMostSignificantBits();
        return littleEndian(new byte[GUID])
                .putInt((int) (high >>> 32))
                .putShort((short) (high >>> 16))
                .putShort((short) high)
                .order(ByteOrder.BIG_ENDIAN)
                .putLong(id.getLeastSignificantBits())
                .array();
    }

    private static void require(boolean condition, String otherwise) {
        if (!condition) {
            throw new IllegalArgumentException(otherwise);
        }
    }
}
