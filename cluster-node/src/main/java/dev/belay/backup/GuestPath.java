package dev.belay.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A path in a backup's file systems. A guest's names are any bytes, so each is kept as text in
 * which everything that is not a visible character, and every {@code %} and backslash, is
 * percent-encoded.
 *
 * @param names the volume first
 */
public record GuestPath(List<String> names) {
    public static final GuestPath ROOT = new GuestPath(List.of());
    public static final int MAX_DEPTH = 256;
    public static final int MAX_BYTES = 4000;

    private static final HexFormat HEX = HexFormat.of().withUpperCase();
    private static final Pattern ESCAPE_OR_CHARACTER = Pattern.compile("(?s)%(\\p{XDigit}{2})|.");
    private static final Pattern NEEDS_ESCAPE =
            Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}%/\\\\]");

    public GuestPath {
        names = List.copyOf(names);
    }

    /** Throws {@link IllegalArgumentException} with a message for the user. */
    public static GuestPath parse(String text) {
        var path =
                new GuestPath(
                        Stream.of(text.split("/", -1))
                                .filter(name -> !name.isEmpty())
                                .map(name -> escape(unescape(name)))
                                .toList());
        if (!path.names.stream().allMatch(GuestPath::isValidName)) {
            throw new IllegalArgumentException("A path cannot contain '.', '..' or a null byte");
        }
        if (!path.isWithinLimits()) {
            throw new IllegalArgumentException(
                    "A path can have at most %d parts and %d bytes"
                            .formatted(MAX_DEPTH, MAX_BYTES));
        }
        return path;
    }

    /** Only a damaged or hostile file system has other names. */
    public static boolean isValidName(String name) {
        return !name.matches("(?s)\\.{0,2}|.*%(00|2F).*");
    }

    public boolean isWithinLimits() {
        return names.size() <= MAX_DEPTH && toBytes().length <= MAX_BYTES;
    }

    public static String escape(byte[] name) {
        var input = ByteBuffer.wrap(name);
        var decoder = UTF_8.newDecoder();
        var text = new StringBuilder();
        while (input.hasRemaining()) {
            var valid = CharBuffer.allocate(name.length);
            boolean isInvalid = decoder.decode(input, valid, true).isError();
            text.append(
                    NEEDS_ESCAPE
                            .matcher(valid.flip())
                            .replaceAll(match -> percentEncode(match.group().getBytes(UTF_8))));
            if (isInvalid) {
                text.append(percentEncode(input.get()));
            }
        }
        return text.toString();
    }

    private static String percentEncode(byte... bytes) {
        return HEX.withPrefix("%").formatHex(bytes);
    }

    static byte[] unescape(String name) {
        var bytes = new ByteArrayOutputStream();
        ESCAPE_OR_CHARACTER
                .matcher(name)
                .results()
                .forEach(match ->
                        bytes.writeBytes(
                                match.group(1) == null
                                        ? match.group().getBytes(UTF_8)
                                        : HEX.parseHex(match.group(1))));
        return bytes.toByteArray();
    }

    /**
     * Returns the name under which a file is saved. It has no separator and no control character.
     */
    public static String fileName(String name) {
        var plain = name.replace("%25", "%");
        return name.replace("%25", "").contains("%") ? name : plain;
    }

    public GuestPath resolve(String name) {
        return new GuestPath(Stream.concat(names.stream(), Stream.of(name)).toList());
    }

    public byte[] toBytes() {
        return unescape(String.join("/", names));
    }

    @Override
    public String toString() {
        return "/" + String.join("/", names);
    }
}
