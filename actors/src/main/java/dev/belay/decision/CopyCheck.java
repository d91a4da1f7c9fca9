package dev.belay.decision;

import dev.belay.model.Since;

/**
 * What a server found when it checked its copy of a VM's disks (safety rule 46).
 *
 * @param counter the copy's stamp durably has at least this counter; 0 if unknown
 * @param reason a clause about the copy, such as "disk 'data' is missing"; empty if it is sound
 * @param isDetached whether the file system was mounted again while the copy was open. The data is
 *     unaffected, but only a new replica can reach it
 */
public record CopyCheck(
        long counter, CopyVerdict verdict, String reason, @Since(5) boolean isDetached) {
    public CopyCheck(long counter, CopyVerdict verdict, String reason) {
        this(counter, verdict, reason, false);
    }

    public static CopyCheck sound(long counter) {
        return new CopyCheck(counter, CopyVerdict.SOUND, "");
    }

    public CopyCheck detached() {
        return new CopyCheck(counter, verdict, reason, true);
    }

    public boolean hasSameFinding(CopyCheck other) {
        return verdict == other.verdict && reason.equals(other.reason);
    }
}
