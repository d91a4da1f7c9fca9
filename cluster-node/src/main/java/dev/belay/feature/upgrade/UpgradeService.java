package dev.belay.feature.upgrade;

import dev.belay.entity.Reply;
import java.util.concurrent.CompletionStage;

/** The versions of the cluster and its nodes. */
public interface UpgradeService {
    UpgradeStatus versions();

    /** Raises the cluster version now, if all nodes are up and support it. No node can go back. */
    CompletionStage<Reply<UpgradeStatus>> finishUpgrade();
}
