package dev.belay.qemu;

import dev.belay.cluster.ClusterVersion;
import dev.belay.cluster.PeerQemuBuilds;
import dev.belay.model.RunRight;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.pair.PairQmp;
import dev.belay.qemu.pair.Takeover;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replica.ReplicaLogRotator;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairRole;
import dev.belay.replica.PairOperations;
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
    private final HypervisorContext context;
    private final PairRegistry pairRegistry;
    private final ReplicaTerminator terminator;
    private final QemuReplicas replicas;
    private final QemuPairOperations pairOperations;
    private final QemuServerInspector inspector;
    private final ReplicaLogRotator logRotator;

    /** The server is alone. */
    public QemuHypervisor(QemuSettings settings) {
        this(settings, PeerQemuBuilds.NONE, () -> ClusterVersion.NEWEST);
    }

    /**
     * @param clusterVersion the version below which this node can no longer be rolled back
     */
    public QemuHypervisor(QemuSettings settings, PeerQemuBuilds peerBuilds, IntSupplier clusterVersion) {
        this.context = HypervisorContext.of(settings, peerBuilds, clusterVersion);
        var prober = new QemuProber(context.installations(), clusterVersion);
        this.pairRegistry = new PairRegistry(settings, context.packetFilter(), context.diskCopies(), this::onReplicaEvent);
        var syncManager = new PairSyncManager(settings, context.packetFilter(), pairRegistry, context.leases()::requireValid);
        this.terminator = new ReplicaTerminator(context, pairRegistry);
        var launcher = new ReplicaLauncher(context, terminator, this::onReplicaEvent);
        this.replicas = new QemuReplicas(context, launcher, terminator, pairRegistry, syncManager, this::onReplicaEvent);
        this.pairOperations = new QemuPairOperations(context, prober, launcher, pairRegistry, syncManager);
        this.inspector = new QemuServerInspector(context, prober, pairRegistry, syncManager, launcher);
        this.logRotator = new ReplicaLogRotator(settings.runDir());
    }

    public Hypervisor asHypervisor() {
        return new Hypervisor(replicas, pairOperations, inspector);
    }

    public BulkQueue bulkQueue() {
        return context.bulkQueue();
    }

    Replicas replicas() {
        return replicas;
    }

    PairOperations pairs() {
        return pairOperations;
    }

    QemuServerInspector inspector() {
        return inspector;
    }

    private void onReplicaEvent(ReplicaEvent event) {
        if (event instanceof ReplicaEvent.Exited) {
            pairRegistry.onReplicaEnded(event.runRight());
            terminator.removeTapsLater(event.runRight().vm());
        }
        replicas.publish(event);
    }

    /** Lets go of all replicas as they are; they live on and may be adopted. */
    @Override
    public void close() {
        logRotator.close();
        pairRegistry.close();
        context.replicas().all().forEach(replica -> replica.connections().detach());
        context.replicas().clear();
    }

    /**
     * Has every guest tell the switches where it is. Returns at once; whoever may not be heard is
     * not, as its gate is closed.
     */
    public void announceGuests() {
        for (var replica : context.replicas().all()) {
            var runRight = replica.runRight();
            if (replica.isRunning()
                    && !(replica.status().pairRole() instanceof PairRole.Secondary)) {
                VmWorkQueue.runInBackground(
                        "announce " + runRight,
                        () -> {
                            Takeover.announce(
                                    new PairQmp(runRight, replica::qmp),
                                    replica.manifest().spec().nics().size());
                            return VmWorkQueue.voidResult();
                        });
            }
        }
    }

    /** How many checkpoints the replica has passed in lockstep, as a primary; for tests. */
    long checkpointCount(RunRight primary) {
        return pairRegistry.find(primary).map(member -> member.checkpoints().count()).orElse(0L);
    }

    /** For tests, which play the guest's administrator. */
    @Nullable QmpClient qmp(RunRight runRight) {
        return context.replicas().find(runRight).map(Replica::qmp).orElse(null);
    }

    /** For tests, which play the administrator of its disks. */
    @Nullable QmpClient storageQmp(RunRight runRight) {
        return context.replicas().find(runRight).map(Replica::storageQmp).orElse(null);
    }
}
