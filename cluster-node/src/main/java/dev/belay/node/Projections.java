package dev.belay.node;

import dev.belay.cluster.ClusterProjection;
import dev.belay.cluster.Projection;
import dev.belay.feature.activity.ActivityDepth;
import dev.belay.feature.activity.ActivityProjection;
import java.util.Map;
import java.util.function.Supplier;

/** The read models that a checkpoint stores. Every reader of the whole cluster log must be one. */
public final class Projections {
    public static final Map<String, Supplier<Projection>> ALL =
            Map.of(
                    ClusterProjection.NAME,
                    ClusterProjection::new,
                    ActivityDepth.RECENT.checkpointName(),
                    () -> new ActivityProjection(ActivityDepth.RECENT),
                    ActivityDepth.FULL.checkpointName(),
                    () -> new ActivityProjection(ActivityDepth.FULL));

    private Projections() {}
}
