package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.VmSpec;
import java.util.Optional;

/**
 * Interprets what servers report about the VMs that they may have to start. For an adopted VM,
 * silence is not enough: a server reports an empty text or a notice once libvirt has started the VM
 * there.
 */
public final class StartReadiness {
    /** Begins a report that does not prevent a start. */
    public static final String NOTICE_PREFIX = "Notice: ";

    public static final String TRIAL_START_PENDING = "libvirt has not completed a trial start yet";

    private StartReadiness() {}

    /** Returns why the server cannot be relied on to start the VM. */
    public static Optional<String> obstacle(VmSpec spec, ClusterView.ServerView server) {
        return Optional.ofNullable(server.missingPrerequisites().get(spec.name()))
                .or(() -> spec.adopted().map(_ -> TRIAL_START_PENDING))
                .filter(report -> !report.isEmpty() && !report.startsWith(NOTICE_PREFIX));
    }

    /** Returns what was changed in libvirt without Belay, in full sentences. */
    public static Optional<String> notice(VmSpec spec, ClusterView view) {
        return spec.adopted().stream()
                .flatMap(_ -> view.servers().stream())
                .map(server -> server.missingPrerequisites().getOrDefault(spec.name(), ""))
                .filter(report -> report.startsWith(NOTICE_PREFIX))
                .map(report -> report.substring(NOTICE_PREFIX.length()))
                .findFirst();
    }
}
