package dev.belay.persistence.raft.store;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.cluster.version.ClusterVersion;
import dev.belay.persistence.raft.codec.HistoryEntry;
import dev.belay.persistence.raft.codec.StoredEvent;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.List;

/**
 * Encodes the journal's replies for transfer between nodes. Replies to commands are also stored in
 * this format, so that a retried command gets the same reply. Founding means forming a new Pekko
 * cluster, and a guard is a command's precondition.
 */
public final class ReplyCodec {
    private static final int DONE = 1;
    private static final int CONFLICT = 2;
    private static final int GUARD_REFUSED = 3;
    private static final int FOUNDING_GRANTED = 4;
    private static final int FOUNDING_REFUSED = 5;
    private static final int EVENTS = 6;
    private static final int HIGHEST_SEQUENCE_NR = 7;
    private static final int SNAPSHOT = 8;
    private static final int NO_SNAPSHOT = 9;
    private static final int LEASE = 10;
    private static final int HISTORY = 11;
    private static final int STATUS = 12;
    private static final int MALFORMED = 13;
    private static final int VOTER_REGISTRATION = 14;

    /**
     * A status reply that includes the cluster version. At cluster version 1, {@link #STATUS} is
     * sent instead.
     */
    private static final int VERSIONED_STATUS = 15;

    private static final int TRIMMED = 16;
    private static final int EXTENT = 17;
    private static final int ENTITIES = 18;
    private static final int ARCHIVED = 19;

    /** A verdict's wire code is its index in this list. */
    private static final List<Verdict> LEASE_VERDICTS =
            List.of(Verdict.GRANTED, Verdict.FENCED, Verdict.UNKNOWN, Verdict.SUSPECTED);

    private ReplyCodec() {}

    public static byte[] encode(JournalReply reply) {
        var out = new WireWriter();
        switch (reply) {
            case JournalReply.Done() -> out.u8(DONE);
            case JournalReply.Conflict(var highestSequenceNr) ->
                    out.u8(CONFLICT).i64(highestSequenceNr);
            case JournalReply.GuardRefused(var reason) -> out.u8(GUARD_REFUSED).text(reason);
            case JournalReply.FoundingGranted(var generation) ->
                    out.u8(FOUNDING_GRANTED).i64(generation);
            case JournalReply.FoundingRefused(var reason) -> out.u8(FOUNDING_REFUSED).text(reason);
            case JournalReply.Events(var events) -> {
                out.u8(EVENTS).i32(events.size());
                events.forEach(event -> writeEvent(out, event));
            }
            case JournalReply.HighestSequenceNr(var sequenceNr) ->
                    out.u8(HIGHEST_SEQUENCE_NR).i64(sequenceNr);
            case JournalReply.Snapshot(var sequenceNr, var timestamp, var bytes) ->
                    out.u8(SNAPSHOT).i64(sequenceNr).i64(timestamp).bytes(bytes);
            case JournalReply.NoSnapshot() -> out.u8(NO_SNAPSHOT);
            case JournalReply.Lease(var verdict) ->
                    out.u8(LEASE).u8(LEASE_VERDICTS.indexOf(verdict));
            case JournalReply.History(var entries) -> {
                out.u8(HISTORY).i32(entries.size());
                entries.forEach(entry ->
                        writeEvent(
                                out.i64(entry.offset()).text(entry.persistenceId()),
                                entry.event()));
            }
            case JournalReply.Status(var newestOffset, var generation, var version) -> {
                boolean isFirstVersion = version == ClusterVersion.FIRST;
                out.u8(isFirstVersion ? STATUS : VERSIONED_STATUS)
                        .i64(newestOffset)
                        .i64(generation);
                if (!isFirstVersion) {
                    out.i32(version);
                }
            }
            case JournalReply.VoterRegistration(var registration) ->
                    registration.write(out.u8(VOTER_REGISTRATION));
            case JournalReply.Trimmed(var offset) -> out.u8(TRIMMED).i64(offset);
            case JournalReply.Extent(var trimmedTo, var scrubbedTo, var newestOffset) ->
                    out.u8(EXTENT).i64(trimmedTo).i64(scrubbedTo).i64(newestOffset);
            case JournalReply.Entities(var ids) -> {
                out.u8(ENTITIES).i32(ids.size());
                ids.forEach(out::text);
            }
            case JournalReply.Archived(var skippedTo, var file, var content) ->
                    out.u8(ARCHIVED)
                            .i64(skippedTo)
                            .text(file.map(ArchiveFile::name).orElse(""))
                            .bytes(content);
            case JournalReply.Malformed(var reason) -> out.u8(MALFORMED).text(reason);
        }
        return out.toBytes();
    }

    private static void writeEvent(WireWriter out, StoredEvent event) {
        out.i64(event.sequenceNr()).bytes(event.bytes());
    }

    /**
     * Decodes a reply. The number passed to {@code in.list} is the minimum size of an element in
     * bytes.
     */
    public static JournalReply decode(byte[] bytes) {
        var in = new WireReader(bytes);
        int code = in.u8();
        JournalReply reply =
                switch (code) {
                    case DONE -> new JournalReply.Done();
                    case CONFLICT -> new JournalReply.Conflict(in.i64());
                    case GUARD_REFUSED -> new JournalReply.GuardRefused(in.text());
                    case FOUNDING_GRANTED -> new JournalReply.FoundingGranted(in.i64());
                    case FOUNDING_REFUSED -> new JournalReply.FoundingRefused(in.text());
                    case EVENTS -> new JournalReply.Events(in.list(12, () -> readEvent(in)));
                    case HIGHEST_SEQUENCE_NR -> new JournalReply.HighestSequenceNr(in.i64());
                    case SNAPSHOT -> new JournalReply.Snapshot(in.i64(), in.i64(), in.bytes());
                    case NO_SNAPSHOT -> new JournalReply.NoSnapshot();
                    case LEASE -> new JournalReply.Lease(decodeVerdict(in.u8()));
                    case HISTORY ->
                            new JournalReply.History(
                                    in.list(
                                            24,
                                            () ->
                                                    new HistoryEntry(
                                                            in.i64(), in.text(), readEvent(in))));
                    case STATUS ->
                            new JournalReply.Status(in.i64(), in.i64(), ClusterVersion.FIRST);
                    case VERSIONED_STATUS -> new JournalReply.Status(in.i64(), in.i64(), in.i32());
                    case VOTER_REGISTRATION ->
                            new JournalReply.VoterRegistration(VoterTable.Registration.read(in));
                    case TRIMMED -> new JournalReply.Trimmed(in.i64());
                    case EXTENT -> new JournalReply.Extent(in.i64(), in.i64(), in.i64());
                    case ENTITIES -> new JournalReply.Entities(in.list(4, in::text));
                    case ARCHIVED ->
                            new JournalReply.Archived(
                                    in.i64(), ArchiveFile.parse(in.text()), in.bytes());
                    case MALFORMED -> new JournalReply.Malformed(in.text());
                    default -> throw new MalformedException("Unknown reply type " + code);
                };
        in.expectEnd();
        return reply;
    }

    private static StoredEvent readEvent(WireReader in) {
        return new StoredEvent(in.i64(), in.bytes());
    }

    private static Verdict decodeVerdict(int code) {
        if (code >= LEASE_VERDICTS.size()) {
            throw new MalformedException("Unknown verdict " + code);
        }
        return LEASE_VERDICTS.get(code);
    }
}
