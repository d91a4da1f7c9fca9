package dev.belay.decision.status;

import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.status.Concern.Kind;
import dev.belay.decision.status.Concern.Urgency;
import dev.belay.decision.vm.fit.StartProofs;
import dev.belay.decision.vm.life.VmRecovery;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.BackingOff;
import dev.belay.decision.vm.state.VmState.Copying;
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
import dev.belay.decision.vm.state.VmState.Waiting;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.model.VmName;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** VMs that are not well for a reason of their own. Those of which the same is true are one. */
final class VmConcerns {
    private VmConcerns() {}

    static List<Concern> of(
            List<Present> vms, Map<VmName, Condition> conditions, ClusterView view) {
        var alike = new LinkedHashMap<String, List<Present>>();
        for (var vm : vms) {
            alike.computeIfAbsent(Explanation.of(vm, view), _ -> new ArrayList<>()).add(vm);
        }
        return alike.entrySet().stream()
                .map(entry -> concern(entry.getKey(), entry.getValue(), conditions))
                .toList();
    }

    private static Concern concern(
            String why, List<Present> vms, Map<VmName, Condition> conditions) {
        var first = vms.getFirst();
        var names = vms.stream().map(vm -> vm.vm().spec().name()).toList();
        var condition = conditions.getOrDefault(names.getFirst(), Condition.OFF);
        var urgency = urgency(first);
        return new Concern(
                "vm/" + names.getFirst(),
                Kind.VM,
                urgency,
                first.vm().trouble().map(Vm.Trouble::since),
                "%s %s %s".formatted(Phrase.list(names), Phrase.are(names), inWords(condition)),
                why,
                urgency == Urgency.NONE
                        ? ""
                        : "Check the VM's events: belay events " + names.getFirst(),
                Cause.names(vms, conditions, true),
                Cause.names(vms, conditions, false));
    }

    /** Reports definitions that were edited in libvirt. */
    static List<Concern> edits(Collection<Present> vms, ClusterView view) {
        return vms.stream()
                .map(vm -> vm.vm().spec())
                .flatMap(spec ->
                        StartProofs.notice(spec, view).stream()
                                .map(edit ->
                                        Concern.notice(
                                                "libvirt/" + spec.name(),
                                                Kind.VM,
                                                spec.name() + " was edited in libvirt",
                                                "Belay still uses the previous definition.",
                                                edit)))
                .toList();
    }

    static Concern stopping(Present vm, ClusterView view) {
        var name = vm.vm().spec().name();
        return new Concern(
                "stopping/" + name,
                Kind.VM,
                Urgency.NONE,
                Optional.empty(),
                name + " is shutting down",
                Explanation.of(vm, view),
                "",
                List.of(),
                List.of());
    }

    static String inWords(Condition condition) {
        return switch (condition) {
            case OFF -> "off";
            case STOPPING -> "shutting down";
            case REBOOTING -> "rebooting";
            case DOWN -> "down";
            case PERHAPS_DOWN -> "possibly down";
            case STARTING -> "starting";
            case UNPROTECTED -> "not protected";
            case SYNCING -> "syncing";
            case PROTECTED -> "protected";
        };
    }

    private static Urgency urgency(Present state) {
        var vm = state.vm();
        return switch (state) {
            case Waiting s -> s.refusals().isEmpty() ? Urgency.NONE : Urgency.NOW;
            case BackingOff _ -> vm.failures() > VmRecovery.TRIES_HERE ? Urgency.NOW : Urgency.NONE;
            case Placing _,
                    Starting _,
                    Stopping _,
                    Stopped _,
                    FailingOver _,
                    GoingSolo _,
                    Pairing _,
                    Copying _ ->
                    vm.trouble().isPresent() ? Urgency.SOON : Urgency.NONE;
            // Whoever gave it a local disk wants it so.
            case Running _ when vm.spec().isPinned() && vm.trouble().isEmpty() -> Urgency.NONE;
            case Running _ when vm.wantsSecond() && vm.pursuit().refusals().isEmpty() ->
                    vm.trouble().isPresent() ? Urgency.SOON : Urgency.NONE;
            case Running _, Lockstep _ when vm.isGrowing() && vm.trouble().isEmpty() ->
                    Urgency.NONE;
            case Running _, Lockstep _ -> Urgency.SOON;
        };
    }
}
