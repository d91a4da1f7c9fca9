package dev.belay.importer.disk;

import dev.belay.importer.ImportException;
import dev.belay.input.FieldReader;
import dev.belay.os.NativeDigest;
import java.io.IOException;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.function.LongConsumer;
import java.util.regex.Pattern;

/** A file and its expected checksum from an OVF manifest. */
record FileChecksum(FileSlice file, ExpectedChecksum expected) {
    private static final Pattern MANIFEST_LINE =
            Pattern.compile(
                    "(?i)SHA(?:2?-)?(1|256|512) ?\\((.{1,1024})\\) ?= ?(\\p{XDigit}{40,128})");

    /**
     * A checksum from the manifest.
     *
     * @param shaVariant 1, 256 or 512
     */
    record ExpectedChecksum(String shaVariant, String hex) {}

    /** Returns the checksums by file name. */
    static Map<String, ExpectedChecksum> parseManifest(String manifest) {
        var checksums = new HashMap<String, ExpectedChecksum>();
        for (var line : manifest.replace("\ufeff", "").lines().map(String::strip).toList()) {
            var matcher = MANIFEST_LINE.matcher(line);
            if (matcher.matches()) {
                checksums.put(
                        matcher.group(2),
                        new ExpectedChecksum(
                                matcher.group(1), matcher.group(3).toLowerCase(Locale.ROOT)));
            } else if (!line.isEmpty()) {
                throw new ImportException(
                        "The manifest (.mf) has an invalid line: '%s'."
                                .formatted(FieldReader.toDisplayText(line)),
                        "Export the VM again. To import it unchecked, remove the manifest.");
            }
        }
        return checksums;
    }

    /** Verifies the file, reporting the length of each block to {@code progress}. */
    void verify(LongConsumer progress) throws IOException {
        var digest = NativeDigest.of("SHA-" + expected.shaVariant);
        try (var in = file.open()) {
            var buffer = new byte[RawDiskWriter.CHUNK_BYTES];
            for (int length = in.read(buffer); length >= 0; length = in.read(buffer)) {
                digest.update(buffer, 0, length);
                progress.accept(length);
            }
        }
        if (!HexFormat.of().formatHex(digest.digest()).equals(expected.hex)) {
            throw new ImportException(
                    "%s does not match its SHA-%s checksum in the manifest (.mf)."
                            .formatted(file.name(), expected.shaVariant),
                    "Export or copy it again. If you edited the file, remove the manifest.");
        }
    }
}
