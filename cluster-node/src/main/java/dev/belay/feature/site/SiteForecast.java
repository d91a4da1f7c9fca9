package dev.belay.feature.site;

import dev.belay.decision.status.Phrases;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;

/**
 * What the loss of another site would mean now.
 *
 * @param warnings why VMs that can be taken over would have to wait
 */
public record SiteForecast(String sentence, List<Outcome> vms, List<String> warnings) {
    /** A VM is unrecoverable if the lost site runs it, and its standby cannot be taken over. */
    public record Outcome(VmName vm, boolean recoverable, String explanation) {}

    static Outcome ofOwned(ReplicationView vm) {
        return new Outcome(vm.name(), true, "stays here, and loses its standby");
    }

    static Outcome ofStandby(ReplicationView vm, Optional<String> obstacle) {
        return new Outcome(
                vm.name(),
                obstacle.isEmpty(),
                obstacle.map("cannot be taken over. %s"::formatted)
                        .orElse(
                                "can be taken over on %s, without its writes of the last %d s"
                                        .formatted(
                                                vm.server().map(ServerName::value).orElse(""),
                                                vm.ageSeconds().orElse(0L))));
    }

    static SiteForecast of(String site, List<Outcome> vms, List<String> warnings) {
        var lost = vms.stream().filter(vm -> !vm.recoverable()).map(Outcome::vm).toList();
        return new SiteForecast(
                vms.isEmpty()
                        ? "No VM is shared with site " + site
                        : lost.isEmpty()
                                ? "If site %s failed now, every replicated VM could run here"
                                        .formatted(site)
                                : "If site %s failed now, %s could not run here"
                                        .formatted(site, Phrases.joinNames(lost)),
                vms,
                warnings);
    }
}
