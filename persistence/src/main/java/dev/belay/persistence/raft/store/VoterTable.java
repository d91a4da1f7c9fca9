package dev.belay.persistence.raft.store;

import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Records which Raft voters have participated in the journal. This lets {@code EmptyVoterCheck}
 * tell whether a voter with an empty directory is new, or has lost its acknowledged entries and its
 * votes.
 */
public final class VoterTable {
    public enum Participation {
        /** The voter has never participated, so it cannot have lost any data. */
        NONE,
        /** The voter has taken part in the journal, so the cluster relies on its data. */
        PARTICIPATED,
        /** The voter has participated, but was removed and may start over with an empty log. */
        READMITTED
    }

    /**
     * A voter's row in this table.
     *
     * @param revision increases with every change, and thus orders versions of the row
     */
    public record Registration(Participation participation, long revision) {
        public static final Registration UNREGISTERED = new Registration(Participation.NONE, 0);

        void write(WireWriter out) {
            out.u8(encode(participation)).i64(revision);
        }

        static Registration read(WireReader in) {
            return new Registration(decode(in.u8()), in.i64());
        }
    }

    /** The key of the row that lists the current voters. It cannot collide with a voter's name. */
    private static final String CURRENT_VOTERS_KEY = "=";

    private final JournalStore store;

    VoterTable(JournalStore store) {
        this.store = store;
    }

    Registration registration(String voter) {
        var row = store.map(Table.VOTERS).get(voter);
        return row == null ? Registration.UNREGISTERED : Registration.read(new WireReader(row));
    }

    /** Stores the current Raft voters. Used only if the voters can change at runtime. */
    void setVoters(Collection<String> ids) {
        var out = new WireWriter().i32(ids.size());
        ids.stream().sorted().forEach(out::text);
        store.map(Table.VOTERS).put(CURRENT_VOTERS_KEY, out.toBytes());
    }

    /** Returns the current Raft voters, or empty if they are statically configured. */
    Optional<List<String>> voters() {
        return Optional.ofNullable(store.map(Table.VOTERS).get(CURRENT_VOTERS_KEY))
                .map(WireReader::new)
                .map(in -> in.list(4, in::text));
    }

    void register(String voter) {
        setParticipation(voter, Participation.PARTICIPATED);
    }

    /** Allows a voter to start over. Has no effect on a voter that has never participated. */
    void readmit(String voter) {
        if (registration(voter).participation() != Participation.NONE) {
            setParticipation(voter, Participation.READMITTED);
        }
    }

    private void setParticipation(String voter, Participation participation) {
        var current = registration(voter);
        if (current.participation() != participation) {
            var out = new WireWriter();
            new Registration(participation, current.revision() + 1).write(out);
            store.map(Table.VOTERS).put(voter, out.toBytes());
        }
    }

    private static int encode(Participation participation) {
        return switch (participation) {
            case NONE -> 0;
            case PARTICIPATED -> 1;
            case READMITTED -> 2;
        };
    }

    private static Participation decode(int code) {
        return switch (code) {
            case 0 -> Participation.NONE;
            case 1 -> Participation.PARTICIPATED;
            case 2 -> Participation.READMITTED;
            default -> throw new MalformedException("Unknown voter participation code " + code);
        };
    }
}
