package dev.belay.qemu;

import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.OtherQemus;
import dev.belay.model.RunRight;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.pair.Takeover;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaLogs;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairRole;
import dev.belay.replica.PairWork;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.Replicas;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A server's QEMU, put together: what starts and ends replicas, what brings them together with
 * those of other servers, and what looks at the server. Work on one VM is done one piece at a time,
 * work on several side by side, all on virtual threads. What is true lies in the run folder and in
 * the kernel; the fields of these classes only save looking it up.
 */
public final class QemuHypervisor implements AutoCloseable {
    private final SharedParts shared;
    private final Pairs pairs;
    private final ReplicaEnds ends;
    private final QemuReplicas replicas;
    private final QemuPairWork pairWork;
    private final QemuServerLook look;
    private final ReplicaLogs logs;

    /** The server is alone. */
    public QemuHypervisor(QemuSettings settings) {
        this(settings, OtherQemus.NONE, () -> ClusterVersion.NEWEST);
    }

    /**
     * @param clusterVersion the version below which this node can no longer be rolled back
     */
    public QemuHypervisor(QemuSettings settings, OtherQemus others, IntSupplier clusterVersion) {
        this.shared = SharedParts.of(settings, others, clusterVersion);
        var installed = new InstalledQemu(shared.qemus(), clusterVersion);
        this.pairs = new Pairs(settings, shared.gate(), shared.legs(), this::happened);
        var raises = new PairRaises(settings, shared.gate(), pairs, shared.leases()::requireLive);
        this.ends = new ReplicaEnds(shared, pairs);
        var starts = new ReplicaStarts(shared, ends, this::happened);
        this.replicas = new QemuReplicas(shared, starts, ends, pairs, raises, this::happened);
        this.pairWork = new QemuPairWork(shared, installed, starts, pairs, raises);
        this.look = new QemuServerLook(shared, installed, pairs, raises, starts);
        this.logs = new ReplicaLogs(settings.runDir());
    }

    public Hypervisor ports() {
        return new Hypervisor(replicas, pairWork, look);
    }

    public BulkQueue bulk() {
        return shared.bulk();
    }

    Replicas replicas() {
        return replicas;
    }

    PairWork pairs() {
        return pairWork;
    }

    QemuServerLook look() {
        return look;
    }

    private void happened(ReplicaEvent event) {
        if (event instanceof ReplicaEvent.Ended) {
            pairs.ended(event.right());
            ends.removeTapsLater(event.right().vm());
        }
        replicas.tell(event);
    }

    /** Lets go of all replicas as they are; they live on and may be adopted. */
    @Override
    public void close() {
        logs.close();
        pairs.close();
        shared.replicas().all().forEach(replica -> replica.connections().release());
        shared.replicas().forgetAll();
    }

    /**
     * Has every guest tell the switches where it is. Returns at once; whoever may not be heard is
     * not, as its gate is closed.
     */
    public void announce() {
        for (var replica : shared.replicas().all()) {
            var right = replica.right();
            if (replica.isRunning()
                    && !(replica.status().pairRole() instanceof PairRole.Secondary)) {
                VmWork.inBackground(
                        "announce " + right,
                        () -> {
                            Takeover.announce(
                                    new PairQmp(right, replica::qmp),
                                    replica.manifest().spec().nics().size());
                            return VmWork.none();
                        });
            }
        }
    }

    /** How many checkpoints the replica has passed in lockstep, as a primary; for tests. */
    long checkpoints(RunRight primary) {
        return pairs.find(primary).map(half -> half.checkpoints().count()).orElse(0L);
    }

    /** For tests, which play the guest's administrator. */
    @Nullable QmpClient qmp(RunRight right) {
        return shared.replicas().find(right).map(Replica::qmp).orElse(null);
    }

    /** For tests, which play the administrator of its disks. */
    @Nullable QmpClient storageQmp(RunRight right) {
        return shared.replicas().find(right).map(Replica::storageQmp).orElse(null);
    }
}
