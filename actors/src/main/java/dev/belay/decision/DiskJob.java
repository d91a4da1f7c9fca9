package dev.belay.decision;

import dev.belay.model.ReplicaId;
import dev.belay.model.WireName;
import java.time.Instant;
import java.util.Locale;

/**
 * A long-running job that reads the disks of a running VM.
 *
 * @param replica identifies the server and VM process whose disk copy the job reads
 * @param since the start time, which distinguishes this job from earlier jobs whose reports arrive
 *     late
 */
public record DiskJob(Kind kind, @WireName("copy") ReplicaId replica, Instant since) {
    public enum Kind {
        BACKUP,
        SNAPSHOT,
        VERIFICATION
    }

    /** Returns a phrase such as "the backup of 'web'". */
    public String title() {
        return "the %s of '%s'".formatted(kind.name().toLowerCase(Locale.ROOT), replica.vm());
    }
}
