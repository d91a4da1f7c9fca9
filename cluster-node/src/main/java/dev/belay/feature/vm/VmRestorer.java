package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.backup.BackupDirectory;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.DeviceIdentity;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.apache.pekko.http.javadsl.model.ContentTypes;
import org.apache.pekko.http.javadsl.model.HttpEntities;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/** Reverts a VM to a backup, or creates another VM from one. */
public final class VmRestorer {
    private final VmCreation creation;

    public VmRestorer(ApiContext api, Caller caller) {
        this.creation = new VmResource(api, caller).creation();
    }

    /**
     * Returns when the cluster has stored the revert, with a warning if it detaches disks.
     *
     * @param saved the backup's specification, with the paths of its images
     */
    public Optional<String> revert(VmState.Present vm, ObjectNode saved, long restoredBytes) {
        var now = vm.vm().spec();
        var spec = reverted(now, SpecBody.specs(entity(saved)).all().getFirst());
        requireSameDisksIfAdopted(now, spec);
        creation.pins().around(List.of(spec), () -> commit(vm, spec, restoredBytes));
        return ReplacedDisks.detachWarning(now, spec);
    }

    private static void requireSameDisksIfAdopted(VmSpec now, VmSpec spec) {
        if (now.adopted().isPresent() && !names(spec).equals(names(now))) {
            throw new ProblemException(
                    Problem.Code.CONFLICT,
                    "The VM's libvirt definition has other disks than the backup."
                            + VmResource.UNCHANGED,
                    "Restore the backup as a new VM: belay vm restore");
        }
    }

    private VmState commit(VmState.Present vm, VmSpec spec, long restoredBytes) {
        var now = vm.vm().spec();
        var preflight =
                Handlers.start(() -> {
                    new DiskPreflight(creation).revert(vm, spec, restoredBytes);
                    return true;
                });
        var make = creation.examine(spec, List.of());
        Handlers.await(preflight);
        return creation.requests().carry(now.name(), new VmInput.Revert(make.spec(), now));
    }

    /** Gives a stopped VM back the disks that it had {@code before} its last revert. */
    public VmView undo(Vm vm, Optional<Vm> before) {
        var now = vm.spec();
        var disks = ReplacedDisks.of(vm, before);
        var spec = reverted(now, before.orElseThrow().spec());
        requireSameDisksIfAdopted(now, spec);
        new DiskPreflight(creation).idle(now.name());
        var files = creation.queries().diskFiles();
        ReplacedDisks.requireFiles(now.name(), disks, files);
        var state = creation.requests().carry(now.name(), new VmInput.UndoRevert(spec, now, disks));
        return VmView.of(now.name(), state, creation.reader().view())
                .withWarnings(ReplacedDisks.detachWarning(now, spec).stream().toList());
    }

    /** Fails while a backup of the VM is in progress. */
    public void requireIdle(VmName vm) {
        new DiskPreflight(creation).idle(vm);
    }

    /** Creates a stopped VM, with a warning if that was possible only without its ISOs. */
    public Optional<String> create(ObjectNode saved) {
        try {
            post(saved);
            return Optional.empty();
        } catch (ProblemException e) {
            if (!Set.of(Problem.Code.INVALID_SPEC, Problem.Code.NO_SERVER_FITS)
                            .contains(e.problem().code())
                    || !BackupDirectory.eject(saved)) {
                throw e;
            }
            post(saved);
            return Optional.of("The VM's CD drives are empty, because an ISO is missing.");
        }
    }

    private void post(ObjectNode spec) {
        creation.create(HttpRequest.POST("/?start=false").withEntity(entity(spec)));
    }

    private static HttpEntity.Strict entity(ObjectNode json) {
        return HttpEntities.create(ContentTypes.APPLICATION_JSON, json.toString());
    }

    /** Takes the disks, and the firmware that they were written with. All else stays. */
    static VmSpec reverted(VmSpec now, VmSpec saved) {
        var disks = new ArrayList<DiskSpec>();
        for (var old : saved.disks()) {
            var current =
                    now.disks().stream()
                            .filter(disk ->
                                    disk.name().equals(old.name()) && disk.kind() == old.kind())
                            .findFirst();
            if (old.kind() == DiskKind.MIRRORED) {
                var base = current.orElse(old);
                disks.add(
                        old.path()
                                .map(base::withPath)
                                .orElseGet(base::withoutPath)
                                .withFormat(old.format())
                                .withSizeMiB(old.sizeMiB()));
            } else {
                current.ifPresent(disks::add);
            }
        }
        now.disks().stream()
                .filter(disk -> disk.kind() != DiskKind.MIRRORED)
                .filter(disk -> disks.stream().noneMatch(taken -> taken.name().equals(disk.name())))
                .toList()
                .forEach(disks::add);
        var hardware = now.hardware();
        var wish =
                now.withDisks(disks)
                        .withFirmware(saved.firmware())
                        .withSecureBoot2023(saved.secureBoot2023())
                        .withHardware(
                                hardware.withTpm(saved.hardware().tpm())
                                        .withGenerationId(
                                                hardware.generationId()
                                                        .map(_ -> UUID.randomUUID().toString())));
        var settled = DeviceIdentity.reverted(wish, now, saved);
        return NewHardware.requireValidDevices(settled, settled);
    }

    private static List<String> names(VmSpec spec) {
        return spec.disks().stream().map(DiskSpec::name).toList();
    }
}
