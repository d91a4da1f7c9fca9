package dev.belay.decision;

import dev.belay.model.Incarnation;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * What one site knows about a VM that two sites share (safety rule 57). Both keep it in their own
 * cluster log, until they delete the VM.
 *
 * @param id the same at both sites, whatever the VM is called
 * @param site the other site
 * @param intervalSeconds 0 once the source has stopped the replication
 * @param term raised by every takeover. It is the highest that this site knows.
 * @param trusted the incarnations that began while the other site had not taken over. The VM starts
 *     on no other, unless it is alone (safety rule 58).
 * @param alone whether the other site has no standby, or an admin has given it up
 * @param server where the standby's disks are
 * @param answeredAt when this site last told the other that it does not run the VM
 * @param lag present while the standby is too old
 * @param generation when this site created the standby, in ms, or 0. It tells its files from those
 *     of a deleted one with the same ID.
 */
@RecordBuilder
public record Replication(
        String id,
        String site,
        int intervalSeconds,
        long term,
        Role role,
        List<Trusted> trusted,
        boolean alone,
        Optional<ServerName> server,
        Takeover takeover,
        Optional<Instant> answeredAt,
        Optional<Lag> lag,
        long generation)
        implements ReplicationBuilder.With {
    /**
     * Begins the name of the directory in which a takeover leaves the disks for the first start.
     */
    public static final String TAKEN_OVER_PREFIX = "standby-";

    public static final int MIN_INTERVAL_SECONDS = 5;
    public static final int MAX_INTERVAL_SECONDS = 7 * 24 * 3600;

    public enum Role {
        /** This site owns the VM. */
        SOURCE,
        /** This site still owns the VM, but has stopped it for a planned takeover. */
        RELEASING,
        /** The other site owns the VM. This one is turning its disks into the standby. */
        RETIRING,
        STANDBY,
        TAKING_OVER;

        public boolean isOwner() {
            return this == SOURCE || this == RELEASING;
        }
    }

    public record Trusted(ServerName server, Incarnation incarnation) {}

    /**
     * The latest attempt at a takeover, by either site.
     *
     * @param attempt grows with each one, so that a late message of an earlier one has no effect
     * @param shouldRun whether the VM was to run before it was stopped for the takeover
     * @param failure why the attempt was given up, or empty
     */
    public record Takeover(long attempt, boolean forced, boolean shouldRun, String failure) {
        public static final Takeover NONE = new Takeover(0, false, false, "");

        public Takeover failed(String reason) {
            return new Takeover(attempt, forced, shouldRun, reason);
        }
    }

    /** Why the standby was too old, at the time when it became so. */
    public record Lag(Instant since, String reason) {}

    public Replication {
        trusted = List.copyOf(trusted);
    }

    public static Replication of(
            String id, String site, int intervalSeconds, long term, Role role) {
        return new Replication(
                id,
                site,
                intervalSeconds,
                term,
                role,
                List.of(),
                false,
                Optional.empty(),
                Takeover.NONE,
                Optional.empty(),
                Optional.empty(),
                0);
    }

    public boolean trusts(ServerName name, Incarnation incarnation) {
        return alone || trusted.contains(new Trusted(name, incarnation));
    }

    /** Keeps only the latest incarnation of each server. */
    public Replication trusting(List<Trusted> more) {
        var latest = new TreeMap<String, Trusted>();
        Stream.concat(trusted.stream(), more.stream())
                .forEach(entry ->
                        latest.merge(
                                entry.server.value(),
                                entry,
                                (first, second) ->
                                        second.incarnation.isAfter(first.incarnation)
                                                ? second
                                                : first));
        return withTrusted(List.copyOf(latest.values()));
    }

    /** One transfer may be missed, and the next may meet a local failover. */
    public Duration maxAge() {
        return Duration.ofSeconds(2L * intervalSeconds + 60);
    }

    /** Returns the VM without the images from which its mirrored disks were made. */
    public static VmSpec withoutImages(VmSpec spec) {
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                disk.kind() != DiskKind.MIRRORED
                                        ? disk
                                        : disk.withoutPath()
                                                .withSizeMiB(
                                                        Math.max(
                                                                disk.sizeMiB(),
                                                                disk.isUefiVariableStore()
                                                                        ? 0
                                                                        : 1)))
                        .toList());
    }

    /** Returns whether a disk still has the files of a takeover as its image. */
    public static boolean isTakenOverDisk(DiskSpec disk) {
        return disk.path()
                .filter(path -> path.contains("/imports/" + TAKEN_OVER_PREFIX))
                .isPresent();
    }
}
