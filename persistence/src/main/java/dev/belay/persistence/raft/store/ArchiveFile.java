package dev.belay.persistence.raft.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/**
 * Names one file of the archive, which holds consecutive events as lines of text, compressed with
 * gzip.
 *
 * @param latestSecond the latest time of any of its events, as an epoch second
 */
public record ArchiveFile(long first, long last, long latestSecond) {
    private static final Pattern NAME =
            Pattern.compile("([0-9]{1,18})-([0-9]{1,18})-([0-9]{1,18})\\.jsonl\\.gz");

    /** Far above what Belay writes into one file. */
    private static final int MAX_TEXT_BYTES = 32 << 20;

    public static Optional<ArchiveFile> parse(String name) {
        return Optional.of(NAME.matcher(name))
                .filter(Matcher::matches)
                .map(match ->
                        new ArchiveFile(
                                Long.parseLong(match.group(1)),
                                Long.parseLong(match.group(2)),
                                Long.parseLong(match.group(3))))
                .filter(file -> file.first <= file.last);
    }

    public String name() {
        return String.format(Locale.ROOT, "%012d-%012d-%d.jsonl.gz", first, last, latestSecond);
    }

    public static byte[] encode(List<String> lines) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var out = new GZIPOutputStream(bytes)) {
            out.write((String.join("\n", lines) + "\n").getBytes(UTF_8));
        }
        return bytes.toByteArray();
    }

    /** Throws if the content is damaged, or is that of another file. */
    public List<String> decode(byte[] content) throws IOException {
        try (var in = new GZIPInputStream(new ByteArrayInputStream(content))) {
            var lines = new String(in.readNBytes(MAX_TEXT_BYTES), UTF_8).lines().toList();
            if (in.read() >= 0 || lines.size() != last - first + 1) {
                throw new IOException("it has the wrong number of events");
            }
            return lines;
        }
    }
}
