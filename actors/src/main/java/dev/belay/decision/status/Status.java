package dev.belay.decision.status;

import dev.belay.decision.Component.Health;
import dev.belay.model.VmName;
import java.util.Collection;
import java.util.List;
import java.util.Map;

/**
 * The answer to: is everything all right?
 *
 * @param health HEALTHY: all runs, all is protected, and nobody has to do anything. DEGRADED: all
 *     runs. FAILED: some VM is down. UNKNOWN: the node that answers may be cut off
 * @param sentence the same for people
 * @param scope what was looked at: so many VMs on so many servers
 * @param act whether somebody has to do something
 */
public record Status(
        Health health, String sentence, String scope, boolean act, List<Concern> concerns) {
    public Status {
        concerns = List.copyOf(concerns);
    }

    public static Status of(ObservedCluster seen) {
        return of(seen, seen.conditions());
    }

    /** The same for those who know already how each VM is. */
    public static Status of(ObservedCluster seen, Map<VmName, Condition> conditions) {
        var concerns = Concerns.of(seen, conditions);
        var down =
                conditions.entrySet().stream()
                        .filter(vm -> vm.getValue().isDown())
                        .map(Map.Entry::getKey)
                        .toList();
        long wanted = conditions.values().stream().filter(Condition::isWanted).count();
        var stopping =
                conditions.keySet().stream()
                        .filter(vm -> conditions.get(vm) == Condition.STOPPING)
                        .toList();
        long bare =
                conditions.values().stream()
                        .filter(vm -> vm.isUp() && vm != Condition.PROTECTED)
                        .count();
        long needing = concerns.stream().filter(Concern::needsSomebody).count();
        var drill =
                seen.notices().stream()
                        .filter(notice -> notice.kind() == Concern.Kind.DRILL)
                        .findFirst();
        return new Status(
                health(seen, down, bare + stopping.size() + drill.stream().count(), needing),
                !seen.isCurrent()
                        ? "This node may be isolated and is showing the last known state"
                        : down.isEmpty()
                                ? drill.map(Concern::title)
                                        .orElseGet(() -> running(wanted, bare, needing, stopping))
                                : down(down, conditions.values()),
                scope(seen, wanted + stopping.size()),
                needing > 0,
                concerns);
    }

    private static Health health(ObservedCluster seen, List<VmName> down, long bare, long needing) {
        if (!seen.isCurrent()) {
            return Health.UNKNOWN;
        }
        if (!down.isEmpty()) {
            return Health.FAILED;
        }
        return bare > 0 || needing > 0 ? Health.DEGRADED : Health.HEALTHY;
    }

    private static String down(List<VmName> down, Collection<Condition> conditions) {
        var kinds = conditions.stream().filter(Condition::isDown).distinct().toList();
        return "%s %s %s"
                .formatted(
                        Phrase.list(down),
                        Phrase.are(down),
                        VmConcerns.inWords(kinds.size() == 1 ? kinds.getFirst() : Condition.DOWN));
    }

    private static String running(long wanted, long bare, long needing, List<VmName> stopping) {
        if (!stopping.isEmpty() && bare == 0) {
            return "%s %s shutting down".formatted(Phrase.list(stopping), Phrase.are(stopping));
        }
        if (wanted == 0) {
            return "No VMs are set to run";
        }
        if (bare > 0) {
            return bare == wanted
                    ? "All VMs are running, but none is protected"
                    : "All VMs are running, but %s %s not protected"
                            .formatted(Phrase.count(bare, "VM"), bare == 1 ? "is" : "are");
        }
        return needing == 0
                ? "All VMs are running and protected"
                : "All VMs are running and protected, but %s attention"
                        .formatted(needing == 1 ? "1 problem needs" : needing + " problems need");
    }

    private static String scope(ObservedCluster seen, long wanted) {
        long servers = seen.nodes().stream().filter(ObservedNode::isServer).count();
        long off = seen.vms().size() - wanted;
        return "%s, %s%s"
                .formatted(
                        Phrase.count(wanted, "VM"),
                        Phrase.count(servers, "server"),
                        off == 0 ? "" : ", plus " + Phrase.count(off, "stopped VM"));
    }
}
