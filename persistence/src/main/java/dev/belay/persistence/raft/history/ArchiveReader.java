package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.store.ArchiveFile;
import dev.belay.persistence.raft.store.JournalReply;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads archived events from this node's files, or else from another voter's. All methods block.
 */
public final class ArchiveReader {
    private static final Logger LOG = LoggerFactory.getLogger(ArchiveReader.class);

    private final JournalAccess journal;
    private final Consumer<String> onDamage;

    record Content(ArchiveFile file, List<String> lines) {
        List<String> between(long first, long last) {
            return lines.subList((int) (first - file.first()), (int) (last - file.first()) + 1);
        }
    }

    /**
     * The result of a search.
     *
     * @param from the offset that was asked for, or the first one after the events that are too old
     * @param isCertain whether each voter that was asked has answered
     */
    record Found(long from, Optional<Content> content, boolean isCertain) {}

    ArchiveReader(JournalAccess journal, Consumer<String> onDamage) {
        this.journal = journal;
        this.onDamage = onDamage;
    }

    /** See {@link JournalFeed#readArchive}. */
    public JournalFeed.ArchivePage read(long from, Optional<Instant> since, long trimmedTo) {
        var found = find(from, since.map(Instant::getEpochSecond).orElse(0L), trimmedTo);
        long wanted = Math.min(found.from(), trimmedTo + 1);
        return found.content()
                .filter(content -> Math.max(wanted, content.file().first()) <= trimmedTo)
                .map(content -> {
                    long first = Math.max(wanted, content.file().first());
                    return new JournalFeed.ArchivePage(
                            wanted, first, content.between(first, content.file().last()));
                })
                .orElseGet(() -> new JournalFeed.ArchivePage(wanted, trimmedTo + 1, List.of()));
    }

    /** Returns the file that has the offset, or else the next one that any voter has. */
    Found find(long from, long sinceSecond, long lastWanted) {
        long position = from;
        var best = Optional.<Content>empty();
        boolean isCertain = true;
        var copies = new ArrayList<>(journal.otherCopies());
        journal.archive().ifPresent(_ -> copies.addFirst(journal));
        for (var copy : copies) {
            var found = findIn(copy, position, sinceSecond);
            long start = found.from();
            position = start;
            isCertain &= found.isCertain();
            best =
                    Stream.concat(best.stream(), found.content().stream())
                            .filter(content -> content.file().last() >= start)
                            .min(Comparator.comparingLong(content -> content.file().first()));
            if (start > lastWanted
                    || best.filter(content -> content.file().first() <= start).isPresent()) {
                break;
            }
        }
        return new Found(position, best, isCertain);
    }

    private Found findIn(JournalCopy copy, long from, long sinceSecond) {
        long position = from;
        try {
            for (long next = from; ; ) {
                var reply =
                        copy.query(
                                new Query.Archive(next, sinceSecond), JournalReply.Archived.class);
                position = Math.max(position, reply.skippedTo() + 1);
                var content =
                        reply.file()
                                .flatMap(file ->
                                        decode(file, reply.content(), copy.equals(journal)));
                if (content.isPresent() || reply.file().isEmpty()) {
                    return new Found(position, content, true);
                }
                next = reply.file().get().last() + 1;
            }
        } catch (RuntimeException e) {
            LOG.debug("Cannot read a voter's archive: {}", e.toString());
            return new Found(position, Optional.empty(), false);
        }
    }

    /** A damaged file of this node is set aside, so that it is fetched again. */
    Optional<Content> decode(ArchiveFile file, byte[] bytes, boolean isOwn) {
        try {
            return Optional.of(new Content(file, file.decode(bytes)));
        } catch (IOException e) {
            journal.archive()
                    .filter(_ -> isOwn)
                    .map(archive -> archive.pathOf(file))
                    .filter(path ->
                            path.toFile().renameTo(path.resolveSibling("last-damaged").toFile()))
                    .ifPresent(path ->
                            onDamage.accept(
                                    "The archive file %s is damaged: %s. Its events are taken from another voter, if one has them."
                                            .formatted(
                                                    path,
                                                    Objects.requireNonNullElse(
                                                            e.getMessage(), "it is too short"))));
            return Optional.empty();
        }
    }
}
