package dev.belay.qemu;

import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskStallDetector;
import dev.belay.qemu.disk.DiskCopyFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.PacketFilter;
import dev.belay.qemu.pair.MigrationTarget;
import dev.belay.qemu.pair.PairMember;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The halves of pairs on this server. Whoever calls does so for one VM at a time, except where it
 * says otherwise.
 */
final class PairRegistry {
    private static final Logger log = LoggerFactory.getLogger(PairRegistry.class);

    /** Far less than a lease: nobody asks for words any more when this process waits for them. */
    private static final Duration KEEP_ALIVE_TIMEOUT = Duration.ofSeconds(1);

    private final QemuSettings settings;
    private final PacketFilter packetFilter;
    private final DiskCopyFiles diskCopies;
    private final Consumer<ReplicaEvent> listener;
    private final Map<RunRight, PairMember> members = new ConcurrentHashMap<>();

    /**
     * Watches the disk for replicas that need it, as they live by leases or have their copy here.
     */
    private final DiskStallDetector stallDetector;

    /**
     * Watches it more closely for guests that need not wait: another server has all that it has.
     */
    private final DiskStallDetector mirroredStallDetector;

    PairRegistry(QemuSettings settings, PacketFilter packetFilter, DiskCopyFiles diskCopies, Consumer<ReplicaEvent> listener) {
        this.settings = settings;
        this.packetFilter = packetFilter;
        this.diskCopies = diskCopies;
        this.listener = listener;
        this.stallDetector =
                new DiskStallDetector(
                        diskCopies.paths().root(),
                        DiskStallDetector.DEFAULT_THRESHOLD,
                        () -> members.values().stream().anyMatch(PairMember::isDiskInWritePath),
                        stalled -> members.values().forEach(member -> member.setDiskStalled(stalled)));
        this.mirroredStallDetector =
                new DiskStallDetector(
                        diskCopies.paths().root(),
                        DiskStallDetector.Threshold.within(settings.pairs().mirrorTimeout()),
                        () -> members.values().stream().anyMatch(PairMember::isMirrored),
                        this::onMirroredDiskStallChanged);
    }

    /**
     * Makes the replica the half that its folder says, if any. Of a secondary no packet gets out
     * from here on.
     */
    Optional<PairMember> reattach(Replica replica) throws IOException {
        var state = PairState.read(replica.files());
        return state.map(savedState -> register(replica, savedState));
    }

    /** Makes the replica a half in this state, which is watched from here on. */
    PairMember register(Replica replica, PairState state) {
        var member = new PairMember(settings, replica, diskCopies, packetFilter, listener, state);
        members.put(replica.runRight(), member);
        member.start();
        stallDetector.start();
        mirroredStallDetector.start();
        return member;
    }

    private void onMirroredDiskStallChanged(boolean stalled) {
        if (stalled) {
            members.values().forEach(PairMember::onLocalDiskUnresponsive);
        }
    }

    /** Begins to watch the disk for a mirrored guest, if nothing does yet. */
    void startMirroredStallDetector() {
        mirroredStallDetector.start();
    }

    Optional<PairMember> find(RunRight runRight) {
        return Optional.ofNullable(members.get(runRight));
    }

    /** Where the prepared secondary waits. */
    PairAddress address(RunRight secondary) {
        var member = members.get(secondary);
        if (member == null || !member.state().isSecondary()) {
            throw new HypervisorException(
                    secondary + " is already running on this server, but not as a secondary.",
                    false);
        }
        return member.state().address();
    }

    /** Done when the secondary is seen to follow that primary. Any thread. */
    CompletionStage<Void> whenInSync(RunRight secondary, RunRight primary) {
        var member = members.get(secondary);
        if (member == null || !member.state().peer().equals(primary)) {
            return CompletableFuture.failedFuture(
                    new HypervisorException(
                            secondary + " is not the secondary of " + primary + " on this server.",
                            false));
        }
        switch (member.state().address().purpose()) {
            case LOCKSTEP -> {
                // It sees that by itself.
            }
            case MIRROR -> member.onSyncCompleted();
            case MIGRATION ->
                    Thread.ofVirtual()
                            .name("arrive-" + secondary.vm())
                            .start(() -> {
                                var target =
                                        new MigrationTarget(settings, member.replica(), member.qmp());
                                if (target.hasArrived()) {
                                    member.onSyncCompleted();
                                }
                            });
        }
        return member.whenFollowing();
    }

    /** Lets the primary's guest go on over the disks of its mirror. Blocks. */
    void borrowDisks(RunRight primary, RunRight mirror) throws IOException {
        var member = members.get(primary);
        if (member == null || !member.state().peer().equals(mirror)) {
            throw new HypervisorException(
                    primary + " is not mirrored to " + mirror + " and cannot switch to its disks.",
                    false);
        }
        member.borrowDisks();
    }

    /** Has the two pass a checkpoint now, and fails if they do not. Blocks. Any thread. */
    void forceCheckpoint(RunRight primary, RunRight secondary) {
        var member = members.get(primary);
        if (member == null || !member.state().peer().equals(secondary)) {
            throw new HypervisorException(
                    primary + " is not paired with " + secondary + " on this server.", false);
        }
        member.forceCheckpoint();
    }

    /** What lockstep costs each primary here. Any thread. */
    List<LockstepStatistics> statistics() {
        return members.values().stream().flatMap(member -> member.statistics().stream()).toList();
    }

    /** As of {@link dev.belay.replica.PairOperations#onPeerSilent}. Any thread. */
    boolean onPeerSilent(RunRight runRight) {
        var member = members.get(runRight);
        if (member != null && member.state().isLockstep()) {
            member.peerLoss().onPeerUnresponsive();
        }
        return member == null || !member.state().address().isMirror();
    }

    /** Whether it is one of two in lockstep, or about to be. Any thread. */
    boolean isLockstepMember(RunRight runRight) {
        var member = members.get(runRight);
        return member != null && member.state().address().purpose() == PairPurpose.LOCKSTEP;
    }

    /**
     * Keeps all halves at the same time. One that hangs or fails is logged and left. Blocks for a
     * second at most.
     */
    void keepAlive(Incarnation incarnation, Duration extension) {
        var threads =
                members.values().stream()
                        .filter(member -> member.replica().runRight().incarnation().equals(incarnation))
                        .map(member ->
                                Thread.ofPlatform()
                                        .daemon()
                                        .name("keep-" + member.replica().runRight().vm())
                                        .start(() -> keepAlive(member, extension)))
                        .toList();
        var deadline = TimeMark.after(KEEP_ALIVE_TIMEOUT);
        for (var thread : threads) {
            try {
                if (!thread.join(deadline.remaining())) {
                    log.warn(
                            "{} timed out; continuing without waiting for its VM",
                            thread.getName());
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }

    private static void keepAlive(PairMember member, Duration extension) {
        try {
            member.vouching().keepAliveForRestart(extension);
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot be kept running during the node restart", member.replica().runRight(), e);
        }
    }

    /** Forgets a half whose replica has ended. Any thread. */
    void onReplicaEnded(RunRight runRight) {
        var member = members.remove(runRight);
        if (member != null) {
            member.leave();
        }
    }

    void close() {
        members.values().forEach(PairMember::leave);
        members.clear();
    }

    /** Ends the pair: the replica is alone from here on. */
    void dissolve(PairMember member) throws IOException {
        member.becomeStandalone();
        members.remove(member.replica().runRight(), member);
    }
}
