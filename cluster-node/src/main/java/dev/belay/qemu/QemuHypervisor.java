package dev.belay.qemu;

import dev.belay.cluster.liveness.LinkMeter;
import dev.belay.cluster.version.PeerQemuBuilds;
import dev.belay.model.ReplicaId;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Replica;
import dev.belay.qemu.replication.PairQmp;
import dev.belay.qemu.replication.Takeover;
import dev.belay.qemu.runtime.ReplicaLogRotator;
import dev.belay.qemu.site.Standbys;
import dev.belay.replica.Hypervisor;
import dev.belay.replica.PairOperations;
import dev.belay.replica.PairRole;
import dev.belay.replica.ReplicaEvent;
import dev.belay.replica.Replicas;
import org.jspecify.annotations.Nullable;

/**
 * Assembles the QEMU implementation of {@link Hypervisor}: the components that start and stop
 * replicas (VM processes), pair them with replicas on other servers, and inspect this server.
 *
 * <p>Operations run on virtual threads, serially for each VM and in parallel across VMs. The run
 * directory and the kernel hold the authoritative state; the fields of these components only cache
 * it.
 */
public final class QemuHypervisor implements AutoCloseable {
    private final HypervisorContext context;
    private final PairRegistry pairRegistry;
    private final ReplicaTerminator terminator;
    private final QemuReplicas replicaOperations;
    private final QemuPairOperations pairOperations;
    private final QemuServerInspector inspector;
    private final ReplicaLogRotator logRotator;

    /** Creates a hypervisor for a standalone server. */
    public QemuHypervisor(QemuSettings settings) {
        this(settings, PeerQemuBuilds.NONE);
    }

    /** Creates a hypervisor that does not measure its links to other servers. */
    public QemuHypervisor(QemuSettings settings, PeerQemuBuilds peerBuilds) {
        this(settings, peerBuilds, LinkMeter.NONE);
    }

    /** Creates a hypervisor for a cluster member. */
    public QemuHypervisor(QemuSettings settings, PeerQemuBuilds peerBuilds, LinkMeter linkMeter) {
        this.context = HypervisorContext.of(settings, peerBuilds);
        var prober = new QemuProber(context.installations());
        this.pairRegistry =
                new PairRegistry(
                        settings,
                        context.packetFilter(),
                        context.diskCopies(),
                        this::onReplicaEvent,
                        context.workQueue());
        var syncManager =
                new PairSyncManager(
                        settings,
                        context.packetFilter(),
                        pairRegistry,
                        linkMeter,
                        context.leases()::requireValidDeadline);
        this.terminator = new ReplicaTerminator(context, pairRegistry);
        var launcher = new ReplicaLauncher(context, terminator, this::onReplicaEvent);
        this.replicaOperations =
                new QemuReplicas(
                        context,
                        launcher,
                        terminator,
                        pairRegistry,
                        syncManager,
                        this::onReplicaEvent);
        this.pairOperations =
                new QemuPairOperations(context, prober, launcher, pairRegistry, syncManager);
        this.inspector =
                new QemuServerInspector(context, prober, pairRegistry, syncManager, launcher);
        this.logRotator = new ReplicaLogRotator(settings.runDir());
    }

    public Hypervisor interfaces() {
        return new Hypervisor(replicaOperations, pairOperations, inspector);
    }

    /** Returns the queue that limits concurrent large transfers, such as backups and disk syncs. */
    public BulkQueue bulkQueue() {
        return context.bulkQueue();
    }

    public Standbys standbys() {
        return context.standbys();
    }

    Replicas replicas() {
        return replicaOperations;
    }

    PairOperations pairs() {
        return pairOperations;
    }

    QemuServerInspector inspector() {
        return inspector;
    }

    private void onReplicaEvent(ReplicaEvent event) {
        if (event instanceof ReplicaEvent.Exited) {
            pairRegistry.onReplicaExited(event.replicaId());
            terminator.removeTapsLater(event.replicaId().vm());
        }
        replicaOperations.publish(event);
    }

    /**
     * Detaches from all replicas. They keep running, and a later node process can reattach to them.
     */
    @Override
    public void close() {
        logRotator.close();
        pairRegistry.close();
        context.replicas().all().forEach(replica -> replica.connections().detach());
        context.replicas().clear();
    }

    /**
     * Makes every guest announce its MAC addresses to the network switches, and returns
     * immediately. The packet filter drops the announcements of guests whose output is blocked.
     */
    public void announceGuests() {
        for (var replica : context.replicas().all()) {
            var replicaId = replica.replicaId();
            if (replica.isRunning()
                    && !(replica.status().pairRole() instanceof PairRole.Secondary)) {
                VmWorkQueue.runInBackground(
                        "announce " + replicaId,
                        () -> {
                            Takeover.announceGuest(
                                    new PairQmp(replicaId, replica::qmp),
                                    replica.spec().nics().size());
                            return VmWorkQueue.voidResult();
                        });
            }
        }
    }

    /** Used by {@link LockstepTrial} and by tests. */
    long checkpointCount(ReplicaId primary) {
        return pairRegistry
                .find(primary)
                .map(member -> member.checkpoints().checkpointCount())
                .orElse(0L);
    }

    /** Visible for testing. */
    @Nullable QmpClient qmp(ReplicaId replicaId) {
        return context.replicas().find(replicaId).map(Replica::qmp).orElse(null);
    }

    /** Visible for testing. */
    public @Nullable QmpClient storageQmp(ReplicaId replicaId) {
        return context.replicas().find(replicaId).map(Replica::storageQmp).orElse(null);
    }
}
