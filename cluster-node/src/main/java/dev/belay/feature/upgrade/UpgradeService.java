package dev.belay.feature.upgrade;

import dev.belay.entity.Reply;
import dev.belay.model.ServerName;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * Reports and upgrades the cluster version, which determines the features and data formats that
 * nodes may use.
 */
public interface UpgradeService {
    UpgradeStatus upgradeStatus();

    /**
     * Upgrades the cluster version immediately, if all nodes are up and support the new version.
     * Afterward, no node can go back to a release that lacks this version.
     *
     * @param confirmedOff the nodes that an admin knows to be off. A cluster below the lowest
     *     version need not wait for them, because it cannot remove them.
     */
    CompletionStage<Reply<UpgradeStatus>> finishUpgrade(Set<ServerName> confirmedOff);
}
