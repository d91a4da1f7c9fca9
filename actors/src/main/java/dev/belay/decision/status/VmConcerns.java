package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.explanation.CopyExplanation;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmRecovery;
import dev.belay.decision.vm.placement.PairDisks;
import dev.belay.decision.vm.placement.StartReadiness;
import dev.belay.decision.vm.state.HealthRestarts;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.FailingOver;
import dev.belay.decision.vm.state.VmState.GoingSolo;
import dev.belay.decision.vm.state.VmState.Lockstep;
import dev.belay.decision.vm.state.VmState.Pairing;
import dev.belay.decision.vm.state.VmState.Placing;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.decision.vm.state.VmState.Running;
import dev.belay.decision.vm.state.VmState.Starting;
import dev.belay.decision.vm.state.VmState.Stopped;
import dev.belay.decision.vm.state.VmState.Stopping;
import dev.belay.decision.vm.state.VmState.Syncing;
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CpuFlags;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Builds the {@link Concern}s (entries in the operator's list of open problems) for VMs. Problems
 * that are caused by a server or by the cluster are left out. VMs in the same situation share one
 * concern.
 */
final class VmConcerns {
    private VmConcerns() {}

    /** What must be equal for VMs to share a concern. */
    private record Situation(
            String explanation,
            VmCondition condition,
            Urgency urgency,
            Optional<ServerName> hungDisk) {}

    static List<Concern> of(
            List<Present> vms, Map<VmName, VmCondition> conditions, ClusterView view) {
        var vmsBySituation = new LinkedHashMap<Situation, List<Present>>();
        for (var state : vms) {
            vmsBySituation
                    .computeIfAbsent(situation(state, conditions, view), _ -> new ArrayList<>())
                    .add(state);
        }
        return vmsBySituation.entrySet().stream()
                .map(entry -> sharedConcern(entry.getKey(), entry.getValue(), conditions, view))
                .toList();
    }

    private static Situation situation(
            Present state, Map<VmName, VmCondition> conditions, ClusterView view) {
        var hungDisk =
                PairDisks.hungDiskInUse(state, view)
                        .filter(server -> !PairDisks.canContinueWithoutDisk(state, server, view));
        return new Situation(
                VmExplanation.of(state, view),
                conditions.getOrDefault(state.name(), VmCondition.OFF),
                hungDisk.isPresent() ? Urgency.NOW : urgency(state),
                hungDisk);
    }

    private static Concern sharedConcern(
            Situation situation,
            List<Present> vms,
            Map<VmName, VmCondition> conditions,
            ClusterView view) {
        var firstState = vms.getFirst();
        var names = vms.stream().map(state -> state.name()).toList();
        return new Concern(
                Concern.VM_ID_PREFIX + names.getFirst(),
                Kind.VM,
                situation.urgency(),
                firstState.vm().problem().map(Vm.Problem::since),
                "%s %s %s"
                        .formatted(
                                Phrases.joinNames(names),
                                Phrases.isOrAre(names),
                                describe(situation.condition())),
                situation.explanation(),
                situation
                        .hungDisk()
                        .map(
                                "Check the disk on server %s. If it does not respond again, power off that server."
                                        ::formatted)
                        .orElseGet(() ->
                                situation.urgency() == Urgency.NONE
                                        ? ""
                                        : remedy(firstState, view)),
                RootCause.vmNamesWithDownStatus(vms, conditions, true),
                RootCause.vmNamesWithDownStatus(vms, conditions, false));
    }

    private static String remedy(Present state, ClusterView view) {
        var refusals =
                state instanceof Waiting waiting
                        ? waiting.refusals()
                        : state.vm().pairingAttempts().refusals();
        return refusals.stream().anyMatch(PlacementRefusal::lacksMemory)
                        || view.shortages().containsKey(state.name())
                ? "Free memory by stopping another VM, add a server, or stop this VM and give it less: belay vm change %s --memory <size>"
                        .formatted(state.name())
                : CopyExplanation.damageRemedy(state)
                        .orElse("Check the VM's events: belay events " + state.name());
    }

    /** Reports VMs whose definition was edited directly in libvirt, bypassing Belay. */
    static List<Concern> libvirtEditConcerns(Collection<Present> vms, ClusterView view) {
        return vms.stream()
                .map(state -> state.spec())
                .flatMap(spec ->
                        StartReadiness.externalEditNotice(spec, view).stream()
                                .map(notice ->
                                        Concern.notice(
                                                "libvirt/" + spec.name(),
                                                Kind.VM,
                                                spec.name() + " was edited in libvirt",
                                                "Belay still uses the previous definition.",
                                                notice)))
                .toList();
    }

    /** Raises no alert, because the server's kernel may have the fix. */
    static Optional<Concern> unsafeCpuFlagConcern(Collection<Present> vms, ClusterView view) {
        var names =
                vms.stream()
                        .filter(state ->
                                state.spec()
                                        .hardware()
                                        .cpuFlagsOrEmpty()
                                        .contains(CpuFlags.UNSAFE_ON_AMD))
                        .filter(state ->
                                view.servers().stream()
                                        .anyMatch(server ->
                                                state.spec().placement().allows(server.name())
                                                        && server.qemu()
                                                                .filter(qemu ->
                                                                        qemu.cpu()
                                                                                .vendor()
                                                                                .equals(
                                                                                        "AuthenticAMD"))
                                                                .isPresent()))
                        .map(Present::name)
                        .toList();
        return names.stream()
                .findFirst()
                .map(first ->
                        new Concern(
                                "cpu-flags/cluster",
                                Kind.VM,
                                Urgency.NONE,
                                Optional.empty(),
                                "%s can corrupt memory on AMD servers"
                                        .formatted(CpuFlags.UNSAFE_ON_AMD),
                                "Belay found this CPU flag in %s. It is unsafe on EPYC Milan and Turin, unless the kernel has the fix that windows.md names."
                                        .formatted(Phrases.joinNames(names)),
                                "List the VM's other flags in cpuFlags, and reboot it. See its flags: belay vm show "
                                        + first,
                                List.of(),
                                List.of()));
    }

    static Concern shutdownConcern(Present state, ClusterView view) {
        var name = state.name();
        return new Concern(
                "stopping/" + name,
                Kind.VM,
                Urgency.NONE,
                Optional.empty(),
                name + " is shutting down",
                VmExplanation.of(state, view),
                "",
                List.of(),
                List.of());
    }

    static String describe(VmCondition condition) {
        return switch (condition) {
            case OFF -> "off";
            case STOPPING -> "shutting down";
            case REBOOTING -> "rebooting";
            case DOWN -> "down";
            case POSSIBLY_DOWN -> "possibly down";
            case STARTING -> "starting";
            case UNPROTECTED -> "not protected";
            case SYNCING -> "syncing";
            case PROTECTED -> "protected";
        };
    }

    /** GoingSolo means that a pair member is dropping its peer. */
    private static Urgency urgency(Present state) {
        var vm = state.vm();
        if (HealthRestarts.staysDown(vm) && !ReplicaIds.isDownOrFailingOver(state)) {
            return Urgency.NOW;
        }
        return switch (state) {
            case Waiting waiting -> waiting.refusals().isEmpty() ? Urgency.NONE : Urgency.NOW;
            case BackingOff _ ->
                    vm.consecutiveFailures() > VmRecovery.CONSECUTIVE_FAILURE_THRESHOLD
                            ? Urgency.NOW
                            : Urgency.NONE;
            case Placing _,
                    Starting _,
                    Stopping _,
                    Stopped _,
                    FailingOver _,
                    GoingSolo _,
                    Pairing _,
                    Syncing _ ->
                    vm.problem().isPresent() ? Urgency.SOON : Urgency.NONE;
            // The user chose a local disk, so the lack of protection is intended.
            case Running _ when vm.spec().isPinnedByLocalDisk() && vm.problem().isEmpty() ->
                    Urgency.NONE;
            case Running _
                    when vm.needsSecondServer() && vm.pairingAttempts().refusals().isEmpty() ->
                    vm.problem().isPresent() ? Urgency.SOON : Urgency.NONE;
            case Running _, Lockstep _ when vm.isChangingHardware() && vm.problem().isEmpty() ->
                    Urgency.NONE;
            case Running _, Lockstep _ -> Urgency.SOON;
        };
    }
}
