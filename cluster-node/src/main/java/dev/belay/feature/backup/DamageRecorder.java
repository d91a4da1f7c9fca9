package dev.belay.feature.backup;

import static java.util.stream.Collectors.toMap;
import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.BackupOwner;
import dev.belay.cluster.Singletons;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.BackupPlanInput;
import dev.belay.model.ServerName;
import dev.belay.server.ServerQueryHandler;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * Copies the damage that the servers list into the cluster log, from which every node derives the
 * alert. The backup storage stays the source of truth, so a later listing corrects a record that
 * was lost or came late.
 */
record DamageRecorder(ClusterReader reader, EntityRequests entities) {
    boolean canRecord() {
        return reader.supports(ClusterFeature.BACKUP_INTEGRITY) && reader.isCaughtUp();
    }

    /** Does not wait for the commit. */
    void record(BackupOwner owner, Map<ServerName, ServerQueryHandler.BackupsListed> replies) {
        var damage =
                BackupDamage.update(
                        owner.damage(),
                        replies.entrySet().stream()
                                .collect(
                                        toMap(
                                                Map.Entry::getKey,
                                                reply -> reply.getValue().backups())),
                        reader.nodes().stream().map(NodeInfo::name).collect(toSet()));
        if (!damage.equals(owner.damage()) && canRecord() && !mayBeUnmounted(owner, replies)) {
            var _ =
                    entities.request(
                            Singletons.BACKUP_PLANS,
                            new BackupPlanInput.RecordDamage(owner.vm(), owner.id(), damage),
                            Optional.empty());
        }
    }

    /** A share that is not mounted looks empty. The VM's next backup ends the doubt. */
    private static boolean mayBeUnmounted(
            BackupOwner owner, Map<ServerName, ServerQueryHandler.BackupsListed> replies) {
        var listed = replies.values().stream().flatMap(reply -> reply.backups().stream()).toList();
        return owner.deletedAt().isEmpty()
                && listed.stream().allMatch(backup -> backup.snapshot().isPresent())
                && owner.damage().stream()
                        .map(damage -> Path.of(damage.directory()))
                        .filter(damaged ->
                                owner.diskNamesByBackup()
                                        .containsKey(String.valueOf(damaged.getFileName())))
                        .anyMatch(damaged ->
                                listed.stream()
                                        .noneMatch(snapshot ->
                                                Path.of(snapshot.directory())
                                                        .startsWith(damaged.resolveSibling(""))));
    }
}
