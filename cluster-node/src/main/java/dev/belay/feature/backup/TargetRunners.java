package dev.belay.feature.backup;

import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.feature.NodeContext;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Gives each backup target a runner of its own, so that one that hangs delays only its own jobs.
 */
final class TargetRunners {

    private final NodeContext node;
    private final Function<String, JobRunner> runnerFactory;
    private final Map<String, JobRunner> runners = new HashMap<>();
    private final Lanes lanes = new Lanes();

    TargetRunners(NodeContext node, Function<String, JobRunner> runnerFactory) {
        this.node = node;
        this.runnerFactory = runnerFactory;
    }

    void poll() {
        var targets =
                node.reader().state(Singletons.BACKUP_JOBS).jobs().stream()
                        .map(ScheduledJob::target)
                        .collect(Collectors.toSet());
        runners.keySet().retainAll(targets);
        for (var target : node.journal().isLeader() ? targets : Set.<String>of()) {
            lanes.startIfFree(target, runners.computeIfAbsent(target, runnerFactory)::poll);
        }
    }

    void close() {
        lanes.close();
    }
}
