package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * Interprets the servers' reports on whether they could start a VM. Normally, a server reports only
 * problems. For a VM that libvirt launches, the server must also report that a trial start has
 * succeeded. It does so with an empty text or with a text that begins with {@link #NOTICE_PREFIX}.
 */
public final class StartReadiness {
    /** Marks a report that does not prevent a start. */
    public static final String NOTICE_PREFIX = "Notice: ";

    public static final String TRIAL_START_PENDING = "libvirt has not completed a trial start yet";

    private StartReadiness() {}

    /** Returns why the server cannot be relied on to start the VM. */
    public static Optional<String> obstacle(VmSpec spec, ClusterView.ServerView server) {
        return Optional.ofNullable(server.missingPrerequisites().get(spec.name()))
                .or(() -> spec.adopted().map(_ -> TRIAL_START_PENDING))
                .filter(report -> !report.isEmpty() && !report.startsWith(NOTICE_PREFIX));
    }

    /** Returns a description of changes that were made directly in libvirt, bypassing Belay. */
    public static Optional<String> externalEditNotice(VmSpec spec, ClusterView view) {
        return spec.adopted().stream()
                .flatMap(_ -> view.servers().stream())
                .map(server -> server.missingPrerequisites().getOrDefault(spec.name(), ""))
                .filter(report -> report.startsWith(NOTICE_PREFIX))
                .map(report -> report.substring(NOTICE_PREFIX.length()))
                .findFirst();
    }
}
