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
        return owner.deletedAt().isEmpty()
                && !owner.diskNamesByBackup().isEmpty()
                && replies.values().stream().allMatch(reply -> reply.backups().isEmpty());
    }
}
