package dev.belay.input;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;

/** A text as editors save it: in UTF-8 or UTF-16, with or without a byte-order mark. */
public final class FileText {
    /** Byte-order marks, which also stand in the middle where files were joined. */
    private static final Pattern MARK = Pattern.compile("(?m)^\uFEFF+");

    private FileText() {}

    /** Why the input cannot be read, as a lowercase clause. */
    public static final class Unreadable extends Exception {
        private static final long serialVersionUID = 1;

        Unreadable(String why) {
            super(why, null, false, false);
        }

        public String why() {
            return String.valueOf(getMessage());
        }
    }

    public static String of(byte[] bytes) throws Unreadable {
        var charset = charset(bytes);
        var in = ByteBuffer.wrap(bytes);
        var out = CharBuffer.allocate(bytes.length + 1);
        var decoder = charset.newDecoder();
        if (decoder.decode(in, out, true).isError() || decoder.flush(out).isError()) {
            // Nothing is guessed: with one wrong letter a path would name another file.
            var read = out.flip().toString();
            throw new Unreadable(
                    "invalid %s on line %d; save the file as UTF-8"
                            .formatted(charset, line(read, read.length())));
        }
        return MARK.matcher(out.flip()).replaceAll("");
    }

    /** What YAML and JSON begin with is ASCII, so a zero tells that a character has two bytes. */
    private static Charset charset(byte[] bytes) {
        int first = bytes.length < 2 ? -1 : Byte.toUnsignedInt(bytes[0]);
        int second = bytes.length < 2 ? -1 : Byte.toUnsignedInt(bytes[1]);
        if ((first == 0xFF && second == 0xFE) || (first > 0 && second == 0)) {
            return StandardCharsets.UTF_16LE;
        }
        return (first == 0xFE && second == 0xFF) || (first == 0 && second > 0)
                ? StandardCharsets.UTF_16BE
                : StandardCharsets.UTF_8;
    }

    /** The line of a place in a text, from 1 on. */
    static int line(String text, int index) {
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
