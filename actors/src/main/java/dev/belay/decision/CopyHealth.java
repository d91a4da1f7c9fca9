package dev.belay.decision;

import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * What the servers have reported about the copies of a VM's mirrored disks (safety rules 46 to 48).
 * It never changes which copies are up to date.
 *
 * @param copies each server's latest report
 * @param chosen the server whose copy an operator has accepted as it is, until the VM has started
 * @param kept the servers whose copies may be better than the one in use
 * @param equal the servers whose copies are equal, except for what the running or next guest writes
 * @param trackedSince when the first report arrived
 * @param comparedAt when a comparison last reached the end of the disks
 * @param resumeAt where the unfinished comparison goes on
 * @param acceptedDamage what was wrong with a copy that an operator chose, until one confirms the
 *     data
 * @param incidents the latest ones, newest last
 */
@RecordBuilder
public record CopyHealth(
        List<Copy> copies,
        Optional<ServerName> chosen,
        List<ServerName> kept,
        List<ServerName> equal,
        Optional<Instant> trackedSince,
        Optional<Instant> comparedAt,
        Optional<DiskPosition> resumeAt,
        Optional<Dispute> dispute,
        Optional<Incident> acceptedDamage,
        List<Incident> incidents)
        implements CopyHealthBuilder.With {
    public static final CopyHealth UNKNOWN =
            new CopyHealth(
                    List.of(),
                    Optional.empty(),
                    List.of(),
                    List.of(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    Optional.empty(),
                    List.of());

    private static final int MAX_INCIDENTS = 10;

    public CopyHealth {
        copies = List.copyOf(copies);
        kept = List.copyOf(kept);
        equal = List.copyOf(equal);
        incidents = List.copyOf(incidents);
    }

    /**
     * One server's report.
     *
     * @param epoch that of the reporting replica
     * @param sequence orders the reports of that replica
     */
    public record Copy(ServerName server, Epoch epoch, long sequence, CopyCheck check) {}

    /**
     * Differences between two copies. They stay on record until a sync or a comparison ends them.
     *
     * @param bytes a lower bound
     * @param loser the server whose copy has to be resynced from the other one
     */
    public record Dispute(
            Instant since,
            List<ServerName> servers,
            List<DiskRange> ranges,
            long bytes,
            Optional<ServerName> loser) {
        public Dispute {
            servers = List.copyOf(servers);
            ranges = List.copyOf(ranges);
        }
    }

    /**
     * Something that the operator should know about a copy, even if Belay has repaired it.
     *
     * @param id identifies repeats of the same report
     * @param isAcknowledged whether an operator has since verified the disks
     */
    public record Incident(
            long id, Instant at, ServerName server, String description, boolean isAcknowledged) {
        Incident acknowledged() {
            return new Incident(id, at, server, description, true);
        }
    }

    public Optional<Copy> copyOn(ServerName server) {
        return copies.stream().filter(copy -> copy.server().equals(server)).findFirst();
    }

    /** Returns the server's last check. A copy without one counts as sound. */
    public CopyCheck checkOn(ServerName server) {
        return copyOn(server).map(Copy::check).orElseGet(() -> CopyCheck.sound(0));
    }

    /** Like {@link #checkOn}, but ignores what earlier replicas on that server have reported. */
    public CopyCheck checkOf(ReplicaId replica) {
        return copyOn(replica.server())
                .filter(copy -> copy.epoch().equals(replica.epoch()))
                .map(Copy::check)
                .orElseGet(() -> CopyCheck.sound(0));
    }

    /** Returns the verdict by which placement ranks a copy. One that lost a dispute is suspect. */
    public CopyVerdict rankOf(ServerName server) {
        var verdict = checkOn(server).verdict();
        return verdict == CopyVerdict.SOUND
                        && dispute.flatMap(Dispute::loser).equals(Optional.of(server))
                ? CopyVerdict.SUSPECT
                : verdict;
    }

    public ExpectedCopy expectedOn(ServerName server) {
        var check = checkOn(server);
        return new ExpectedCopy(
                check.counter(),
                Optional.of(check.reason()).filter(_ -> check.verdict() == CopyVerdict.SUSPECT),
                chosen.equals(Optional.of(server)),
                kept.contains(server),
                equal.contains(server),
                dispute.filter(open -> open.servers().contains(server))
                        .map(Dispute::ranges)
                        .orElse(List.of()));
    }

    /** The expected counter never falls, or a refused copy would pass at the next attempt. */
    public CopyHealth afterCheck(Instant at, ReplicaId replica, long sequence, CopyCheck check) {
        var server = replica.server();
        long counter = Math.max(check.counter(), checkOn(server).counter());
        var copy =
                new Copy(
                        server,
                        replica.epoch(),
                        sequence,
                        new CopyCheck(
                                counter, check.verdict(), check.reason(), check.isDetached()));
        return with().trackedSince(trackedSince.or(() -> Optional.of(at)))
                .copies(
                        Stream.concat(
                                        copies.stream()
                                                .filter(other -> !other.server().equals(server)),
                                        Stream.of(copy))
                                .sorted(Comparator.comparing(other -> other.server().value()))
                                .toList())
                .build();
    }

    public CopyHealth keeping(ServerName server) {
        return withKept(Stream.concat(kept.stream(), Stream.of(server)).distinct().toList());
    }

    public CopyHealth afterSync(ServerName target) {
        return with().kept(kept.stream().filter(server -> !server.equals(target)).toList())
                .equal(List.of())
                .dispute(Optional.empty())
                .build();
    }

    /** Changes nothing before the first report, because an earlier release must store the state. */
    public CopyHealth afterOrderlySplit(Set<ServerName> servers) {
        return trackedSince.isEmpty()
                ? this
                : withEqual(
                        servers.stream().sorted(Comparator.comparing(ServerName::value)).toList());
    }

    public CopyHealth afterComparison(Instant at, List<ServerName> servers, CopyComparison result) {
        var earlier =
                dispute.stream()
                        .flatMap(open -> open.ranges().stream())
                        .filter(range -> !result.covers(range))
                        .toList();
        var ranges =
                DiskRange.cover(
                        Stream.concat(earlier.stream(), result.differences().stream()).toList());
        var remaining = dispute.filter(_ -> !earlier.isEmpty());
        var updated =
                new Dispute(
                        dispute.map(Dispute::since).orElse(at),
                        servers,
                        ranges,
                        Math.max(result.differingBytes(), remaining.map(Dispute::bytes).orElse(0L)),
                        // Whoever compared a part cannot decide about the rest.
                        remaining.isPresent() ? remaining.get().loser() : result.loser());
        return with().comparedAt(result.resumeAt().isEmpty() ? Optional.of(at) : comparedAt)
                .resumeAt(result.resumeAt())
                .dispute(Optional.of(updated).filter(_ -> !ranges.isEmpty()))
                .incidents(
                        result.isAllClear()
                                ? incidents.stream().map(Incident::acknowledged).toList()
                                : incidents)
                .build();
    }

    public CopyHealth withIncident(Incident incident) {
        return withIncidents(
                Stream.concat(incidents.stream(), Stream.of(incident))
                        .skip(Math.max(0, incidents.size() + 1 - MAX_INCIDENTS))
                        .toList());
    }

    /** Disowns the other copies. The chosen one keeps its counter, which reveals a rollback. */
    public CopyHealth afterChoice(ServerName server, boolean acceptsAsIs) {
        var copy =
                copyOn(server)
                        .map(known ->
                                acceptsAsIs
                                        ? new Copy(
                                                server,
                                                known.epoch(),
                                                known.sequence(),
                                                CopyCheck.sound(known.check().counter()))
                                        : known);
        return withoutCopies()
                .with()
                .copies(copy.stream().toList())
                .chosen(Optional.of(server).filter(_ -> acceptsAsIs))
                .acceptedDamage(acceptedDamage)
                .build();
    }

    public CopyHealth afterAccepting(Instant at, ServerName server, String damage) {
        var incident =
                new Incident(
                        at.toEpochMilli(),
                        at,
                        server,
                        "An operator chose this copy, although %s. The guest may have lost data."
                                .formatted(damage),
                        false);
        return withIncident(incident).withAcceptedDamage(Optional.of(incident));
    }

    /** Incidents after the choice are news that the operator may not have seen. */
    public CopyHealth afterConfirmation() {
        var acceptedAt = acceptedDamage.map(Incident::at).orElse(Instant.MIN);
        return with().acceptedDamage(Optional.empty())
                .incidents(
                        incidents.stream()
                                .map(incident ->
                                        incident.at().isAfter(acceptedAt)
                                                ? incident
                                                : incident.acknowledged())
                                .toList())
                .build();
    }

    /** Forgets the copies, because the VM has disowned them. */
    public CopyHealth withoutCopies() {
        return UNKNOWN.withIncidents(incidents);
    }

    /** Lets any report under the VM's new name replace these, whatever its epoch. */
    public CopyHealth afterRename() {
        return withCopies(
                copies.stream()
                        .map(copy -> new Copy(copy.server(), Epoch.NONE, 0, copy.check()))
                        .toList());
    }
}
