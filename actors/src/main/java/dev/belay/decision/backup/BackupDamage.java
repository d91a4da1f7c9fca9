package dev.belay.decision.backup;

import dev.belay.model.ListedBackup;
import dev.belay.model.ServerName;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * The damaged backups and snapshots of one VM, as one server lists them.
 *
 * @param snapshotCount how many of them are snapshots
 * @param directory the oldest one, because the later ones of its chain only inherit its damage
 * @param problem what is wrong with that one
 */
public record BackupDamage(
        ServerName server, int count, int snapshotCount, String directory, String problem) {
    /**
     * Returns the damage that is known after some servers have listed a VM's backups. What a silent
     * server has reported earlier still holds, unless it has left the cluster.
     */
    public static List<BackupDamage> update(
            List<BackupDamage> known,
            Map<ServerName, List<ListedBackup>> listings,
            Set<ServerName> members) {
        return Stream.concat(
                        known.stream()
                                .filter(damage ->
                                        members.contains(damage.server())
                                                && !listings.containsKey(damage.server())),
                        listings.entrySet().stream()
                                .flatMap(listing ->
                                        of(listing.getKey(), listing.getValue()).stream()))
                .sorted(Comparator.comparing(damage -> damage.server().value()))
                .toList();
    }

    private static Optional<BackupDamage> of(ServerName server, List<ListedBackup> backups) {
        var damaged = backups.stream().filter(backup -> backup.problem().isPresent()).toList();
        return damaged.stream()
                .min(Comparator.comparing(ListedBackup::directory))
                .map(oldest ->
                        new BackupDamage(
                                server,
                                damaged.size(),
                                (int)
                                        damaged.stream()
                                                .filter(backup -> backup.snapshot().isPresent())
                                                .count(),
                                oldest.directory(),
                                oldest.problem().orElseThrow()));
    }
}
