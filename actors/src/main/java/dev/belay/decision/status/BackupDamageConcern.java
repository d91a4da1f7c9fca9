package dev.belay.decision.status;

import dev.belay.decision.backup.BackupDamage;
import dev.belay.model.VmName;
import java.util.Comparator;
import java.util.List;

/**
 * Reports a VM's damaged backups until they are removed or pass a verification. A newer intact
 * backup does not end the concern, because the storage that damaged one may damage the next.
 */
public final class BackupDamageConcern {
    public static final String ID_PREFIX = "backup-damage/";

    private BackupDamageConcern() {}

    /**
     * Describes the damage.
     *
     * @param vmId tells the VM from deleted ones with the same name
     * @param damage must not be empty
     */
    public static Concern of(VmName vm, String vmId, boolean isDeleted, List<BackupDamage> damage) {
        var worst = damage.stream().max(Comparator.comparingInt(BackupDamage::count)).orElseThrow();
        var listCommand = "belay vm backups " + vm + (isDeleted ? " --deleted" : "");
        return Concern.notice(
                ID_PREFIX + vm + "/" + vmId,
                Concern.Kind.BACKUP,
                worst.count() == 1
                        ? "A backup of %s is damaged".formatted(vm)
                        : "%d backups of %s are damaged".formatted(worst.count(), vm),
                "%s on %s cannot be restored: %s. Retention neither counts nor removes damaged backups."
                        .formatted(worst.directory(), worst.server(), worst.problem()),
                "Check the backup storage, and that an intact backup is left: %1$s. If none is, mount the storage or back up the VM. If you have repaired the files, run belay vm backup verify on their directory. Otherwise remove them: %1$s --remove-damaged"
                        .formatted(listCommand));
    }
}
