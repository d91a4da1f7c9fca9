package dev.belay.feature.vm;

import dev.belay.backup.BackupDirectory;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.placement.DeviceIdentity;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import tools.jackson.databind.node.ObjectNode;

/** Reverts a VM to a backup, or creates a new VM from a backup. */
public final class VmRestorer {
    private final VmCreationHandler creationHandler;

    public VmRestorer(ApiContext api, Caller caller) {
        this.creationHandler = new VmResource(api, caller).creationHandler();
    }

    /**
     * Reverts the VM, and blocks until the revert is committed.
     *
     * @param savedSpec the backup's specification, including the paths of the backup's disk images
     * @return a warning if the revert detaches disks or leaves shared ones behind
     */
    public Optional<String> revert(
            VmState.Present state, ObjectNode savedSpec, long restoredBytes) {
        var currentSpec = state.spec();
        var spec =
                revertedSpec(currentSpec, SpecBody.parse(jsonEntity(savedSpec)).specs().getFirst());
        requireSameDisksIfAdopted(currentSpec, spec);
        creationHandler
                .backupPins()
                .withPinned(
                        List.of(spec), () -> validateAndCommitRevert(state, spec, restoredBytes));
        return ReplacedDisks.revertWarning(currentSpec, spec);
    }

    /** Throws if a revert would give an adopted VM a shared disk that libvirt does not know. */
    public static void requireUnchangedPathsIfAdopted(VmSpec spec, SharedDiskRestore restore) {
        if (spec.adopted().isPresent() && (restore.isNeeded() || spec.hasWritableSharedDisk())) {
            throw ProblemException.conflict(
                    "A revert would change the disk paths in the VM's libvirt definition."
                            + VmResource.NOTHING_CHANGED,
                    "Restore the backup as a new VM: belay vm restore");
        }
    }

    /**
     * Rejects a change to the disk list of a VM that was adopted from libvirt, because its libvirt
     * definition lists the disks.
     */
    private static void requireSameDisksIfAdopted(VmSpec currentSpec, VmSpec spec) {
        if (currentSpec.adopted().isPresent() && !diskNames(spec).equals(diskNames(currentSpec))) {
            throw ProblemException.conflict(
                    "The disks in the VM's libvirt definition differ from those in the backup."
                            + VmResource.NOTHING_CHANGED,
                    "Restore the backup as a new VM: belay vm restore");
        }
    }

    private VmState validateAndCommitRevert(
            VmState.Present state, VmSpec spec, long restoredBytes) {
        var currentSpec = state.spec();
        creationHandler.requireNoConflicts(spec, List.of());
        var preflight =
                HandlerGroup.supplyAsync(() -> {
                    new DiskPreflight(creationHandler).checkRevert(state, spec, restoredBytes);
                    return true;
                });
        var validated = creationHandler.validate(spec, List.of());
        HandlerGroup.await(preflight);
        return creationHandler
                .sender()
                .send(currentSpec.name(), new VmInput.Revert(validated.spec(), currentSpec));
    }

    /** Reattaches the disks that a stopped VM had before its last revert. */
    public VmView undoRevert(Vm vm, Optional<Vm> vmBeforeRevert) {
        var currentSpec = vm.spec();
        var sharedOnlySpec =
                vmBeforeRevert
                        .map(Vm::spec)
                        .filter(previous ->
                                !previous.isMirrored() && previous.hasWritableSharedDisk());
        if (sharedOnlySpec.isPresent()) {
            return returnToSharedDisks(vm, sharedOnlySpec.get());
        }
        var disks = ReplacedDisks.requireDisksBeforeRevert(vm, vmBeforeRevert);
        var spec = revertedSpec(currentSpec, vmBeforeRevert.orElseThrow().spec());
        requireSameDisksIfAdopted(currentSpec, spec);
        if (spec.hasWritableSharedDisk()) {
            var _ = validateReplacedDisks(spec);
        }
        new DiskPreflight(creationHandler).requireNoDiskJob(currentSpec.name());
        var files = creationHandler.queries().diskFiles();
        ReplacedDisks.requireCompleteCopy(currentSpec.name(), disks, files);
        var state =
                creationHandler
                        .sender()
                        .send(currentSpec.name(), new VmInput.UndoRevert(spec, currentSpec, disks));
        return VmView.of(currentSpec.name(), state, creationHandler.reader().view())
                .withWarnings(ReplacedDisks.revertWarning(currentSpec, spec).stream().toList());
    }

    /** The replaced shared disks may have been deleted or reused since. */
    private VmSpec validateReplacedDisks(VmSpec spec) {
        try {
            return creationHandler.validate(spec, List.of()).spec();
        } catch (ProblemException e) {
            throw ProblemException.conflict(
                    "Cannot undo the revert. With its earlier disks: " + e.problem().detail(),
                    "Make those disks available again, or keep the current ones.");
        }
    }

    /** Shared disks need no history: the VM only gets their paths back. */
    private VmView returnToSharedDisks(Vm vm, VmSpec previousSpec) {
        var name = vm.spec().name();
        if (!(creationHandler.fetchConfirmedState(name) instanceof VmState.Stopped)) {
            throw ProblemException.conflict(
                    "VM '%s' must be stopped first.%s".formatted(name, VmResource.NOTHING_CHANGED),
                    "Run: belay vm stop %s --wait".formatted(name));
        }
        if (previousSpec.disks().equals(vm.spec().disks())) {
            throw ReplacedDisks.nothingToUndoError(name);
        }
        new DiskPreflight(creationHandler).requireNoDiskJob(name);
        var spec = validateReplacedDisks(revertedSpec(vm.spec(), previousSpec));
        var state = creationHandler.sender().send(name, new VmInput.Revert(spec, vm.spec()));
        return VmView.of(name, state, creationHandler.reader().view())
                .withWarnings(ReplacedDisks.revertWarning(vm.spec(), spec).stream().toList());
    }

    /**
     * Creates a stopped VM. If validation fails, retries with empty CD drives and returns a
     * warning.
     */
    public Optional<String> create(ObjectNode savedSpec) {
        try {
            submitCreateRequest(savedSpec);
            return Optional.empty();
        } catch (ProblemException e) {
            if (!Set.of(Problem.Code.INVALID_SPEC, Problem.Code.NO_ELIGIBLE_SERVER)
                            .contains(e.problem().code())
                    || !BackupDirectory.ejectIsos(savedSpec)) {
                throw e;
            }
            submitCreateRequest(savedSpec);
            return Optional.of("The VM's CD drives are empty, because an ISO is missing.");
        }
    }

    private void submitCreateRequest(ObjectNode spec) {
        creationHandler.create(HttpRequest.POST("/?start=false").withEntity(jsonEntity(spec)));
    }

    private static HttpEntity.Strict jsonEntity(ObjectNode json) {
        return HttpEntities.create(ContentTypes.APPLICATION_JSON, json.toString());
    }

    /**
     * Returns the current specification with the mirrored and writable shared disks of {@code
     * savedSpec}. The firmware and TPM settings also come from {@code savedSpec}, because the
     * disks' contents depend on them. Any generation ID is replaced with a new one.
     */
    static VmSpec revertedSpec(VmSpec currentSpec, VmSpec savedSpec) {
        var disks = new ArrayList<DiskSpec>();
        for (var savedDisk : savedSpec.disks()) {
            var currentDisk =
                    currentSpec.disks().stream()
                            .filter(disk ->
                                    disk.name().equals(savedDisk.name())
                                            && disk.kind() == savedDisk.kind())
                            .findFirst();
            if (savedDisk.isBackedUp()) {
                var base = currentDisk.orElse(savedDisk);
                disks.add(
                        savedDisk
                                .path()
                                .map(base::withPath)
                                .orElseGet(base::withoutPath)
                                .withFormat(savedDisk.format())
                                .withSizeMiB(savedDisk.sizeMiB()));
            } else {
                currentDisk.ifPresent(disks::add);
            }
        }
        currentSpec.disks().stream()
                .filter(disk -> disk.kind() != DiskKind.MIRRORED)
                .filter(disk ->
                        disks.stream().noneMatch(addedDisk -> addedDisk.name().equals(disk.name())))
                .toList()
                .forEach(disks::add);
        var hardware = currentSpec.hardware();
        var mergedSpec =
                currentSpec
                        .withDisks(disks)
                        .withFirmware(savedSpec.firmware())
                        .withSecureBoot2023(savedSpec.secureBoot2023())
                        .withHardware(
                                hardware.withTpm(savedSpec.hardware().tpm())
                                        .withGenerationId(
                                                hardware.generationId()
                                                        .map(_ -> UUID.randomUUID().toString())));
        var resolved = DeviceIdentity.resolveForRevert(mergedSpec, currentSpec, savedSpec);
        return HardwareResolver.requireValidDevices(resolved, resolved);
    }

    /** Returns the VM as a restore would boot it, with the disks of a backup. */
    public static VmSpec specForTest(VmSpec currentSpec, ObjectNode savedSpec) {
        var launchedByBelay =
                currentSpec.adopted().isEmpty()
                        ? currentSpec
                        : currentSpec.withAdopted(Optional.empty()).withScreen(Optional.of(true));
        // Otherwise the firmware would boot an ISO in place of a broken disk.
        var cdroms =
                currentSpec.cdroms().stream()
                        .map(drive ->
                                currentSpec.bootOrder().indexOf(drive.name()) == 0
                                        ? drive
                                        : new CdromSpec(drive.name(), Optional.empty()))
                        .toList();
        return revertedSpec(
                launchedByBelay.withBootOnce(Optional.empty()).withCdroms(cdroms),
                SpecBody.parse(jsonEntity(savedSpec)).specs().getFirst());
    }

    private static List<String> diskNames(VmSpec spec) {
        return spec.disks().stream().map(DiskSpec::name).toList();
    }
}
