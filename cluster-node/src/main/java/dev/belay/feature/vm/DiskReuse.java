package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The options that let a new VM reuse the mirrored disks of a deleted VM.
 *
 * @param requested whether to reuse disks at all
 * @param lastEpoch the deleted VM's last epoch (instance number); required only if several deleted
 *     VMs of the same name left disks
 * @param sourceVm the deleted VM's name; empty if it is the same as the new VM's name
 */
record DiskReuse(boolean requested, Optional<Epoch> lastEpoch, Optional<VmName> sourceVm) {
    static final DiskReuse NONE = new DiskReuse(false, Optional.empty(), Optional.empty());
    static final String DISKS_PARAMETER = "disks";
    static final String SOURCE_VM_PARAMETER = "of";
    private static final Pattern EPOCH_PATTERN = Pattern.compile("e([0-9]{1,18})");

    static DiskReuse of(QueryParameters query) {
        var sourceVm = query.text(SOURCE_VM_PARAMETER).map(VmResource::parseName);
        var disksOption = query.text(DISKS_PARAMETER).orElse(sourceVm.isPresent() ? "kept" : "new");
        var epochMatcher = EPOCH_PATTERN.matcher(disksOption);
        if (epochMatcher.matches()) {
            return new DiskReuse(
                    true, Optional.of(new Epoch(Long.parseLong(epochMatcher.group(1)))), sourceVm);
        }
        if (disksOption.equals("new") && sourceVm.isPresent()) {
            throw ProblemException.invalidParameter(
                    "Parameter of=%s requires disks=kept and cannot be combined with disks=new. Nothing was changed."
                            .formatted(sourceVm.get()),
                    "Remove one of the two parameters.");
        }
        return switch (disksOption) {
            case "new" -> NONE;
            case "kept" -> new DiskReuse(true, Optional.empty(), sourceVm);
            default ->
                    throw ProblemException.invalidParameter(
                            "Parameter 'disks' must be new, kept, or the last epoch of a deleted VM (such as e7), not '%s'. Nothing was changed."
                                    .formatted(QueryParameters.toDisplayText(disksOption)),
                            "Use disks=kept to reuse the mirrored disks of the previous VM with this name.");
        };
    }

    /**
     * Makes the deleted VM's name the default cloud-init instance ID, so that cloud-init does not
     * treat the guest as a new machine.
     */
    SpecBody.Specs withCloudInitIdentity(SpecBody.Specs body) {
        return sourceVm.map(sourceName ->
                        new SpecBody.Specs(
                                body.specs().stream()
                                        .map(spec ->
                                                spec.withCloudInit(
                                                        spec.cloudInit()
                                                                .map(cloudInit ->
                                                                        cloudInit
                                                                                .withDefaultInstanceId(
                                                                                        sourceName))))
                                        .toList(),
                                body.isBatch()))
                .orElse(body);
    }

    VmInput.Request toCreateRequest(VmSpec spec, boolean start, VmInput.AvailableDisks available) {
        return new VmInput.CreateWithDisks(spec, start, lastEpoch, available);
    }

    /**
     * Returns the orphaned disks that these options select, or an empty list if the choice is
     * ambiguous. Disks that were detached from a VM before its deletion are never selected.
     */
    List<OrphanedDisks> select(List<OrphanedDisks> available) {
        var candidates = available.stream().filter(orphans -> !orphans.detached()).toList();
        return lastEpoch
                .map(epoch ->
                        candidates.stream()
                                .filter(orphans -> orphans.lastEpoch().equals(epoch))
                                .toList())
                .orElse(candidates.size() == 1 ? candidates : List.of());
    }

    /**
     * Returns the deleted VM's disks, except for those whose files are known to have been removed,
     * or that another VM is about to use.
     *
     * @param filesByServer the disk files on each server; servers that did not respond are absent
     */
    static VmInput.AvailableDisks findAvailable(
            VmName vm,
            VmState state,
            Map<ServerName, List<DiskFile>> filesByServer,
            List<VmState.Present> existingVms) {
        var inherited =
                existingVms.stream()
                        .flatMap(other -> other.vm().diskHistory().inheritance().stream())
                        .collect(Collectors.toSet());
        return new VmInput.AvailableDisks(
                vm,
                requireDeleted(vm, state).orphanedDisks().stream()
                        .filter(orphans -> mayStillExist(vm, orphans, filesByServer))
                        .filter(orphans ->
                                !inherited.contains(
                                        new DiskHistory.Inheritance(vm, orphans.epochs())))
                        .toList());
    }

    static VmState.Absent requireDeleted(VmName vm, VmState state) {
        if (state instanceof VmState.Absent absent) {
            return absent;
        }
        throw ProblemException.conflict(
                "VM '%s' still exists and needs its disks. Nothing was changed.".formatted(vm),
                "Stop and delete it first (its disks are kept): belay vm delete " + vm);
    }

    /** Assumes that the files exist if a server with an up-to-date copy did not respond. */
    private static boolean mayStillExist(
            VmName vm, OrphanedDisks orphans, Map<ServerName, List<DiskFile>> filesByServer) {
        return !filesByServer.keySet().containsAll(orphans.upToDateServers())
                || filesByServer.values().stream()
                        .flatMap(List::stream)
                        .filter(file -> file.vm().equals(vm))
                        .anyMatch(file -> DiskFileView.containsFile(orphans, file));
    }

    /**
     * Returns a warning if a new VM does not reuse the disks of an earlier VM with the same name.
     */
    static Optional<String> unusedDisksWarning(
            VmState state, Map<ServerName, List<DiskFile>> filesByServer) {
        return state instanceof VmState.Present present
                        && !present.spec().mirroredDiskIndexes().isEmpty()
                ? present.vm().diskHistory().orphanedDisks().stream()
                        .filter(orphans -> !orphans.detached())
                        .filter(orphans -> mayStillExist(present.name(), orphans, filesByServer))
                        .findFirst()
                        .filter(_ -> present.vm().diskHistory().inheritedEpochs().isEmpty())
                        .filter(_ -> present.vm().diskHistory().formerNames().isEmpty())
                        .map(orphans -> unusedDisksWarning(present.spec(), orphans))
                : Optional.empty();
    }

    private static String unusedDisksWarning(VmSpec spec, OrphanedDisks orphans) {
        return "A previous VM named '%1$s' left orphaned disks: %2$s (up to date on %3$s). They are kept, but this VM does not use them. To reuse them, run belay vm show %1$s --json > <file>, belay vm delete %1$s --force, then belay vm create -f <file> --with-old-disks=%4$s. To list or remove them: belay vm disks."
                .formatted(
                        spec.name(),
                        orphans.disks().stream().map(DiskSpec::name).collect(joining(", ")),
                        orphans.upToDateServers().stream()
                                .map(ServerName::value)
                                .collect(joining(" and ")),
                        orphans.lastEpoch());
    }
}
