package dev.belay.feature.backup;

import dev.belay.cluster.Singletons;
import dev.belay.decision.backup.ScheduledJob;
import dev.belay.feature.NodeContext;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives each backup target a runner of its own, so that one that hangs delays only its own jobs.
 */
final class TargetRunners {
    private static final Logger LOG = LoggerFactory.getLogger(TargetRunners.class);

    private final NodeContext node;
    private final Function<String, JobRunner> runnerFactory;
    private final Map<String, JobRunner> runners = new HashMap<>();
    private final Set<String> busyTargets = ConcurrentHashMap.newKeySet();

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
            var runner = runners.computeIfAbsent(target, runnerFactory);
            if (busyTargets.add(target)) {
                Thread.ofVirtual().name("backup-target-" + target).start(() -> run(runner, target));
            }
        }
    }

    private void run(JobRunner runner, String target) {
        try {
            runner.poll();
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (RuntimeException e) {
            LOG.info(
                    "cannot run the jobs of the backup target {}; will retry: {}",
                    target,
                    e.toString());
        } finally {
            busyTargets.remove(target);
        }
    }
}
