package dev.belay.persistence.raft.codec;

import dev.belay.persistence.raft.codec.WireReader.MalformedException;

/**
 * Encodes journal queries for transfer between nodes. Queries are never stored, so the format needs
 * to be compatible only across the two Belay releases that a cluster can run at once.
 */
public final class QueryCodec {
    private static final int FORMAT_VERSION = 1;

    private static final int EVENTS = 1;
    private static final int HIGHEST_SEQUENCE_NR = 2;
    private static final int LOAD_SNAPSHOT = 3;
    private static final int RENEW_LEASE = 4;
    private static final int HISTORY = 5;
    private static final int STATUS = 6;
    private static final int VOTER_REGISTRATION = 7;
    private static final int EXTENT = 8;
    private static final int ENTITIES = 9;
    private static final int ARCHIVE = 10;

    private QueryCodec() {}

    public static byte[] encode(Query query) {
        var out = new WireWriter().u8(FORMAT_VERSION);
        switch (query) {
            case Query.Events(var persistenceId, var from, var to, var maxEvents, var maxBytes) ->
                    out.u8(EVENTS)
                            .text(persistenceId)
                            .i64(from)
                            .i64(to)
                            .i32(maxEvents)
                            .i32(maxBytes);
            case Query.HighestSequenceNr(var persistenceId) ->
                    out.u8(HIGHEST_SEQUENCE_NR).text(persistenceId);
            case Query.LoadSnapshot(var persistenceId, var range) ->
                    CommandCodec.writeRange(out.u8(LOAD_SNAPSHOT).text(persistenceId), range);
            case Query.RenewLease(var server, var incarnation) ->
                    out.u8(RENEW_LEASE).text(server).i64(incarnation);
            case Query.History(var from, var maxEvents, var maxBytes) ->
                    out.u8(HISTORY).i64(from).i32(maxEvents).i32(maxBytes);
            case Query.Status() -> out.u8(STATUS);
            case Query.Extent() -> out.u8(EXTENT);
            case Query.Entities(var prefix) -> out.u8(ENTITIES).text(prefix);
            case Query.Archive(var from, var sinceSecond) ->
                    out.u8(ARCHIVE).i64(from).i64(sinceSecond);
            case Query.VoterRegistration(var voter) -> out.u8(VOTER_REGISTRATION).text(voter);
        }
        return out.toBytes();
    }

    public static Query decode(byte[] bytes) {
        var in = new WireReader(bytes);
        int version = in.u8();
        if (version != FORMAT_VERSION) {
            throw new MalformedException(
                    "Expected version " + FORMAT_VERSION + ", but got " + version);
        }
        int code = in.u8();
        Query query =
                switch (code) {
                    case EVENTS ->
                            new Query.Events(in.text(), in.i64(), in.i64(), in.i32(), in.i32());
                    case HIGHEST_SEQUENCE_NR -> new Query.HighestSequenceNr(in.text());
                    case LOAD_SNAPSHOT ->
                            new Query.LoadSnapshot(in.text(), CommandCodec.readRange(in));
                    case RENEW_LEASE -> new Query.RenewLease(in.text(), in.i64());
                    case HISTORY -> new Query.History(in.i64(), in.i32(), in.i32());
                    case STATUS -> new Query.Status();
                    case EXTENT -> new Query.Extent();
                    case ENTITIES -> new Query.Entities(in.text());
                    case ARCHIVE -> new Query.Archive(in.i64(), in.i64());
                    case VOTER_REGISTRATION -> new Query.VoterRegistration(in.text());
                    default -> throw new MalformedException("Unknown query " + code);
                };
        in.expectEnd();
        return query;
    }
}
