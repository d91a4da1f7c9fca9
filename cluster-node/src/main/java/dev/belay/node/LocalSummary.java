package dev.belay.node;

import dev.belay.cluster.beacon.Beacons;
import dev.belay.cluster.beacon.MemberMonitor;
import dev.belay.cluster.beacon.NodeSummary;
import dev.belay.cluster.lease.LeaseRenewer;
import dev.belay.cluster.liveness.LivenessPort;
import dev.belay.cluster.liveness.MemberFinder;
import dev.belay.cluster.liveness.ReplyRevision;
import dev.belay.persistence.raft.RaftJournal;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** Collects this node's {@link NodeSummary} without blocking, from the parts that have started. */
final class LocalSummary {
    private final Optional<LeaseRenewer> lease;
    private final ReplyRevision revision;
    private volatile Optional<MemberMonitor> members = Optional.empty();
    private volatile LongSupplier generation = () -> 0;
    private volatile LongSupplier logProgress = () -> 0;

    private volatile BooleanSupplier isCaughtUp = () -> false;

    private LocalSummary(Optional<LeaseRenewer> lease, ReplyRevision revision) {
        this.lease = lease;
        this.revision = revision;
    }

    static LocalSummary publish(Beacons beacons, LivenessPort port, Optional<LeaseRenewer> lease) {
        var summary = new LocalSummary(lease, port.revision());
        MemberFinder.answerOn(port, () -> summary.generation.getAsLong());
        beacons.start(summary::current);
        return summary;
    }

    void include(MemberMonitor monitor, ClusterJoiner joiner, RaftJournal journal) {
        members = Optional.of(monitor);
        generation = joiner::joinedGeneration;
        logProgress = journal::progress;
    }

    void include(StartupProgress startup) {
        isCaughtUp = startup::isCaughtUp;
    }

    private NodeSummary current() {
        return new NodeSummary(
                members.map(MemberMonitor::ownUid).orElse(0L),
                generation.getAsLong(),
                lease.filter(LeaseRenewer::hasValidLease).isPresent(),
                revision.current(),
                logProgress.getAsLong(),
                System.currentTimeMillis(),
                members.map(MemberMonitor::unreachableUids).orElse(Set.of()),
                !isCaughtUp.getAsBoolean());
    }
}
