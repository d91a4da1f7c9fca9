package dev.belay.feature;

import dev.belay.cluster.liveness.NodeReport;
import dev.belay.decision.Replication;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Collects the concerns (problems) and node reports that features contribute to the cluster status.
 * Features register their sources while the node starts.
 */
public final class StatusSources {
    private final List<Supplier<List<Concern>>> concernSources = new CopyOnWriteArrayList<>();
    private final List<Supplier<List<Concern>>> ownConcernSources = new CopyOnWriteArrayList<>();
    private volatile Function<ServerName, Optional<NodeReport>> reportLookup =
            _ -> Optional.empty();

    private volatile Function<Replication, StandbyStatus> standbyLookup =
            own -> StandbyStatus.unknown(own.id(), "");

    public void addConcernSource(Supplier<List<Concern>> source) {
        concernSources.add(source);
    }

    /** Adds problems that only this node can detect. They reach the other nodes in its report. */
    public void addOwnConcernSource(Supplier<List<Concern>> source) {
        ownConcernSources.add(source);
    }

    public List<Concern> ownConcerns() {
        return ownConcernSources.stream().flatMap(source -> source.get().stream()).toList();
    }

    public void setReportLookup(Function<ServerName, Optional<NodeReport>> lookup) {
        reportLookup = lookup;
    }

    public List<Concern> concerns() {
        return concernSources.stream().flatMap(source -> source.get().stream()).toList();
    }

    public Optional<NodeReport> reportOf(ServerName node) {
        return reportLookup.apply(node);
    }

    public void setStandbyLookup(Function<Replication, StandbyStatus> lookup) {
        standbyLookup = lookup;
    }

    /** Returns what this node knows about a VM's standby, at either site. */
    public StandbyStatus standbyOf(Replication replication) {
        return standbyLookup.apply(replication);
    }
}
