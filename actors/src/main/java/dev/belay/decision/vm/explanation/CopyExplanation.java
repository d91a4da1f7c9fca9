package dev.belay.decision.vm.explanation;

import dev.belay.decision.CopyHealth;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.VmName;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;

/** Describes damaged and differing copies of a VM's disks to the operator. */
public final class CopyExplanation {
    private CopyExplanation() {}

    public static String describe(CopyHealth.Copy copy) {
        return "The copy on %s is %s: %s."
                .formatted(
                        copy.server(),
                        copy.check().verdict().isLost() ? "damaged" : "suspect",
                        copy.check().reason());
    }

    public static String describe(CopyHealth.Dispute dispute) {
        return "The copies on %s and %s differ in at least %d bytes, first in disk '%s' at offset %d. %s"
                .formatted(
                        dispute.servers().getFirst(),
                        dispute.servers().getLast(),
                        dispute.bytes(),
                        dispute.ranges().getFirst().disk(),
                        dispute.ranges().getFirst().offset(),
                        dispute.loser()
                                .map("The copy on %s is being repaired."::formatted)
                                .orElse(
                                        "Belay cannot tell which is right. The guest was using the one on %s."
                                                .formatted(dispute.servers().getFirst())));
    }

    public static String disputeRemedy(VmName vm, CopyHealth.Dispute dispute) {
        return "Check both servers' drives. Then choose the copy that wins, %s or %s, while the VM runs: belay vm verify %s --copy-on <server>"
                .formatted(dispute.servers().getFirst(), dispute.servers().getLast(), vm);
    }

    /**
     * Returns the report of a running VM's copy that counts as up to date, but is lost. An unlinked
     * one comes first, because stopping the VM would destroy its data.
     */
    static Optional<CopyHealth.Copy> lostCopyInUse(VmState state) {
        if (!(state instanceof Present present) || ReplicaIds.isDownOrFailingOver(present)) {
            return Optional.empty();
        }
        var health = present.vm().copyHealth();
        return Stream.concat(
                        ReplicaIds.current(state).stream(), ReplicaIds.secondary(state).stream())
                .filter(replica -> present.vm().upToDateServers().contains(replica.server()))
                .filter(replica -> health.checkOf(replica).verdict().isLost())
                .flatMap(replica -> health.copyOn(replica.server()).stream())
                .min(Comparator.comparing(copy -> copy.check().verdict()));
    }

    /** Returns what to do if every up-to-date copy is lost, so that Belay cannot repair it. */
    public static Optional<String> damageRemedy(Present state) {
        var vm = state.vm();
        if (vm.upToDateServers().isEmpty()
                || !vm.upToDateServers().stream()
                        .allMatch(server -> vm.copyHealth().checkOn(server).verdict().isLost())) {
            return Optional.empty();
        }
        var inUse = lostCopyInUse(state).map(copy -> copy.check().verdict());
        if (inUse.equals(Optional.of(CopyVerdict.UNLINKED))) {
            return Optional.of(
                    "Do not stop the VM: only its running process still has the data. Belay rebuilds the copy once a second server can take a mirror.");
        }
        return Optional.of(
                "%sCheck that the server's VM disk is mounted. Otherwise restore a backup, or choose an outdated or damaged copy: belay vm start %s --copy-on <server>"
                        .formatted(inUse.isPresent() ? "Stop the VM. " : "", state.name()));
    }
}
