package dev.belay.qemu.isolated;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.belay.backup.GuestPath;
import dev.belay.os.FutureFailures;
import dev.belay.os.TimeMark;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;

/**
 * The node's side of the protocol in {@code rescued.c}. A hostile file system may have taken over
 * the rescue guest, so every answer is limited and checked. Methods block, and are thread-safe.
 */
final class GuestFiles {
    private static final int MAX_ANSWER_BYTES = 2 << 20;
    private static final int READ_BYTES = 1 << 20;
    private static final int MAX_HEADER_LENGTH = 20;

    private static final int EACCES = 13;
    private static final Pattern HEADER = Pattern.compile("(\\d{1,4}) (\\d{1,7})");
    private static final Pattern ENTRY =
            Pattern.compile(
                    "(\\d{1,9}) (\\d{1,18}) (-?\\d{1,12}) (-?\\d{1,19}) ([0-9a-f]{0,2048}) ([0-9a-f]{0,400})");

    private final InputStream answers;
    private final OutputStream requests;

    /** Set while the guest owes an answer. */
    private volatile Optional<TimeMark> askedAt = Optional.empty();

    private volatile boolean isOutOfStep;

    enum Type {
        FILE,
        DIRECTORY,
        LINK,
        OTHER,
        UNREADABLE
    }

    /**
     * A file or directory, whose cursor continues the listing after it.
     *
     * @param detail in a listing, a link's target or a volume's file system
     */
    record Entry(
            String name, int mode, long bytes, Instant modifiedAt, long cursor, String detail) {
        Type type() {
            return switch (GuestPath.isValidName(name) ? mode >> 12 : 0) {
                case 0 -> Type.UNREADABLE;
                case 4 -> Type.DIRECTORY;
                case 8 -> Type.FILE;
                case 10 -> Type.LINK;
                default -> Type.OTHER;
            };
        }
    }

    GuestFiles(InputStream answers, OutputStream requests) {
        this.answers = new BufferedInputStream(answers);
        this.requests = requests;
    }

    /** Blocks until the guest has mounted its volumes. */
    synchronized void awaitGreeting() throws IOException {
        var _ = readAnswer(GuestPath.ROOT);
    }

    boolean isBroken(Duration maxSilence) {
        return isOutOfStep || askedAt.filter(time -> time.isOlderThan(maxSilence)).isPresent();
    }

    Entry stat(GuestPath path) throws IOException {
        var entry = parseEntry(new String(ask("stat", 0, 0, path), US_ASCII).replace("\n", ""));
        return new Entry(
                path.names().isEmpty() ? "backup" : path.names().getLast(),
                entry.mode(),
                entry.bytes(),
                entry.modifiedAt(),
                0,
                "");
    }

    /** Returns an empty list only at the end of the directory. */
    List<Entry> list(GuestPath path, long cursor, int count) throws IOException {
        var entries = new ArrayList<Entry>();
        for (var line :
                new String(ask("list", cursor, count, path), US_ASCII)
                        .lines()
                        .limit(count)
                        .toList()) {
            entries.add(parseEntry(line));
        }
        return entries;
    }

    /** Returns the next bytes of a file, and at least one unless the file is empty. */
    byte[] read(GuestPath path, long offset, long fileBytes) throws IOException {
        int count = (int) Math.min(READ_BYTES, fileBytes - offset);
        var bytes = ask("read", offset, count, path);
        if (bytes.length > count || (bytes.length == 0 && count > 0)) {
            throw new IOException(
                    path
                            + " does not have the size that its directory says. The file system is damaged");
        }
        return bytes;
    }

    /** Copies a file whose first bytes were already read, which showed that it is readable. */
    void copy(GuestPath path, byte[] firstBytes, long fileBytes, OutputStream out)
            throws IOException {
        var bytes = firstBytes;
        for (long offset = bytes.length; offset < fileBytes; offset += bytes.length) {
            // The guest reads the next piece while this one is sent.
            long nextOffset = offset;
            var next = new FutureTask<>(() -> read(path, nextOffset, fileBytes));
            Thread.startVirtualThread(next);
            out.write(bytes);
            try {
                bytes = next.get();
            } catch (ExecutionException e) {
                throw new IOException(FutureFailures.unwrap(e).getMessage(), e);
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("The download was canceled");
            }
        }
        out.write(bytes);
    }

    private static Entry parseEntry(String line) throws IOException {
        var fields = ENTRY.matcher(line);
        try {
            if (fields.matches()) {
                return new Entry(
                        GuestPath.escape(HexFormat.of().parseHex(fields.group(5))),
                        Integer.parseInt(fields.group(1)),
                        Long.parseLong(fields.group(2)),
                        Instant.ofEpochSecond(Long.parseLong(fields.group(3))),
                        Long.parseLong(fields.group(4)),
                        GuestPath.escape(HexFormat.of().parseHex(fields.group(6)))
                                .replace("%2F", "/"));
            }
        } catch (IllegalArgumentException _) {
            // Reported below, like any other malformed entry.
        }
        throw new IOException("A directory has an invalid entry. The file system is damaged");
    }

    private synchronized byte[] ask(String verb, long position, int count, GuestPath path)
            throws IOException {
        if (isOutOfStep) {
            throw outOfStep();
        }
        askedAt = Optional.of(TimeMark.now());
        try {
            requests.write(
                    "%s %s %s %s\n"
                            .formatted(
                                    verb, position, count, HexFormat.of().formatHex(path.toBytes()))
                            .getBytes(US_ASCII));
            return readAnswer(path);
        } finally {
            askedAt = Optional.empty();
        }
    }

    private byte[] readAnswer(GuestPath path) throws IOException {
        var line = new StringBuilder();
        for (int next = answers.read();
                next >= 0 && next != '\n' && line.length() < MAX_HEADER_LENGTH;
                next = answers.read()) {
            line.append((char) next);
        }
        var header = HEADER.matcher(line);
        int length = header.matches() ? Integer.parseInt(header.group(2)) : Integer.MAX_VALUE;
        var bytes = new byte[length > MAX_ANSWER_BYTES ? 0 : length];
        if (answers.readNBytes(bytes, 0, bytes.length) != length) {
            throw outOfStep();
        }
        int error = Integer.parseInt(header.group(1));
        if (error == EACCES) {
            throw new AccessDeniedException(null, null, path + " is encrypted, as with EFS");
        }
        if (error != 0) {
            throw new IOException(describe(error).formatted(path));
        }
        return bytes;
    }

    private IOException outOfStep() {
        isOutOfStep = true;
        return new IOException(
                "The rescue guest has stopped answering. The file system may be damaged");
    }

    private static String describe(int errno) {
        return switch (errno) {
            case 2, 20, 36 -> "The backup has no %s";
            case 40 -> "%s leads through a link, which Belay does not follow";
            default ->
                    "Cannot read %s (error "
                            + errno
                            + "). The file system or the backup is damaged";
        };
    }
}
