package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.codec.WireWriter;

/** A single voter's response to a request. */
@SuppressWarnings("ArrayRecordComponent")
public sealed interface VoterResponse {
    /**
     * The response to a {@link QuorumRead}. A voter runs the query only if it is the leader and has
     * applied all earlier commits.
     *
     * @param term the latest term that the voter has seen
     * @param leaderTerm the term in which the voter ran the query as leader, or 0 if it did not run
     *     the query
     * @param leader the ID of the leader known to the voter, or empty
     * @param reply the query result, if the voter ran the query
     */
    record Read(long term, long leaderTerm, String leader, byte[] reply) implements VoterResponse {}

    /**
     * The result of a write that a majority has stored, or the leader's rejection of a malformed
     * command.
     */
    record Applied(byte[] reply) implements VoterResponse {}

    /**
     * This voter cannot accept the write.
     *
     * @param leader the voter to try instead, or empty if no leader is known
     */
    record Redirect(String leader, String reason) implements VoterResponse {}

    /** The write failed permanently. */
    record Failed(String reason) implements VoterResponse {}

    /** The result of a query against the voter's local state, which may lag behind the leader's. */
    record LocalRead(byte[] reply) implements VoterResponse {}

    /**
     * The response to an {@link EmptyVoterCheck}, in which a voter without data asks whether it has
     * been a member before.
     *
     * @param appliedIndex the last Raft entry that the responder has applied
     * @param lastLogIndex the last entry in the responder's log, or -1 if it has never stored any
     * @param registration the asking voter's registration, as stored by the responder
     */
    record LogState(long appliedIndex, long lastLogIndex, byte[] registration)
            implements VoterResponse {}

    /**
     * The last freshness counter that the responder recorded for the asking voter. The counter
     * grows while a voter runs and never decreases. If the asking voter's own value is lower, its
     * data has been rolled back (see {@link FreshnessCounters}).
     */
    record FreshnessCounter(long recordedCounter) implements VoterResponse {}

    int READ = 1;
    int APPLIED = 2;
    int REDIRECT = 3;
    int FAILED = 4;
    int LOCAL_READ = 5;
    int LOG_STATE = 6;
    int FRESHNESS_COUNTER = 7;

    default byte[] toBytes() {
        var out = new WireWriter();
        return switch (this) {
            case Read(var term, var leaderTerm, var leader, var reply) ->
                    out.u8(READ).i64(term).i64(leaderTerm).text(leader).bytes(reply).toBytes();
            case Applied(var reply) -> out.u8(APPLIED).bytes(reply).toBytes();
            case Redirect(var leader, var reason) ->
                    out.u8(REDIRECT).text(leader).text(reason).toBytes();
            case LocalRead(var reply) -> out.u8(LOCAL_READ).bytes(reply).toBytes();
            case Failed(var reason) -> out.u8(FAILED).text(reason).toBytes();
            case LogState(var appliedIndex, var lastLogIndex, var reply) ->
                    out.u8(LOG_STATE).i64(appliedIndex).i64(lastLogIndex).bytes(reply).toBytes();
            case FreshnessCounter(var recordedCounter) ->
                    out.u8(FRESHNESS_COUNTER).i64(recordedCounter).toBytes();
        };
    }

    static VoterResponse decode(byte[] bytes) {
        var in = new WireReader(bytes);
        int code = in.u8();
        VoterResponse response =
                switch (code) {
                    case READ -> new Read(in.i64(), in.i64(), in.text(), in.bytes());
                    case APPLIED -> new Applied(in.bytes());
                    case REDIRECT -> new Redirect(in.text(), in.text());
                    case LOCAL_READ -> new LocalRead(in.bytes());
                    case FAILED -> new Failed(in.text());
                    case LOG_STATE -> new LogState(in.i64(), in.i64(), in.bytes());
                    case FRESHNESS_COUNTER -> new FreshnessCounter(in.i64());
                    default -> throw new MalformedException("Unknown voter response type " + code);
                };
        in.expectEnd();
        return response;
    }
}
