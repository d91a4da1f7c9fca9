package dev.belay.input;

import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.util.regex.Pattern;

/** Decodes text files in UTF-8 or UTF-16, with or without a byte order mark. */
public final class TextDecoder {
    /**
     * Matches at the start of any line, because concatenated files have byte order marks in the
     * middle.
     */
    private static final Pattern BYTE_ORDER_MARKS = Pattern.compile("(?m)^\uFEFF+");

    private TextDecoder() {}

    /**
     * Thrown when input cannot be decoded or parsed. The message starts in lowercase, so that
     * callers can embed it in a sentence.
     */
    public static final class UnreadableInputException extends Exception {
        private static final long serialVersionUID = 1;

        UnreadableInputException(String reason) {
            super(reason, null, false, false);
        }

        public String reason() {
            return String.valueOf(getMessage());
        }
    }

    public static String decode(byte[] bytes) throws UnreadableInputException {
        var charset = detectCharset(bytes);
        var in = ByteBuffer.wrap(bytes);
        var out = CharBuffer.allocate(bytes.length + 1);
        var decoder = charset.newDecoder();
        if (decoder.decode(in, out, true).isError() || decoder.flush(out).isError()) {
            // Do not guess the encoding: a single wrong character would make a path refer to
            // another file.
            var decodedPrefix = out.flip().toString();
            throw new UnreadableInputException(
                    "invalid %s on line %d; save the file as UTF-8"
                            .formatted(
                                    charset, lineNumberAt(decodedPrefix, decodedPrefix.length())));
        }
        return BYTE_ORDER_MARKS.matcher(out.flip()).replaceAll("");
    }

    /**
     * Detects UTF-16 even without a byte order mark. YAML and JSON start with an ASCII character,
     * and in UTF-16 one of that character's two bytes is zero.
     */
    private static Charset detectCharset(byte[] bytes) {
        int firstByte = bytes.length < 2 ? -1 : Byte.toUnsignedInt(bytes[0]);
        int secondByte = bytes.length < 2 ? -1 : Byte.toUnsignedInt(bytes[1]);
        if ((firstByte == 0xFF && secondByte == 0xFE) || (firstByte > 0 && secondByte == 0)) {
            return UTF_16LE;
        }
        return (firstByte == 0xFE && secondByte == 0xFF) || (firstByte == 0 && secondByte > 0)
                ? UTF_16BE
                : UTF_8;
    }

    /** Returns the 1-based line number of a character index. */
    static int lineNumberAt(String text, int index) {
        return (int)
                        text.substring(0, index)
                                .replace("\r\n", "\n")
                                .replace('\r', '\n')
                                .chars()
                                .filter(c -> c == '\n')
                                .count()
                + 1;
    }
}
