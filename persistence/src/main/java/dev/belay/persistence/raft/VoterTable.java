package dev.belay.persistence.raft;

import dev.belay.persistence.raft.WireReader.MalformedException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Which voters took part in the journal. One of them that comes with an empty folder has forgotten
 * what it acknowledged and whom it voted for: see {@link EmptyVoterCheck}.
 */
final class VoterTable {
    /** What the journal knows of a voter. */
    enum Participation {
        /** The voter never took part, so it has forgotten nothing that counts. */
        NONE,
        TAKEN,
        /** The voter took part, and counts no longer; it may begin anew. */
        READMITTED
    }

    /**
     * How a voter stands.
     *
     * @param revision how often that changed: of two voters' copies the one with more is newer
     */
    record Registration(Participation participation, long revision) {
        static final Registration UNREGISTERED = new Registration(Participation.NONE, 0);

        void write(WireWriter out) {
            out.u8(encode(participation)).i64(revision);
        }

        static Registration read(WireReader in) {
            return new Registration(decode(in.u8()), in.i64());
        }
    }

    /** A key that is no voter's name: here is who votes. */
    private static final String CURRENT_VOTERS_KEY = "=";

    private final JournalStore store;

    VoterTable(JournalStore store) {
        this.store = store;
    }

    Registration registration(String voter) {
        var row = store.map(Table.VOTERS).get(voter);
        return row == null ? Registration.UNREGISTERED : Registration.read(new WireReader(row));
    }

    /** Notes the voters that Raft has, where they come and go. */
    void setVoters(Collection<String> ids) {
        var out = new WireWriter().i32(ids.size());
        ids.stream().sorted().forEach(out::text);
        store.map(Table.VOTERS).put(CURRENT_VOTERS_KEY, out.toBytes());
    }

    /** The voters that Raft has; empty: those of the settings, which never change. */
    Optional<List<String>> voters() {
        return Optional.ofNullable(store.map(Table.VOTERS).get(CURRENT_VOTERS_KEY))
                .map(WireReader::new)
                .map(in -> in.list(4, in::text));
    }

    void register(String voter) {
        setParticipation(voter, Participation.TAKEN);
    }

    /**
     * Lets a voter begin anew. One that never took part needs no permission, so nothing changes.
     */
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
            case TAKEN -> 1;
            case READMITTED -> 2;
        };
    }

    private static Participation decode(int code) {
        return switch (code) {
            case 0 -> Participation.NONE;
            case 1 -> Participation.TAKEN;
            case 2 -> Participation.READMITTED;
            default -> throw new MalformedException("Unknown voter participation code " + code);
        };
    }
}
