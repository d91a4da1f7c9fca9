package dev.belay.persistence.raft;

import dev.belay.persistence.raft.WireReader.MalformedException;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/**
 * Which voters took part in the journal. One of them that comes with an empty folder has forgotten
 * what it acknowledged and whom it voted for: see {@link VoterGuard}.
 */
final class VoterRegister {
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
     * @param changes how often that changed: of two voters' copies the one with more is newer
     */
    record Standing(Participation part, long changes) {
        static final Standing NEVER = new Standing(Participation.NONE, 0);

        void write(WireWriter out) {
            out.u8(code(part)).i64(changes);
        }

        static Standing read(WireReader in) {
            return new Standing(partOf(in.u8()), in.i64());
        }
    }

    /** A key that is no voter's name: here is who votes. */
    private static final String ELECTED = "=";

    private final JournalStore store;

    VoterRegister(JournalStore store) {
        this.store = store;
    }

    Standing standing(String voter) {
        var row = store.map(Table.VOTERS).get(voter);
        return row == null ? Standing.NEVER : Standing.read(new WireReader(row));
    }

    /** Notes the voters that Raft has, where they come and go. */
    void elect(Collection<String> ids) {
        var out = new WireWriter().i32(ids.size());
        ids.stream().sorted().forEach(out::text);
        store.map(Table.VOTERS).put(ELECTED, out.toBytes());
    }

    /** The voters that Raft has; empty: those of the settings, which never change. */
    Optional<List<String>> elected() {
        return Optional.ofNullable(store.map(Table.VOTERS).get(ELECTED))
                .map(WireReader::new)
                .map(in -> in.list(4, in::text));
    }

    void takesPart(String voter) {
        change(voter, Participation.TAKEN);
    }

    /**
     * Lets a voter begin anew. One that never took part needs no permission, so nothing changes.
     */
    void readmits(String voter) {
        if (standing(voter).part() != Participation.NONE) {
            change(voter, Participation.READMITTED);
        }
    }

    private void change(String voter, Participation part) {
        var known = standing(voter);
        if (known.part() != part) {
            var out = new WireWriter();
            new Standing(part, known.changes() + 1).write(out);
            store.map(Table.VOTERS).put(voter, out.toBytes());
        }
    }

    private static int code(Participation part) {
        return switch (part) {
            case NONE -> 0;
            case TAKEN -> 1;
            case READMITTED -> 2;
        };
    }

    private static Participation partOf(int code) {
        return switch (code) {
            case 0 -> Participation.NONE;
            case 1 -> Participation.TAKEN;
            case 2 -> Participation.READMITTED;
            default -> throw new MalformedException("Unknown voter participation code " + code);
        };
    }
}
