package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import dev.belay.os.NativeDigest;
import java.io.IOException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;

/** A file and the checksum that an OVF manifest gives for it. */
record FileChecksum(Slice file, Expected expected) {
    private static final Pattern LINE =
            Pattern.compile(
                    "(?i)SHA(?:2?-)?(1|256|512) ?\\((.{1,1024})\\) ?= ?(\\p{XDigit}{40,128})");

    /**
     * @param algorithm 1, 256 or 512
     */
    record Expected(String algorithm, String hex) {}

    /** Returns the checksums by file name. */
    static Map<String, Expected> parse(String manifest) {
        var found = new HashMap<String, Expected>();
        for (var line : manifest.replace("\ufeff", "").lines().map(String::strip).toList()) {
            var fields = LINE.matcher(line);
            if (fields.matches()) {
                found.put(
                        fields.group(2),
                        new Expected(fields.group(1), fields.group(3).toLowerCase(Locale.ROOT)));
            } else if (!line.isEmpty()) {
                throw new ImportException(
                        "The manifest (.mf) has an invalid line: '%s'."
                                .formatted(Fields.shown(line)),
                        "Export the VM again. To import it unchecked, remove the manifest.");
            }
        }
        return found;
    }

    /** Reads the file, and tells {@code progress} the length of each block. */
    void verify(LongConsumer progress) throws IOException {
        var digest = NativeDigest.of("SHA-" + expected.algorithm);
        try (var in = file.open()) {
            var buffer = new byte[RawFile.CHUNK];
            for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
                digest.update(buffer, 0, length);
                progress.accept(length);
            }
        }
        if (!HexFormat.of().formatHex(digest.digest()).equals(expected.hex)) {
            throw new ImportException(
                    "%s does not match its SHA-%s checksum in the manifest (.mf)."
                            .formatted(file.name(), expected.algorithm),
                    "Export or copy it again. If you edited the file, remove the manifest.");
        }
    }
}
