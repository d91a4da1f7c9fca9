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
 * responding) or fenced (permanently excluded).
 *
 * <p>The status determines whether a server's lease is renewed (safety.md 8). It is checked and
 * updated by {@link JournalGuard}s, the preconditions attached to events (safety.md 3).
 */
final class ServerTable {
    private final JournalStore store;

    ServerTable(JournalStore store) {
        this.store = store;
    }

    /** A server's row, in which 0 stands for no incarnation. */
    private record Server(long admittedIncarnation, long fencedUpTo, long suspectIncarnation) {
        boolean isFenced(long incarnation) {
            return incarnation <= fencedUpTo;
        }

        boolean isSuspect(long incarnation) {
            return incarnation == suspectIncarnation;
        }
    }

    /** The result of evaluating the guards. */
    sealed interface Outcome {
        record Accepted(Map<String, byte[]> changes) implements Outcome {}

        record Refused(String reason) implements Outcome {}
    }

    private static Server decode(Optional<byte[]> row) {
        if (row.isEmpty()) {
            return new Server(0, 0, 0);
        }
        var in = new WireReader(row.get());
        return new Server(in.i64(), in.i64(), in.hasMore() ? in.i64() : 0);
    }

    /**
     * Evaluates the guards in order without storing anything. Each guard sees the changes of
     * earlier guards.
     */
    Outcome check(List<JournalGuard> guards) {
        var changes = new HashMap<String, byte[]>();
        for (var guard : guards) {
            var name = guard.server().value();
            var row = Optional.ofNullable(changes.get(name)).or(() -> row(name));
            var server = decode(row);
            var refusal = findRefusal(guard, server);
            if (refusal.isPresent()) {
                return new Outcome.Refused(
                        guard.wireText() + " does not hold: " + name + refusal.get());
            }
            changes.put(name, toBytes(applyGuard(guard, server)));
        }
        return new Outcome.Accepted(changes);
    }

    private Optional<byte[]> row(String name) {
        return Optional.ofNullable(store.map(Table.SERVERS).get(name));
    }

    void put(Outcome.Accepted outcome) {
        outcome.changes().forEach(store.map(Table.SERVERS)::put);
    }

    private static Optional<String> findRefusal(JournalGuard guard, Server server) {
        return switch (guard) {
            case Grants(var _, var incarnation) when server.isSuspect(incarnation.value()) ->
                    refusalIfNotCurrent(server, incarnation).or(() -> Optional.of(" is doubted"));
            case Grants(var _, var incarnation) -> refusalIfNotCurrent(server, incarnation);
            case Suspects(var _, var incarnation) -> refusalIfNotCurrent(server, incarnation);
            case Trusts(var _, var incarnation) -> refusalIfNotCurrent(server, incarnation);
            case Admits(var _, var incarnation) when server.isFenced(incarnation.value()) ->
                    Optional.of(" is fenced up to #" + server.fencedUpTo());
            case Admits(var _, var incarnation)
                    when incarnation.value() <= server.admittedIncarnation() ->
                    Optional.of(describeAdmitted(server));
            case Admits _ -> Optional.empty();
            case Fences _ -> Optional.empty();
        };
    }

    private static Optional<String> refusalIfNotCurrent(Server server, Incarnation incarnation) {
        if (server.isFenced(incarnation.value())) {
            return Optional.of(" is fenced up to #" + server.fencedUpTo());
        }
        return incarnation.value() == server.admittedIncarnation()
                ? Optional.empty()
                : Optional.of(describeAdmitted(server));
    }

    private static String describeAdmitted(Server server) {
        return server.admittedIncarnation() == 0
                ? " was never admitted"
                : "'s newest admitted incarnation is #" + server.admittedIncarnation();
    }

    private static Server applyGuard(JournalGuard guard, Server server) {
        return switch (guard) {
            case Grants _ -> server;
            case Admits(var _, var incarnation) ->
                    new Server(
                            incarnation.value(), server.fencedUpTo(), server.suspectIncarnation());
            case Fences(var _, var incarnation) ->
                    new Server(
                            server.admittedIncarnation(),
                            Math.max(server.fencedUpTo(), incarnation.value()),
                            server.suspectIncarnation());
            case Suspects(var _, var incarnation) ->
                    new Server(
                            server.admittedIncarnation(), server.fencedUpTo(), incarnation.value());
            case Trusts _ -> new Server(server.admittedIncarnation(), server.fencedUpTo(), 0);
        };
    }

    private static byte[] toBytes(Server server) {
        var row = new WireWriter().i64(server.admittedIncarnation()).i64(server.fencedUpTo());
        return (server.suspectIncarnation() == 0 ? row : row.i64(server.suspectIncarnation()))
                .toBytes();
    }

    Verdict renew(String name, long incarnation) {
        var server = decode(row(name));
        if (server.isFenced(incarnation) || incarnation < server.admittedIncarnation()) {
            return incarnation <= 0 ? Verdict.UNKNOWN : Verdict.FENCED;
        }
        if (incarnation != server.admittedIncarnation() || incarnation <= 0) {
            return Verdict.UNKNOWN;
        }
        return server.isSuspect(incarnation) ? Verdict.DOUBTED : Verdict.GRANTED;
    }
}
