package dev.belay.feature.upgrade;

import dev.belay.entity.Reply;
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
     */
    CompletionStage<Reply<UpgradeStatus>> finishUpgrade();
}
