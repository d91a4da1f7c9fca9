package dev.belay.decision.vm.placement;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.spec.VmSpec;
import java.util.Optional;

/**
 * Interprets the servers' reports on whether they could start a VM.
 *
 * <p>For an ordinary VM, a server's {@code missingPrerequisites} has an entry only if there is a
 * problem.
 *
 * <p>A VM that was adopted from libvirt must first pass a trial start on the server. The VM's entry
 * is absent while that trial is pending. After a successful trial, the entry is an empty string or
 * begins with {@link #NOTICE_PREFIX}.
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
