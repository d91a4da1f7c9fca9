package dev.belay.decision;

import dev.belay.model.WireName;
import dev.belay.model.RunRight;
import java.time.Instant;
import java.util.Locale;

/**
 * A long job that reads the disks of a running VM.
 *
 * @param replica the instance or mirror that it runs on
 * @param since tells it apart from an earlier job, whose end may be reported late
 */
public record DiskJob(Kind kind, @WireName("copy") RunRight replica, Instant since) {
    /** What the job does. */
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
