package dev.belay.persistence.raft.codec;

import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.JournalGuard.Admits;
import dev.belay.model.JournalGuard.Fences;
import dev.belay.model.JournalGuard.Grants;
import dev.belay.model.JournalGuard.Suspects;
import dev.belay.model.JournalGuard.Trusts;
import dev.belay.model.ServerName;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import java.util.UUID;

/**
 * Encodes commands for the Raft log. Each entry consists of a format version, a request ID and the
 * command.
 *
 * <p>To change a command's format, add a new type code and keep the old format readable. Any later
 * Belay release may have to replay the stored commands.
 */
public final class CommandCodec {
    private static final int VERSION = 1;

    private static final int APPEND = 1;
    private static final int DELETE_TO = 2;
    private static final int SAVE_SNAPSHOT = 3;
    private static final int DELETE_SNAPSHOTS = 4;
    private static final int RECORD_BOOT = 5;

    /** The command that establishes a new cluster. */
    private static final int FOUND_CLUSTER = 6;

    private static final int RECORD_JOIN = 7;
    private static final int REGISTER_VOTER = 8;
    private static final int READMIT_VOTER = 9;
    private static final int UPGRADE_VERSION = 10;
    private static final int TRIM = 11;
    private static final int SCRUB = 12;

    private static final int GUARD_GRANTS = 1;
    private static final int GUARD_ADMITS = 2;
    private static final int GUARD_FENCES = 3;
    private static final int GUARD_SUSPECTS = 4;
    private static final int GUARD_TRUSTS = 5;

    /** A command and its request ID. Retries use the same ID. */
    public record Request(UUID id, Command command) {}

    private CommandCodec() {}

    public static byte[] encode(Request request) {
        var out = new WireWriter().u8(VERSION).uuid(request.id());
        switch (request.command()) {
            case Command.Append append -> write(out.u8(APPEND), append);
            case Command.DeleteTo(var persistenceId, var sequenceNr) ->
                    out.u8(DELETE_TO).text(persistenceId).i64(sequenceNr);
            case Command.SaveSnapshot(
                            var persistenceId,
                            var sequenceNr,
                            var timestamp,
                            var bytes) ->
                    out.u8(SAVE_SNAPSHOT)
                            .text(persistenceId)
                            .i64(sequenceNr)
                            .i64(timestamp)
                            .bytes(bytes);
            case Command.DeleteSnapshots(var persistenceId, var range) ->
                    writeRange(out.u8(DELETE_SNAPSHOTS).text(persistenceId), range);
            case Command.RecordBoot(var node, var runId) ->
                    out.u8(RECORD_BOOT).text(node).uuid(runId);
            case Command.FoundCluster(var node, var runId, var requireAllVoters) ->
                    out.u8(FOUND_CLUSTER).text(node).uuid(runId).bool(requireAllVoters);
            case Command.RecordJoin(var node, var runId) ->
                    out.u8(RECORD_JOIN).text(node).uuid(runId);
            case Command.RegisterVoter(var voter) -> out.u8(REGISTER_VOTER).text(voter);
            case Command.ReadmitVoter(var voter) -> out.u8(READMIT_VOTER).text(voter);
            case Command.Trim(var offset) -> out.u8(TRIM).i64(offset);
            case Command.Scrub(var paddingBytes) -> out.u8(SCRUB).bytes(new byte[paddingBytes]);
            case Command.UpgradeVersion(var version) -> out.u8(UPGRADE_VERSION).i32(version);
        }
        return out.toBytes();
    }

    private static void write(WireWriter out, Command.Append append) {
        out.text(append.persistenceId()).text(append.writer()).bool(append.inHistory());
        out.i32(append.events().size());
        append.events().forEach(event -> out.i64(event.sequenceNr()).bytes(event.bytes()));
        out.i32(append.guards().size());
        append.guards().forEach(guard -> write(out, guard));
    }

    private static void write(WireWriter out, JournalGuard guard) {
        switch (guard) {
            case Grants(var server, var incarnation) ->
                    out.u8(GUARD_GRANTS).text(server.value()).i64(incarnation.value());
            case Admits(var server, var incarnation) ->
                    out.u8(GUARD_ADMITS).text(server.value()).i64(incarnation.value());
            case Fences(var server, var incarnation) ->
                    out.u8(GUARD_FENCES).text(server.value()).i64(incarnation.value());
            case Suspects(var server, var incarnation) ->
                    out.u8(GUARD_SUSPECTS).text(server.value()).i64(incarnation.value());
            case Trusts(var server, var incarnation) ->
                    out.u8(GUARD_TRUSTS).text(server.value()).i64(incarnation.value());
        }
    }

    static void writeRange(WireWriter out, SnapshotRange range) {
        out.i64(range.minSequenceNr()).i64(range.maxSequenceNr());
        out.i64(range.minTimestamp()).i64(range.maxTimestamp());
    }

    public static Request decode(byte[] bytes) {
        var in = new WireReader(bytes);
        int version = in.u8();
        if (version != VERSION) {
            throw new MalformedException("Expected version " + VERSION + ", but got " + version);
        }
        var request = new Request(in.uuid(), readCommand(in));
        in.expectEnd();
        return request;
    }

    /**
     * Reads a type code and its command. The number passed to {@code in.list} is the minimum size
     * of an element in bytes.
     */
    private static Command readCommand(WireReader in) {
        int code = in.u8();
        return switch (code) {
            case APPEND ->
                    new Command.Append(
                            in.text(),
                            in.text(),
                            in.bool(),
                            in.list(12, () -> new StoredEvent(in.i64(), in.bytes())),
                            in.list(13, () -> readGuard(in)));
            case DELETE_TO -> new Command.DeleteTo(in.text(), in.i64());
            case SAVE_SNAPSHOT ->
                    new Command.SaveSnapshot(in.text(), in.i64(), in.i64(), in.bytes());
            case DELETE_SNAPSHOTS -> new Command.DeleteSnapshots(in.text(), readRange(in));
            case RECORD_BOOT -> new Command.RecordBoot(in.text(), in.uuid());
            case FOUND_CLUSTER -> new Command.FoundCluster(in.text(), in.uuid(), in.bool());
            case RECORD_JOIN -> new Command.RecordJoin(in.text(), in.uuid());
            case REGISTER_VOTER -> new Command.RegisterVoter(in.text());
            case READMIT_VOTER -> new Command.ReadmitVoter(in.text());
            case TRIM -> new Command.Trim(in.i64());
            case SCRUB -> new Command.Scrub(in.bytes().length);
            case UPGRADE_VERSION -> new Command.UpgradeVersion(in.i32());
            default -> throw new MalformedException("Unknown command " + code);
        };
    }

    static SnapshotRange readRange(WireReader in) {
        return new SnapshotRange(in.i64(), in.i64(), in.i64(), in.i64());
    }

    /** Reads a guard, which checks or changes a server's status atomically with an append. */
    private static JournalGuard readGuard(WireReader in) {
        int code = in.u8();
        var server = parseServerName(in.text());
        var incarnation = new Incarnation(in.i64());
        return switch (code) {
            case GUARD_GRANTS -> new Grants(server, incarnation);
            case GUARD_ADMITS -> new Admits(server, incarnation);
            case GUARD_FENCES -> new Fences(server, incarnation);
            case GUARD_SUSPECTS -> new Suspects(server, incarnation);
            case GUARD_TRUSTS -> new Trusts(server, incarnation);
            default -> throw new MalformedException("Unknown guard " + code);
        };
    }

    private static ServerName parseServerName(String name) {
        try {
            return new ServerName(name);
        } catch (IllegalArgumentException e) {
            throw new MalformedException(String.valueOf(e.getMessage()));
        }
    }
}
