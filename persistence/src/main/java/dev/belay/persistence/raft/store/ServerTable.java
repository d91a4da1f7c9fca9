package dev.belay.persistence.raft.store;

import dev.belay.cluster.lease.LeaseAuthority.Verdict;
import dev.belay.model.Incarnation;
import dev.belay.model.JournalGuard;
import dev.belay.model.JournalGuard.Admits;
import dev.belay.model.JournalGuard.Fences;
import dev.belay.model.JournalGuard.Grants;
import dev.belay.model.JournalGuard.Suspects;
import dev.belay.model.JournalGuard.Trusts;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireWriter;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Records the status of each server's incarnations. An incarnation is a generation number that
 * increases after a reboot or fencing. It can be admitted (allowed to run VMs), suspect (not
 * responding; "doubted" in replies) or fenced (permanently excluded).
 *
 * <p>The status determines whether a server's lease is renewed (safety rule 8). Events carry
 * guards, which check and update the status (safety rule 3). {@code Grants} guards an event that
 * assigns a VM to the server. {@code Trusts} clears the suspect status.
 */
final class ServerTable {
    private final JournalStore store;

    ServerTable(JournalStore store) {
        this.store = store;
    }

    /** A server's row, in which 0 stands for no incarnation. */
    private record ServerRow(long admittedIncarnation, long fencedUpTo, long suspectIncarnation) {
        boolean isFenced(long incarnation) {
            return incarnation <= fencedUpTo;
        }

        boolean isSuspect(long incarnation) {
            return incarnation == suspectIncarnation;
        }
    }

    sealed interface Outcome {
        record Accepted(Map<String, byte[]> changes) implements Outcome {}

        record Refused(String reason) implements Outcome {}
    }

    private static ServerRow decode(Optional<byte[]> encodedRow) {
        if (encodedRow.isEmpty()) {
            return new ServerRow(0, 0, 0);
        }
        var in = new WireReader(encodedRow.get());
        return new ServerRow(in.i64(), in.i64(), in.hasMore() ? in.i64() : 0);
    }

    /**
     * Evaluates the guards in order without storing anything. Each guard sees the changes of
     * earlier guards.
     */
    Outcome checkGuards(List<JournalGuard> guards) {
        var changes = new HashMap<String, byte[]>();
        for (var guard : guards) {
            var name = guard.server().value();
            var encodedRow = Optional.ofNullable(changes.get(name)).or(() -> readRow(name));
            var row = decode(encodedRow);
            var refusal = findRefusal(guard, row);
            if (refusal.isPresent()) {
                return new Outcome.Refused(
                        guard.wireText() + " does not hold: " + name + refusal.get());
            }
            changes.put(name, encode(applyGuard(guard, row)));
        }
        return new Outcome.Accepted(changes);
    }

    private Optional<byte[]> readRow(String name) {
        return Optional.ofNullable(store.map(Table.SERVERS).get(name));
    }

    void storeChanges(Outcome.Accepted outcome) {
        outcome.changes().forEach(store.map(Table.SERVERS)::put);
    }

    private static Optional<String> findRefusal(JournalGuard guard, ServerRow row) {
        return switch (guard) {
            case Grants(var _, var incarnation) when row.isSuspect(incarnation.value()) ->
                    refusalIfNotCurrent(row, incarnation).or(() -> Optional.of(" is doubted"));
            case Grants(var _, var incarnation) -> refusalIfNotCurrent(row, incarnation);
            case Suspects(var _, var incarnation) -> refusalIfNotCurrent(row, incarnation);
            case Trusts(var _, var incarnation) -> refusalIfNotCurrent(row, incarnation);
            case Admits(var _, var incarnation) when row.isFenced(incarnation.value()) ->
                    Optional.of(" is fenced up to #" + row.fencedUpTo());
            case Admits(var _, var incarnation)
                    when incarnation.value() <= row.admittedIncarnation() ->
                    Optional.of(describeAdmitted(row));
            case Admits _ -> Optional.empty();
            case Fences _ -> Optional.empty();
        };
    }

    private static Optional<String> refusalIfNotCurrent(ServerRow row, Incarnation incarnation) {
        if (row.isFenced(incarnation.value())) {
            return Optional.of(" is fenced up to #" + row.fencedUpTo());
        }
        return incarnation.value() == row.admittedIncarnation()
                ? Optional.empty()
                : Optional.of(describeAdmitted(row));
    }

    private static String describeAdmitted(ServerRow row) {
        return row.admittedIncarnation() == 0
                ? " was never admitted"
                : "'s newest admitted incarnation is #" + row.admittedIncarnation();
    }

    private static ServerRow applyGuard(JournalGuard guard, ServerRow row) {
        return switch (guard) {
            case Grants _ -> row;
            case Admits(var _, var incarnation) ->
                    new ServerRow(incarnation.value(), row.fencedUpTo(), row.suspectIncarnation());
            case Fences(var _, var incarnation) ->
                    new ServerRow(
                            row.admittedIncarnation(),
                            Math.max(row.fencedUpTo(), incarnation.value()),
                            row.suspectIncarnation());
            case Suspects(var _, var incarnation) ->
                    new ServerRow(row.admittedIncarnation(), row.fencedUpTo(), incarnation.value());
            case Trusts _ -> new ServerRow(row.admittedIncarnation(), row.fencedUpTo(), 0);
        };
    }

    private static byte[] encode(ServerRow row) {
        var writer = new WireWriter().i64(row.admittedIncarnation()).i64(row.fencedUpTo());
        return (row.suspectIncarnation() == 0 ? writer : writer.i64(row.suspectIncarnation()))
                .toBytes();
    }

    Verdict leaseVerdict(String name, long incarnation) {
        var row = decode(readRow(name));
        if (row.isFenced(incarnation) || incarnation < row.admittedIncarnation()) {
            return incarnation <= 0 ? Verdict.UNKNOWN : Verdict.FENCED;
        }
        if (incarnation != row.admittedIncarnation() || incarnation <= 0) {
            return Verdict.UNKNOWN;
        }
        return row.isSuspect(incarnation) ? Verdict.SUSPECTED : Verdict.GRANTED;
    }
}
