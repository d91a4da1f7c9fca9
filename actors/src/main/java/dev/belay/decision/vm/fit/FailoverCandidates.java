package dev.belay.decision.vm.fit;

import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** VMs that a server may have to start when what runs them now fails. */
public final class FailoverCandidates {
    /**
     * @param taken disks of it that another VM has, in sentences
     */
    public record Candidate(VmSpec vm, List<String> taken) {
        public Candidate {
            taken = List.copyOf(taken);
        }
    }

    private FailoverCandidates() {}

    public static List<Candidate> of(ServerName server, Collection<Present> vms) {
        var holders = holders(server, vms);
        return vms.stream()
                .filter(vm -> vm.vm().spec().placement().allows(server))
                .filter(vm -> vm.vm().spec().adopted().isPresent() || mayTakeOver(server, vm))
                .map(vm -> new Candidate(needed(vm.vm()), taken(vm.vm().spec(), holders)))
                .toList();
    }

    private static boolean mayTakeOver(ServerName server, Present vm) {
        return vm.vm().isWanted()
                && Candidates.hasNewest(vm.vm(), server)
                && !isOn(server, Rights.right(vm))
                && !(vm instanceof VmState.Lockstep && isOn(server, Rights.secondary(vm)));
    }

    /**
     * Servers without a copy check an adopted VM too (see {@link StartProofs}), and need no image
     * for that.
     */
    private static VmSpec needed(Vm vm) {
        return vm.spec().adopted().isPresent()
                ? vm.past().withoutSpentImages(vm.spec())
                : vm.spec();
    }

    private static boolean isOn(ServerName server, Optional<RunRight> right) {
        return right.filter(known -> known.server().equals(server)).isPresent();
    }

    /** Which VM that runs, or may, has each file open for writing that this server would need. */
    private static Map<String, VmName> holders(ServerName server, Collection<Present> vms) {
        var holders = new HashMap<String, VmName>();
        for (var vm : vms) {
            var right = Rights.right(vm);
            if (right.isPresent()) {
                written(vm.vm().spec())
                        .filter(disk -> disk.kind() == DiskKind.SHARED || isOn(server, right))
                        .flatMap(disk -> disk.path().stream())
                        .forEach(path -> holders.putIfAbsent(path, vm.vm().spec().name()));
            }
        }
        return holders;
    }

    private static Stream<DiskSpec> written(VmSpec spec) {
        return spec.disks().stream().filter(disk -> !disk.kind().isMade() && !disk.readOnly());
    }

    private static List<String> taken(VmSpec spec, Map<String, VmName> holders) {
        return written(spec)
                .flatMap(disk ->
                        disk.path().stream()
                                .filter(path ->
                                        !holders.getOrDefault(path, spec.name())
                                                .equals(spec.name()))
                                .map(path ->
                                        "VM '%s' is already using the file for disk '%s' (%s)."
                                                .formatted(holders.get(path), disk.name(), path)))
                .toList();
    }
}
