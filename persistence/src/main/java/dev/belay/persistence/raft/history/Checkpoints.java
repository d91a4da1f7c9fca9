package dev.belay.persistence.raft.history;

import dev.belay.cluster.JournalFeed;
import dev.belay.persistence.kryo.KryoCodec;
import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.SnapshotRange;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Stores the states of the read models in the journal, as snapshots under two reserved IDs. A
 * header's sequence number is the checkpoint's number. All methods block.
 */
public final class Checkpoints {
    private static final Logger LOG = LoggerFactory.getLogger(Checkpoints.class);

    static final String HEADER_ID = "checkpoint";
    static final String PART_ID = "checkpoint-part";

    /** A small part delays other writes only briefly, even on a slow link. */
    private static final int PART_BYTES = 128 << 10;

    /** A part's key has the checkpoint's number, a random number for its writer, and its index. */
    private static final int WRITER_BITS = 20;

    private static final int INDEX_BITS = 14;

    private final JournalAccess journal;
    private final CheckpointRecords records;
    private final Consumer<String> onDamage;

    /**
     * Creates the store.
     *
     * @param onDamage receives what to tell the operator
     */
    public Checkpoints(JournalAccess journal, KryoCodec codec, Consumer<String> onDamage) {
        this.journal = journal;
        this.records = new CheckpointRecords(codec);
        this.onDamage = onDamage;
    }

    /** Returns the numbers of a copy's checkpoints, newest first, even if they are damaged. */
    private static List<Long> numbers(JournalCopy copy) {
        return Stream.iterate(
                        copy.snapshot(HEADER_ID, Long.MAX_VALUE),
                        Optional::isPresent,
                        found -> copy.snapshot(HEADER_ID, found.orElseThrow().sequenceNr() - 1))
                .map(found -> found.orElseThrow().sequenceNr())
                .toList();
    }

    List<Long> numbers() {
        return numbers(journal);
    }

    /** Returns this node's readable headers, newest first. */
    public List<CheckpointHeader> headers() {
        var headers = new ArrayList<CheckpointHeader>();
        for (long number : numbers()) {
            try {
                headers.add(CheckpointHeader.parse(readExactly(journal, HEADER_ID, number)));
            } catch (IOException e) {
                LOG.debug("Skipping checkpoint {}: {}", number, e.getMessage());
            }
        }
        return headers;
    }

    /**
     * Returns a projection's newest readable state, from this node or else from another voter.
     *
     * @param minOffset older checkpoints are useless, because the events after them are trimmed
     */
    public Optional<JournalFeed.Checkpoint> load(String projection, long minOffset) {
        var own = load(journal, projection, minOffset);
        if (own.isPresent() || minOffset == 0) {
            return own;
        }
        for (var copy : journal.otherCopies()) {
            try {
                var other = load(copy, projection, minOffset);
                if (other.isPresent()) {
                    LOG.warn("Using another voter's checkpoint of the cluster log");
                    return other;
                }
            } catch (RuntimeException e) {
                LOG.debug("Cannot read another voter's checkpoint: {}", e.toString());
            }
        }
        return Optional.empty();
    }

    private Optional<JournalFeed.Checkpoint> load(
            JournalCopy copy, String projection, long minOffset) {
        return numbers(copy).stream()
                .flatMap(number -> tryRead(copy, number, projection).stream())
                .filter(checkpoint -> checkpoint.offset() >= minOffset)
                .findFirst();
    }

    /** Reads one of this node's checkpoints. */
    Optional<JournalFeed.Checkpoint> tryRead(long number, String projection) {
        return tryRead(journal, number, projection);
    }

    private Optional<JournalFeed.Checkpoint> tryRead(
            JournalCopy copy, long number, String projection) {
        try {
            return Optional.of(read(copy, number, projection));
        } catch (IOException e) {
            // It may just have been replaced by a newer one.
            if (copy.equals(journal) && numbers().contains(number)) {
                onDamage.accept(
                        "Checkpoint %d is damaged: %s. The older checkpoint, or that of another node, is used instead."
                                .formatted(number, e.getMessage()));
            }
            return Optional.empty();
        }
    }

    private JournalFeed.Checkpoint read(JournalCopy copy, long number, String projection)
            throws IOException {
        var header = CheckpointHeader.parse(readExactly(copy, HEADER_ID, number));
        var section =
                header.sections().stream()
                        .filter(candidate -> candidate.name().equals(projection))
                        .findFirst()
                        .orElseThrow(() -> new IOException("it lacks the " + projection));
        var content = new ByteArrayOutputStream();
        for (int i = 0; i < section.partCount(); i++) {
            content.write(readExactly(copy, PART_ID, section.firstPart() + i));
        }
        var bytes = content.toByteArray();
        if (!CheckpointHeader.checksum(bytes).equals(section.checksum())) {
            throw new IOException("it does not match its checksum");
        }
        return new JournalFeed.Checkpoint(header.offset(), records.decode(bytes));
    }

    private static byte[] readExactly(JournalCopy copy, String id, long key) throws IOException {
        return copy.snapshot(id, key)
                .filter(found -> found.sequenceNr() == key)
                .orElseThrow(() -> new IOException("a part is missing"))
                .bytes();
    }

    void save(long offset, Instant now, Instant lastEventAt, Map<String, List<Object>> states) {
        long number = numbers().stream().findFirst().orElse(0L) + 1;
        // A deposed leader may still be writing a checkpoint with the same number.
        long key =
                firstKey(number)
                        | (ThreadLocalRandom.current().nextLong(1L << WRITER_BITS) << INDEX_BITS);
        var sections = new ArrayList<CheckpointHeader.Section>();
        for (var state : states.entrySet()) {
            var bytes = records.encode(state.getValue());
            sections.add(
                    new CheckpointHeader.Section(
                            state.getKey(),
                            key,
                            Math.ceilDiv(bytes.length, PART_BYTES),
                            CheckpointHeader.checksum(bytes)));
            for (int start = 0; start < bytes.length; start += PART_BYTES) {
                journal.submit(
                        new Command.SaveSnapshot(
                                PART_ID,
                                key++,
                                0,
                                Arrays.copyOfRange(
                                        bytes, start, Math.min(bytes.length, start + PART_BYTES))));
            }
        }
        journal.submit(
                new Command.SaveSnapshot(
                        HEADER_ID,
                        number,
                        0,
                        new CheckpointHeader(offset, now, lastEventAt, sections).toBytes()));
    }

    /** Also deletes the parts of checkpoints that were never finished. */
    void deleteBefore(long number) {
        journal.submit(new Command.DeleteSnapshots(HEADER_ID, SnapshotRange.upTo(number - 1)));
        journal.submit(
                new Command.DeleteSnapshots(PART_ID, SnapshotRange.upTo(firstKey(number) - 1)));
    }

    private static long firstKey(long number) {
        return number << (WRITER_BITS + INDEX_BITS);
    }
}
