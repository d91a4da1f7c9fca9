package dev.belay.qemu;

import dev.belay.model.Incarnation;
import dev.belay.model.PairAddress;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.os.TimeMark;
import dev.belay.qemu.disk.DiskWatch;
import dev.belay.qemu.disk.LegFiles;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.network.Gate;
import dev.belay.qemu.pair.MigrationTarget;
import dev.belay.qemu.pair.PairHalf;
import dev.belay.qemu.pair.PairState;
import dev.belay.qemu.replica.Replica;
import dev.belay.replica.HypervisorException;
import dev.belay.replica.LockstepFigures;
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
final class Pairs {
    private static final Logger log = LoggerFactory.getLogger(Pairs.class);

    /** Far less than a lease: nobody asks for words any more when this process waits for them. */
    private static final Duration KEEPING = Duration.ofSeconds(1);

    private final QemuSettings settings;
    private final Gate gate;
    private final LegFiles legs;
    private final Consumer<ReplicaEvent> tell;
    private final Map<RunRight, PairHalf> halves = new ConcurrentHashMap<>();

    /**
     * Watches the disk for replicas that need it, as they live by leases or have their copy here.
     */
    private final DiskWatch disk;

    /**
     * Watches it more closely for guests that need not wait: another server has all that it has.
     */
    private final DiskWatch mirroredDisk;

    Pairs(QemuSettings settings, Gate gate, LegFiles legs, Consumer<ReplicaEvent> tell) {
        this.settings = settings;
        this.gate = gate;
        this.legs = legs;
        this.tell = tell;
        this.disk =
                new DiskWatch(
                        legs.paths().root(),
                        DiskWatch.USUAL,
                        () -> halves.values().stream().anyMatch(PairHalf::needsDisk),
                        still -> halves.values().forEach(half -> half.diskStandsStill(still)));
        this.mirroredDisk =
                new DiskWatch(
                        legs.paths().root(),
                        DiskWatch.Patience.within(settings.pairs().mirrorSilence()),
                        () -> halves.values().stream().anyMatch(PairHalf::isMirrored),
                        this::mirroredDiskIsStill);
    }

    /**
     * Makes the replica the half that its folder says, if any. Of a secondary no packet gets out
     * from here on.
     */
    Optional<PairHalf> adopt(Replica replica) throws IOException {
        var state = PairState.read(replica.files());
        return state.map(known -> begin(replica, known));
    }

    /** Makes the replica a half in this state, which is watched from here on. */
    PairHalf begin(Replica replica, PairState state) {
        var half = new PairHalf(settings, replica, legs, gate, tell, state);
        halves.put(replica.right(), half);
        half.begin();
        disk.begin();
        mirroredDisk.begin();
        return half;
    }

    private void mirroredDiskIsStill(boolean still) {
        if (still) {
            halves.values().forEach(PairHalf::ownDiskIsSilent);
        }
    }

    /** Begins to watch the disk for a mirrored guest, if nothing does yet. */
    void watchDisks() {
        mirroredDisk.begin();
    }

    Optional<PairHalf> find(RunRight right) {
        return Optional.ofNullable(halves.get(right));
    }

    /** Where the prepared secondary waits. */
    PairAddress address(RunRight secondary) {
        var half = halves.get(secondary);
        if (half == null || !half.state().isSecondary()) {
            throw new HypervisorException(
                    secondary + " is already running on this server, but not as a secondary.",
                    false);
        }
        return half.state().at();
    }

    /** Done when the secondary is seen to follow that primary. Any thread. */
    CompletionStage<Void> following(RunRight secondary, RunRight primary) {
        var half = halves.get(secondary);
        if (half == null || !half.state().partner().equals(primary)) {
            return CompletableFuture.failedFuture(
                    new HypervisorException(
                            secondary + " is not the secondary of " + primary + " on this server.",
                            false));
        }
        switch (half.state().at().purpose()) {
            case LOCKSTEP -> {
                // It sees that by itself.
            }
            case MIRROR -> half.whole();
            case MIGRATION ->
                    Thread.ofVirtual()
                            .name("arrive-" + secondary.vm())
                            .start(() -> {
                                var target =
                                        new MigrationTarget(settings, half.replica(), half.qmp());
                                if (target.hasArrived()) {
                                    half.whole();
                                }
                            });
        }
        return half.following();
    }

    /** Lets the primary's guest go on over the disks of its mirror. Blocks. */
    void borrowDisks(RunRight primary, RunRight holder) throws IOException {
        var half = halves.get(primary);
        if (half == null || !half.state().partner().equals(holder)) {
            throw new HypervisorException(
                    primary + " is not mirrored to " + holder + " and cannot switch to its disks.",
                    false);
        }
        half.borrowDisks();
    }

    /** Has the two pass a checkpoint now, and fails if they do not. Blocks. Any thread. */
    void passCheckpoint(RunRight primary, RunRight secondary) {
        var half = halves.get(primary);
        if (half == null || !half.state().partner().equals(secondary)) {
            throw new HypervisorException(
                    primary + " is not paired with " + secondary + " on this server.", false);
        }
        half.passCheckpoint();
    }

    /** What lockstep costs each primary here. Any thread. */
    List<LockstepFigures> figures() {
        return halves.values().stream().flatMap(half -> half.figures().stream()).toList();
    }

    /** As of {@link dev.belay.replica.PairWork#partnerSilent}. Any thread. */
    boolean partnerSilent(RunRight right) {
        var half = halves.get(right);
        if (half != null && half.state().isLockstep()) {
            half.loss().partnerSilent();
        }
        return half == null || !half.state().at().isMirror();
    }

    /** Whether it is one of two in lockstep, or about to be. Any thread. */
    boolean isHalf(RunRight right) {
        var half = halves.get(right);
        return half != null && half.state().at().purpose() == PairPurpose.LOCKSTEP;
    }

    /**
     * Keeps all halves at the same time. One that hangs or fails is logged and left. Blocks for a
     * second at most.
     */
    void keep(Incarnation incarnation, Duration longer) {
        var keepers =
                halves.values().stream()
                        .filter(half -> half.replica().right().incarnation().equals(incarnation))
                        .map(half ->
                                Thread.ofPlatform()
                                        .daemon()
                                        .name("keep-" + half.replica().right().vm())
                                        .start(() -> keep(half, longer)))
                        .toList();
        var end = TimeMark.after(KEEPING);
        for (var keeper : keepers) {
            try {
                if (!keeper.join(end.remaining())) {
                    log.warn(
                            "{} timed out; continuing without waiting for its VM",
                            keeper.getName());
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }

    private static void keep(PairHalf half, Duration longer) {
        try {
            half.vouching().keep(longer);
        } catch (IOException | RuntimeException e) {
            log.warn(
                    "{} cannot be kept running during the node restart", half.replica().right(), e);
        }
    }

    /** Forgets a half whose replica has ended. Any thread. */
    void ended(RunRight right) {
        var half = halves.remove(right);
        if (half != null) {
            half.leave();
        }
    }

    void close() {
        halves.values().forEach(PairHalf::leave);
        halves.clear();
    }

    /** Ends the pair: the replica is alone from here on. */
    void over(PairHalf half) throws IOException {
        half.over();
        halves.remove(half.replica().right(), half);
    }
}
