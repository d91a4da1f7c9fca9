package dev.belay.decision.vm.placement;

import dev.belay.decision.StartReport;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * Interprets the servers' reports on whether they could start a VM.
 *
 * <p>A server reports on an ordinary VM only if there is a problem. A VM that was adopted from
 * libvirt must first pass a trial start on the server, so for it, no report means that the trial is
 * pending.
 */
public final class StartReadiness {
    private StartReadiness() {}

    /** Returns why the server cannot be relied on to start the VM. */
    public static Optional<String> obstacle(VmSpec spec, ClusterView.ServerView server) {
        return Optional.ofNullable(server.startReports().get(spec.name()))
                .or(() -> spec.adopted().map(_ -> StartReport.TRIAL_START_PENDING))
                .filter(StartReport::blocked)
                .map(StartReport::detail);
    }

    /** Returns a description of changes that were made directly in libvirt, bypassing Belay. */
    public static Optional<String> externalEditNotice(VmSpec spec, ClusterView view) {
        return spec.adopted().stream()
                .flatMap(_ -> view.servers().stream())
                .map(server -> server.startReports().getOrDefault(spec.name(), StartReport.PASSED))
                .filter(report -> !report.blocked() && !report.detail().isEmpty())
                .map(StartReport::detail)
                .findFirst();
    }
}
