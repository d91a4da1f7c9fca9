package dev.belay.feature.status;

import dev.belay.decision.Failover;
import dev.belay.decision.status.Condition;
import dev.belay.decision.status.Status;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState.Copying;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.Level;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The whole cluster in one answer, and no more than a page shows at once.
 *
 * @param node the one that answers
 * @param lately the last failovers and planned moves of all VMs, the newest first
 */
public record OverviewView(
        ServerName node,
        Status status,
        List<NodeLine> nodes,
        List<VmLine> vms,
        List<Passage> lately) {
    private static final int MOST_PASSAGES = 8;

    /**
     * @param vms how many run there
     * @param ifItDies what would follow, in a few words; null for a witness, for one that is lost,
     *     and in a cluster of many servers: ask for each one then
     */
    public record NodeLine(
            ServerName name,
            String role,
            String state,
            String api,
            Optional<Integer> memoryMiB,
            Optional<Integer> freeMiB,
            int vms,
            Optional<String> ifItDies) {}

    /**
     * @param primary where it runs, or may run
     * @param percent how much of its copy the second server has; null: it is not getting one
     */
    public record VmLine(
            VmName name,
            Level level,
            Condition condition,
            Optional<ServerName> primary,
            Optional<ServerName> secondary,
            boolean lockstep,
            Optional<Integer> percent,
            List<String> tags) {
        static VmLine of(Present state, Condition condition) {
            var spec = state.vm().spec();
            return new VmLine(
                    spec.name(),
                    spec.level(),
                    condition,
                    // Of one that is lost for certain only the copy is left.
                    Rights.right(state)
                            .filter(_ -> !(state instanceof FailingOver))
                            .map(RunRight::server),
                    Rights.secondary(state).map(RunRight::server),
                    state instanceof dev.belay.decision.vm.state.VmState.Lockstep,
                    state instanceof Copying copying
                            ? Optional.of(copying.percent())
                            : Optional.empty(),
                    spec.tags());
        }
    }

    /**
     * One VM's way from one server to another, or back to the same.
     *
     * @param totalMs null while it goes on
     */
    public record Passage(
            VmName vm,
            Instant startedAt,
            ServerName from,
            Optional<ServerName> to,
            Optional<Long> totalMs,
            boolean planned,
            String cause) {
        private static Passage of(VmName vm, Failover failover) {
            return new Passage(
                    vm,
                    failover.firstSign(),
                    failover.from(),
                    failover.to(),
                    failover.length().map(Duration::toMillis),
                    failover.isPlanned(),
                    failover.cause());
        }
    }

    static List<Passage> lately(List<Present> vms) {
        return vms.stream()
                .flatMap(state ->
                        Stream.concat(state.vm().reports().stream(), state.vm().failover().stream())
                                .map(failover -> Passage.of(state.vm().spec().name(), failover)))
                .sorted(Comparator.comparing(Passage::startedAt).reversed())
                .limit(MOST_PASSAGES)
                .toList();
    }
}
