package dev.belay.explore;

import dev.belay.model.Epoch;
import dev.belay.model.ReplicaId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Models which of a server's replicas are exempt from its lease (safety rule 34). This state
 * survives a restart of the node process.
 */
final class ExemptionModel {
    private final ServerModel server;
    private final Set<ReplicaId> exempt = new HashSet<>();
    private final Map<ReplicaId, Epoch> lastSyncedPeers = new HashMap<>();

    ExemptionModel(ServerModel server) {
        this.server = server;
    }

    ExemptionModel(ServerModel server, ExemptionModel other) {
        this(server);
        exempt.addAll(other.exempt);
        lastSyncedPeers.putAll(other.lastSyncedPeers);
    }

    boolean isExempt(QemuModel qemu) {
        return exempt.contains(qemu.replicaId());
    }

    void begin(World world, ReplicaId replicaId, Epoch lastEndedPeer) {
        var qemu = server.hypervisor.find(replicaId);
        boolean isOutdated =
                lastSyncedPeers.getOrDefault(replicaId, Epoch.NONE).isAfter(lastEndedPeer)
                        && server.config.isEnabled(Rule.REJECT_DELAYED_EXEMPTION);
        if (qemu != null && !isOutdated && acceptsCommands(qemu) && exempt.add(replicaId)) {
            world.trace(() -> server.name() + ": " + replicaId + " needs no lease");
        }
    }

    /** Ends the exemption before a sync is reported, and returns false if that is impossible. */
    boolean tryEnd(World world, QemuModel qemu, ReplicaId peer) {
        var replicaId = qemu.replicaId();
        lastSyncedPeers.put(replicaId, peer.epoch());
        if (!isExempt(qemu) || !server.config.isEnabled(Rule.REARM_BEFORE_SECOND_COPY)) {
            return true;
        }
        int deadline =
                server.config.isEnabled(Rule.REARM_FROM_LEASE)
                        ? server.leaseExpiryFor(world, replicaId)
                        : server.clock(world) + server.leaseTicks;
        if (deadline <= server.clock(world) || !acceptsCommands(qemu)) {
            return false;
        }
        exempt.remove(replicaId);
        server.hypervisor.update(qemu.extendedByLeaseGrant(deadline));
        world.trace(() -> server.name() + ": " + replicaId + " needs a lease again");
        return true;
    }

    private static boolean acceptsCommands(QemuModel qemu) {
        return qemu.watchdog() == QemuModel.WatchdogState.RUNNING && !qemu.paused();
    }

    /** Simulates a server that decides by itself to keep its guests running without quorum. */
    void exemptAtLeaseExpiryIfRuleDisabled(World world) {
        if (!server.config.isEnabled(Rule.EXEMPT_ONLY_ON_COMMAND) && !server.hasValidLease(world)) {
            server.hypervisor.qemus.forEach(qemu -> exempt.add(qemu.replicaId()));
        }
    }

    void onNodeProcessStart() {
        if (!server.config.isEnabled(Rule.PERSIST_LAST_SYNC)) {
            lastSyncedPeers.clear();
        }
    }

    boolean survivesCleanup(QemuModel qemu) {
        return isExempt(qemu) && !server.config.isEnabled(Rule.EXEMPTION_ENDS_WITH_INCARNATION);
    }

    Object stateKey() {
        var key = new HashSet<Object>();
        for (var qemu : server.hypervisor.qemus) {
            var id = qemu.replicaId();
            key.add(List.of(id, isExempt(qemu), lastSyncedPeers.getOrDefault(id, Epoch.NONE)));
        }
        return key;
    }
}
