package dev.belay.decision.vm.fit;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.model.VmSpec;
import java.util.Optional;

/**
 * Interprets what servers report about the VMs that they may have to start. For an adopted VM,
 * silence is not enough: a server reports an empty text or a notice once libvirt has started the VM
 * there.
 */
public final class StartProofs {
    /** Begins a report that does not prevent a start. */
    public static final String NOTICE = "Notice: ";

    public static final String PENDING = "libvirt has not completed a trial start yet";

    private StartProofs() {}

    /** Returns why the server cannot be relied on to start the VM. */
    public static Optional<String> obstacle(VmSpec spec, ClusterView.ServerView server) {
        return Optional.ofNullable(server.lacks().get(spec.name()))
                .or(() -> spec.adopted().map(_ -> PENDING))
                .filter(report -> !report.isEmpty() && !report.startsWith(NOTICE));
    }

    /** Returns what was changed in libvirt without Belay, in full sentences. */
    public static Optional<String> notice(VmSpec spec, ClusterView view) {
        return spec.adopted().stream()
                .flatMap(_ -> view.servers().stream())
                .map(server -> server.lacks().getOrDefault(spec.name(), ""))
                .filter(report -> report.startsWith(NOTICE))
                .map(report -> report.substring(NOTICE.length()))
                .findFirst();
    }
}
