package dev.belay.decision.backup;

import dev.belay.model.WireName;
import dev.belay.decision.DiskHistory;
import dev.belay.model.BackupContext;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.Optional;

/**
 * Everything that a server needs to make a backup and apply retention.
 *
 * @param history empty during an update from 0.2.0, whose nodes cannot send it; nothing is removed
 *     then
 */
public record BackupJob(@WireName("order") BackupParameters parameters, Disks disks, Optional<BackupContext> history) {
    /** The copy of the VM's disks to read. */
    public sealed interface Disks {
        VmName vm();

        ServerName server();
    }

    /** Disks that a running replica has open. */
    public record InUse(RunRight replica) implements Disks {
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
    public record Offline(ServerName server, VmSpec spec, @WireName("past") DiskHistory diskHistory) implements Disks {
        @Override
        public VmName vm() {
            return spec.name();
        }
    }
}
