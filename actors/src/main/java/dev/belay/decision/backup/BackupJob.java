package dev.belay.decision.backup;

import dev.belay.decision.DiskHistory;
import dev.belay.model.BackupContext;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * The input that a server needs to create a backup and then remove expired backups.
 *
 * @param context the cluster's records of earlier backups. It is always present, and optional only
 *     because that is its wire format.
 */
public record BackupJob(
        @WireName("order") BackupParameters parameters,
        Disks disks,
        @WireName("history") Optional<BackupContext> context) {
    /** The disks to back up, and the server that holds them. */
    public sealed interface Disks {
        VmName vm();

        ServerName server();
    }

    /** Disks that are open in a VM's running process (its replica). */
    public record DisksInUse(ReplicaId replica) implements Disks {
        @Override
        public VmName vm() {
            return replica.vm();
        }

        @Override
        public ServerName server() {
            return replica.server();
        }
    }

    /** Disks of a stopped VM. */
    public record OfflineDisks(
            ServerName server, VmSpec spec, @WireName("past") DiskHistory diskHistory)
            implements Disks {
        @Override
        public VmName vm() {
            return spec.name();
        }
    }
}
