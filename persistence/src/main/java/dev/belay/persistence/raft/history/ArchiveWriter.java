package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.store.ArchiveDirectory;
import dev.belay.persistence.raft.store.ArchiveFile;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Maintains one voter's archive. Each voter writes its own from its own copy of the journal, and
 * fetches what it has missed. Only one thread may use this class. All methods block.
 */
public final class ArchiveWriter {
    private static final Logger LOG = LoggerFactory.getLogger(ArchiveWriter.class);

    /** A reader decompresses a whole file for each page. */
    private static final int FILE_EVENTS = 2000;

    private static final int FILE_CHARS = 1 << 20;

    private final LogHistory history;
    private final ArchiveDirectory directory;
    private final TrimPolicy policy;
    private final Function<JournalFeed.Entry, String> renderer;

    /** Older events have expired, and are neither written nor fetched again. */
    private long expiredTo;

    private long lastVerified;
    private final Set<Gap> reportedGaps = new HashSet<>();

    ArchiveWriter(
            LogHistory history, TrimPolicy policy, Function<JournalFeed.Entry, String> renderer) {
        this.history = history;
        this.directory = history.journal().archive().orElseThrow();
        this.policy = policy;
        this.renderer = renderer;
    }

    /** Archives all events that the newest checkpoint includes, and returns its offset. */
    public long archive(Instant now) throws IOException {
        var header = history.checkpoints().headers().stream().findFirst();
        if (header.isEmpty()) {
            return 0;
        }
        long expiredBefore = policy.expiredBefore(now, history.checkpoints().headers());
        boolean hasWritten = false;
        for (var gap : gaps(history.journal().extent().trimmedTo() + 1, header.get().offset())) {
            for (long first = gap.first(); first <= gap.last(); first += FILE_EVENTS) {
                var entries = new ArrayList<JournalFeed.Entry>();
                history.events()
                        .forEach(
                                first, Math.min(gap.last(), first + FILE_EVENTS - 1), entries::add);
                long latest =
                        entries.stream()
                                .mapToLong(entry -> StoredEvents.timeOf(entry).getEpochSecond())
                                .max()
                                .orElseThrow();
                if (latest < expiredBefore
                        && first
                                == Math.max(expiredTo, history.journal().extent().trimmedTo())
                                        + 1) {
                    expiredTo = entries.getLast().offset();
                } else {
                    write(entries, Math.max(0, latest));
                    hasWritten = true;
                }
            }
        }
        if (hasWritten) {
            expire(now);
        }
        return header.get().offset();
    }

    private record Gap(long first, long last) {}

    private List<Gap> gaps(long from, long to) {
        var gaps = new ArrayList<Gap>();
        long next = Math.max(from, expiredTo + 1);
        for (var file : directory.files()) {
            if (next < file.first() && next <= to) {
                gaps.add(new Gap(next, Math.min(to, file.first() - 1)));
            }
            next = Math.max(next, file.last() + 1);
        }
        if (next <= to) {
            gaps.add(new Gap(next, to));
        }
        return gaps;
    }

    private void write(List<JournalFeed.Entry> entries, long latestSecond) throws IOException {
        var lines = new ArrayList<String>();
        long chars = 0;
        for (var entry : entries) {
            lines.add(renderer.apply(entry));
            chars += lines.getLast().length();
            if (chars >= FILE_CHARS || entry.offset() == entries.getLast().offset()) {
                directory.write(
                        new ArchiveFile(
                                entry.offset() - lines.size() + 1, entry.offset(), latestSecond),
                        lines);
                lines.clear();
                chars = 0;
            }
        }
    }

    /** Leaves out the files whose date is in the future. Such a file expires with the next one. */
    private Stream<ArchiveFile> plausiblyDatedFiles(Instant now) {
        long futureAfter = TrimPolicy.futureAfter(now, history.checkpoints().headers());
        return directory.files().stream().filter(file -> file.latestSecond() <= futureAfter);
    }

    /** Removes only the oldest files, so that the rest has no gap. */
    private void expire(Instant now) throws IOException {
        var files = directory.files();
        long expiredBefore = policy.expiredBefore(now, history.checkpoints().headers());
        long lastExpired =
                plausiblyDatedFiles(now)
                        .takeWhile(file -> file.latestSecond() < expiredBefore)
                        .mapToLong(ArchiveFile::last)
                        .max()
                        .orElse(0);
        long bytes =
                files.stream().mapToLong(file -> directory.pathOf(file).toFile().length()).sum();
        for (var file : files) {
            if (file.last() > lastExpired && bytes <= policy.maxArchiveBytes()) {
                return;
            }
            bytes -= directory.pathOf(file).toFile().length();
            Files.deleteIfExists(directory.pathOf(file));
            expiredTo = Math.max(expiredTo, file.last());
        }
    }

    /** Verifies the next file in turn, and fetches the trimmed events that this node lacks. */
    public void repair(Instant now) throws IOException {
        var files = directory.files();
        files.stream()
                .filter(file -> file.first() > lastVerified)
                .findFirst()
                .or(() -> files.stream().findFirst())
                .ifPresent(file -> {
                    lastVerified = file.first();
                    var _ = history.archive().decode(file, directory.read(file), true);
                });
        var header = history.checkpoints().headers().stream().findFirst();
        if (header.isPresent()) {
            long expiredBefore = policy.expiredBefore(now, history.checkpoints().headers());
            long trimmedTo = history.journal().extent().trimmedTo();
            boolean isCertain = true;
            for (var gap : gaps(1, trimmedTo)) {
                isCertain &= fetch(gap, expiredBefore);
            }
            expire(now);
            if (isCertain) {
                reportLostEvents(trimmedTo, now);
            }
        }
    }

    /** What precedes the oldest file may just have expired. */
    private void reportLostEvents(long trimmedTo, Instant now) {
        var lost =
                plausiblyDatedFiles(now)
                        .limit(1)
                        .flatMap(oldest -> gaps(oldest.first(), trimmedTo).stream())
                        .toList();
        if (reportedGaps.addAll(lost)) {
            history.journal()
                    .damageNotice()
                    .reportOnce(
                            "Every voter's archive has lost %d events, between the offsets %d and %d. Lists show EventsMissing in their place. The cluster's state is not affected."
                                    .formatted(
                                            lost.stream()
                                                    .mapToLong(gap -> gap.last() - gap.first() + 1)
                                                    .sum(),
                                            lost.getFirst().first(),
                                            lost.getLast().last()));
        }
    }

    /** Returns false if a voter that may have some of the events did not answer. */
    private boolean fetch(Gap gap, long expiredBefore) throws IOException {
        boolean isCertain = true;
        for (long next = gap.first(); next <= gap.last(); ) {
            var found = history.archive().find(next, expiredBefore, gap.last());
            isCertain &= found.isCertain();
            var content =
                    found.content()
                            .filter(candidate ->
                                    Math.max(found.from(), candidate.file().first()) <= gap.last());
            if (content.isEmpty()) {
                break;
            }
            var file = content.get().file();
            var part =
                    new ArchiveFile(
                            Math.max(found.from(), file.first()),
                            Math.min(gap.last(), file.last()),
                            file.latestSecond());
            directory.write(part, content.get().between(part.first(), part.last()));
            LOG.debug("Fetched {} from another voter", part.name());
            next = part.last() + 1;
        }
        return isCertain;
    }
}
