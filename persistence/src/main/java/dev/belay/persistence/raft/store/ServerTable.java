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
 * increases after a reboot or fencing. An incarnation can be admitted (allowed to run VMs), suspect
 * (not responding; "doubted" in replies) or fenced (permanently excluded).
 *
 * <p>The status determines whether a server's lease is renewed (safety.md 8). Events carry
 * preconditions ({@link JournalGuard}) that check and update the status (safety.md 3). The {@code
 * Grants} precondition applies to an event that assigns a VM to the server. The {@code Trusts}
 * precondition clears the suspect status.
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
    Outcome check(List<JournalGuard> guards) {
        var changes = new HashMap<String, byte[]>();
        for (var guard : guards) {
            var name = guard.server().value();
            var encodedRow = Optional.ofNullable(changes.get(name)).or(() -> readRow(name));
            var serverRow = decode(encodedRow);
            var refusal = findRefusal(guard, serverRow);
            if (refusal.isPresent()) {
                return new Outcome.Refused(
                        guard.wireText() + " does not hold: " + name + refusal.get());
            }
            changes.put(name, encode(applyGuard(guard, serverRow)));
        }
        return new Outcome.Accepted(changes);
    }

    private Optional<byte[]> readRow(String name) {
        return Optional.ofNullable(store.map(Table.SERVERS).get(name));
    }

    void storeChanges(Outcome.Accepted outcome) {
        outcome.changes().forEach(store.map(Table.SERVERS)::put);
    }

    private static Optional<String> findRefusal(JournalGuard guard, ServerRow serverRow) {
        return switch (guard) {
            case Grants(var _, var incarnation) when serverRow.isSuspect(incarnation.value()) ->
                    refusalIfNotCurrent(serverRow, incarnation)
                            .or(() -> Optional.of(" is doubted"));
            case Grants(var _, var incarnation) -> refusalIfNotCurrent(serverRow, incarnation);
            case Suspects(var _, var incarnation) -> refusalIfNotCurrent(serverRow, incarnation);
            case Trusts(var _, var incarnation) -> refusalIfNotCurrent(serverRow, incarnation);
            case Admits(var _, var incarnation) when serverRow.isFenced(incarnation.value()) ->
                    Optional.of(" is fenced up to #" + serverRow.fencedUpTo());
            case Admits(var _, var incarnation)
                    when incarnation.value() <= serverRow.admittedIncarnation() ->
                    Optional.of(describeAdmitted(serverRow));
            case Admits _ -> Optional.empty();
            case Fences _ -> Optional.empty();
        };
    }

    private static Optional<String> refusalIfNotCurrent(
            ServerRow serverRow, Incarnation incarnation) {
        if (serverRow.isFenced(incarnation.value())) {
            return Optional.of(" is fenced up to #" + serverRow.fencedUpTo());
        }
        return incarnation.value() == serverRow.admittedIncarnation()
                ? Optional.empty()
                : Optional.of(describeAdmitted(serverRow));
    }

    private static String describeAdmitted(ServerRow serverRow) {
        return serverRow.admittedIncarnation() == 0
                ? " was never admitted"
                : "'s newest admitted incarnation is #" + serverRow.admittedIncarnation();
    }

    private static ServerRow applyGuard(JournalGuard guard, ServerRow serverRow) {
        return switch (guard) {
            case Grants _ -> serverRow;
            case Admits(var _, var incarnation) ->
                    new ServerRow(
                            incarnation.value(),
                            serverRow.fencedUpTo(),
                            serverRow.suspectIncarnation());
            case Fences(var _, var incarnation) ->
                    new ServerRow(
                            serverRow.admittedIncarnation(),
                            Math.max(serverRow.fencedUpTo(), incarnation.value()),
                            serverRow.suspectIncarnation());
            case Suspects(var _, var incarnation) ->
                    new ServerRow(
                            serverRow.admittedIncarnation(),
                            serverRow.fencedUpTo(),
                            incarnation.value());
            case Trusts _ ->
                    new ServerRow(serverRow.admittedIncarnation(), serverRow.fencedUpTo(), 0);
        };
    }

    private static byte[] encode(ServerRow serverRow) {
        var writer =
                new WireWriter().i64(serverRow.admittedIncarnation()).i64(serverRow.fencedUpTo());
        return (serverRow.suspectIncarnation() == 0
                        ? writer
                        : writer.i64(serverRow.suspectIncarnation()))
                .toBytes();
    }

    Verdict leaseVerdict(String name, long incarnation) {
        var serverRow = decode(readRow(name));
        if (serverRow.isFenced(incarnation) || incarnation < serverRow.admittedIncarnation()) {
            return incarnation <= 0 ? Verdict.UNKNOWN : Verdict.FENCED;
        }
        if (incarnation != serverRow.admittedIncarnation() || incarnation <= 0) {
            return Verdict.UNKNOWN;
        }
        return serverRow.isSuspect(incarnation) ? Verdict.DOUBTED : Verdict.GRANTED;
    }
}
