package dev.belay.foreign.disk;

import dev.belay.foreign.ImportException;
import dev.belay.input.Fields;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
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

    /** Uses coreutils, because the JDK's hashes are slow without the optimizing compiler. */
    void verify(Monitor monitor) throws IOException {
        var process = new ProcessBuilder("nice", "sha" + expected.algorithm + "sum").start();
        try {
            try (var in = file.open();
                    var out = process.getOutputStream()) {
                var buffer = new byte[1 << 20];
                for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
                    monitor.check();
                    out.write(buffer, 0, length);
                }
            }
            var actual =
                    new String(process.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
            if (!actual.startsWith(expected.hex + " ")) {
                throw new ImportException(
                        "%s does not match its SHA-%s checksum in the manifest (.mf)."
                                .formatted(file.name(), expected.algorithm),
                        "Export or copy it again. If you edited the file, remove the manifest.");
            }
        } finally {
            process.destroyForcibly();
        }
    }
}
