package dev.belay.persistence.raft;

import dev.belay.persistence.raft.WireReader.MalformedException;

/** What one voter answers to a read or a write that was put to it. */
@SuppressWarnings("ArrayRecordComponent")
sealed interface VoterResponse {
    /**
     * The answer to a read.
     *
     * @param term the newest that it knows of
     * @param leaderTerm the term in which it led, and had applied all that was committed before, when
     *     it looked into its copy; 0: it did not lead, and did not look
     * @param leader whom it takes for the leader; empty: nobody
     * @param reply out of its copy, when it led
     */
    record Read(long term, long leaderTerm, String leader, byte[] reply) implements VoterResponse {}

    /** The answer to a write that a majority has stored: what came of it. */
    record Applied(byte[] reply) implements VoterResponse {}

    /**
     * The answer to a write that this voter can not take. {@code leader} may; empty: nobody is
     * known.
     */
    record Redirect(String leader, String reason) implements VoterResponse {}

    /** The answer to a write that the voters' copies can not take, now or later. */
    record Failed(String reason) implements VoterResponse {}

    /** The answer to a look into the voter's own copy, which may lag. */
    record LocalRead(byte[] reply) implements VoterResponse {}

    /**
     * The answer to a voter that forgot what it stored, and asks how it stands.
     *
     * @param appliedIndex the newest Raft entry that is in this voter's copy
     * @param lastLogIndex the newest one that it stored; -1: none ever
     * @param reply what its copy says of that voter
     */
    record LogState(long appliedIndex, long lastLogIndex, byte[] reply) implements VoterResponse {}

    /**
     * The answer to a voter that tells its age: how old the other one remembered it to be before.
     */
    record Age(long recordedAge) implements VoterResponse {}

    int READ = 1;
    int APPLIED = 2;
    int REDIRECT = 3;
    int FAILED = 4;
    int LOCAL_READ = 5;
    int LOG_STATE = 6;
    int AGE = 7;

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
            case Age(var recordedAge) -> out.u8(AGE).i64(recordedAge).toBytes();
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
                    case AGE -> new Age(in.i64());
                    default -> throw new MalformedException("Unknown voter response type " + code);
                };
        in.expectEnd();
        return response;
    }
}
