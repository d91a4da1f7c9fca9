package dev.belay.decision.site;

import dev.belay.decision.Replication;
import dev.belay.decision.status.Concern;
import dev.belay.decision.status.Phrases;
import dev.belay.decision.vm.state.VmState;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;

/** Reports standbys that are too old or cannot start, and VMs that neither site owns. */
public final class SiteConcerns {
    private SiteConcerns() {}

    /** Each site has one concern for all standbys, because they mostly lag for the same reason. */
    public static List<Concern> of(
            Sites sites,
            List<VmState.Present> vms,
            Predicate<Replication> lacksOwner,
            Function<Replication, StandbyStatus> statusOf) {
        var concerns = new ArrayList<Concern>();
        for (var site : sites.all()) {
            var shared =
                    vms.stream()
                            .filter(vm ->
                                    vm.vm()
                                            .replication()
                                            .filter(own -> own.site().equals(site.name()))
                                            .isPresent())
                            .toList();
            var lagging =
                    shared.stream().filter(vm -> replicationOf(vm).lag().isPresent()).toList();
            shared.stream()
                    .filter(vm -> lacksOwner.test(replicationOf(vm)))
                    .map(vm -> ofOwnerless(site.name(), vm.name()))
                    .forEach(concerns::add);
            var blocked =
                    shared.stream()
                            .filter(vm ->
                                    replicationOf(vm).intervalSeconds() > 0
                                            && !statusOf.apply(replicationOf(vm))
                                                    .obstacle()
                                                    .isEmpty())
                            .toList();
            if (!blocked.isEmpty()) {
                concerns.add(
                        ofBlocked(
                                site.name(),
                                blocked,
                                statusOf.apply(replicationOf(blocked.getFirst())).obstacle()));
            }
            if (!lagging.isEmpty()) {
                concerns.add(ofLagging(site.name(), lagging));
            }
        }
        return concerns;
    }

    private static Replication replicationOf(VmState.Present vm) {
        return vm.vm().replication().orElseThrow();
    }

    private static Concern ofBlocked(String site, List<VmState.Present> vms, String obstacle) {
        return new Concern(
                "site/%s:start".formatted(site),
                Concern.Kind.SITE,
                Concern.Urgency.SOON,
                Optional.empty(),
                "A takeover of %s would fail"
                        .formatted(
                                Phrases.joinNames(
                                        vms.stream().map(VmState.Present::name).toList())),
                obstacle + ".",
                "Fix that at the standby's site. See: belay site list",
                List.of(),
                List.of());
    }

    private static Concern ofOwnerless(String site, VmName vm) {
        return new Concern(
                "site/%s/%s".formatted(site, vm),
                Concern.Kind.SITE,
                Concern.Urgency.NOW,
                Optional.empty(),
                "No site is known to run " + vm,
                "Its handover between this site and %s has not finished.".formatted(site),
                "Check that the sites reach each other, and run this at one of them: belay site takeover "
                        + vm,
                List.of(),
                List.of());
    }

    private static Concern ofLagging(String site, List<VmState.Present> vms) {
        var lag = replicationOf(vms.getFirst()).lag().orElseThrow();
        return new Concern(
                "site/" + site,
                Concern.Kind.SITE,
                Concern.Urgency.SOON,
                Optional.of(lag.since()),
                (vms.size() == 1
                                ? "The standby of %s is too old"
                                : "The standbys of %s are too old")
                        .formatted(
                                Phrases.joinNames(
                                        vms.stream().map(VmState.Present::name).toList())),
                "Replication with site %s has fallen behind. %s."
                        .formatted(site, lag.reason().replaceFirst("\\.$", "")),
                "Fix the cause. Belay retries automatically. For each standby's age and latest problem: belay site list",
                List.of(),
                List.of());
    }
}
