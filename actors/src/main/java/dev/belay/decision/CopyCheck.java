package dev.belay.decision;

/**
 * What a server found when it checked its copy of a VM's disks (safety rule 46).
 *
 * @param counter the copy's stamp durably has at least this counter; 0 if unknown
 * @param reason a clause about the copy, such as "disk 'data' is missing"; empty if it is sound
 */
public record CopyCheck(long counter, CopyVerdict verdict, String reason) {
    public static CopyCheck sound(long counter) {
        return new CopyCheck(counter, CopyVerdict.SOUND, "");
    }

    public boolean hasSameFinding(CopyCheck other) {
        return verdict == other.verdict && reason.equals(other.reason);
    }
}
