package dev.belay.feature.vm;

import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.decision.VmInput;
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
import java.util.UUID;
import java.util.concurrent.CompletionStage;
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
     * Completes when the cluster has stored the revert.
     *
     * @param saved the backup's specification, with the paths of its images
     */
    public CompletionStage<?> revert(VmState.Present vm, ObjectNode saved, long restoredBytes) {
        var now = vm.vm().spec();
        var spec = reverted(now, SpecBody.specs(entity(saved)).all().getFirst());
        if (now.adopted().isPresent() && !names(spec).equals(names(now))) {
            throw new ProblemException(
                    Problem.Code.CONFLICT,
                    "The VM's libvirt definition has other disks than the backup."
                            + VmResource.UNCHANGED,
                    "Restore the backup as a new VM: belay vm restore");
        }
        return creation.examine(spec, List.of())
                .thenCombine(
                        new DiskPreflight(creation).revert(vm, spec, restoredBytes),
                        (make, _) -> make)
                .thenCompose(make ->
                        creation.requests()
                                .carry(now.name(), new VmInput.Revert(make.spec(), now)));
    }

    /** Fails while a backup of the VM is in progress. */
    public CompletionStage<?> requireIdle(VmName vm) {
        return new DiskPreflight(creation).idle(vm);
    }

    /** Creates a stopped VM. */
    public CompletionStage<?> create(ObjectNode saved) {
        return creation.create(HttpRequest.POST("/?start=false").withEntity(entity(saved)));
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
                disks.add(
                        current.orElse(old)
                                .withPath(old.path().orElseThrow())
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
        return now.withDisks(disks)
                .withFirmware(saved.firmware())
                .withSecureBoot2023(saved.secureBoot2023())
                .withHardware(
                        hardware.withTpm(saved.hardware().tpm())
                                .withGenerationId(
                                        hardware.generationId()
                                                .map(_ -> UUID.randomUUID().toString())));
    }

    private static List<String> names(VmSpec spec) {
        return spec.disks().stream().map(DiskSpec::name).toList();
    }
}
