package dev.belay.feature;

import dev.belay.cluster.NodeReport;
import dev.belay.decision.status.Concern;
import dev.belay.model.ServerName;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import java.util.function.Supplier;

/** What features add to the cluster status. They register while the node starts. */
public final class Notices {
    private final List<Supplier<List<Concern>>> sources = new CopyOnWriteArrayList<>();
    private volatile Function<ServerName, Optional<NodeReport>> reports = _ -> Optional.empty();

    public void add(Supplier<List<Concern>> source) {
        sources.add(source);
    }

    public void reportsAre(Function<ServerName, Optional<NodeReport>> known) {
        reports = known;
    }

    public List<Concern> all() {
        return sources.stream().flatMap(source -> source.get().stream()).toList();
    }

    public Optional<NodeReport> report(ServerName node) {
        return reports.apply(node);
    }
}
