package dev.belay.feature.vm;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.backup.BackupJobs;
import dev.belay.decision.backup.JobGap;
import dev.belay.decision.vm.lifecycle.ChangeSplitter;
import dev.belay.decision.vm.lifecycle.DiskGrowth;
import dev.belay.decision.vm.lifecycle.Hotplugs;
import dev.belay.decision.vm.placement.DeviceIdentity;
import dev.belay.decision.vm.placement.PluggableDevices;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.EntityTag;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Responses;
import dev.belay.model.ClusterImage;
import dev.belay.model.FieldError;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DeviceCounts;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.EligibilityReport;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.FieldChange;
import dev.belay.spec.HealthCheckSection;
import dev.belay.spec.SpecFields;
import dev.belay.spec.SpecReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.jspecify.annotations.Nullable;

/**
 * Changes the specification of an existing VM. The changed specification is validated like that of
 * a new VM.
 */
record VmChangeHandler(VmCreationHandler creationHandler, Optional<Admission> admission) {
    /**
     * A parsed request body.
     *
     * @param hasLevel whether the body specifies a protection level; if not, the VM keeps its
     *     current level
     */
    record ChangeRequest(VmSpec spec, boolean hasLevel) {
        /**
         * Returns the new specification. Some omitted settings, such as disk formats, keep their
         * current values.
         */
        VmSpec applyTo(VmSpec current) {
            var disks =
                    RestoredDisks.keepIn(spec, current).disks().stream()
                            .map(disk ->
                                    current.disks().stream()
                                            .filter(_ -> disk.format().isEmpty())
                                            .filter(oldDisk -> oldDisk.name().equals(disk.name()))
                                            .filter(oldDisk -> oldDisk.path().equals(disk.path()))
                                            .findFirst()
                                            .map(oldDisk -> disk.withFormat(oldDisk.format()))
                                            .orElse(disk))
                            .toList();
            return spec.withDisks(disks)
                    .withAdopted(current.adopted())
                    .withCloudInit(
                            spec.cloudInit()
                                    .map(data -> data.withDefaultInstanceIdOf(current.cloudInit())))
                    .withDefaultVapicOf(current)
                    .withDefaultNetworkRefresh(current.cloudNetwork().refreshNetwork())
                    .withScreen(
                            spec.screen()
                                    .filter(hasScreen -> hasScreen != current.hasScreen())
                                    .or(current::screen))
                    .withLevel(hasLevel ? spec.level() : current.level());
        }
    }

    static ChangeRequest parseRequest(HttpRequest request) {
        return parseRequest((HttpEntity.Strict) request.entity());
    }

    static ChangeRequest parseRequest(HttpEntity.Strict body) {
        var parsed = SpecBody.parse(body);
        if (parsed.specs().size() != 1) {
            throw new ProblemException(
                    Code.MALFORMED_BODY,
                    "Only one VM can be changed at a time, but the request contains %d. Nothing was changed."
                            .formatted(parsed.specs().size()),
                    "Use a separate file for each VM.");
        }
        return new ChangeRequest(parsed.specs().getFirst(), SpecBody.hasField(body, "level"));
    }

    static ChangeRequest parseRequest(VmName vm, HttpRequest request) {
        var change = parseRequest(request);
        if (!change.spec().name().equals(vm)) {
            throw RequestBody.invalidFieldsError(
                    Code.INVALID_SPEC,
                    List.of(
                            new FieldError(
                                    "name",
                                    "must match '%s' in the request path, but got '%s'. To rename the VM: belay vm rename %1$s"
                                            .formatted(vm, change.spec().name()))));
        }
        return change;
    }

    /**
     * Applies the change. The new specification may use backups as disk images. Those backups are
     * pinned during the call, so that they cannot be deleted.
     */
    HttpResponse apply(Present state, VmSpec requested) {
        return creationHandler
                .backupPins()
                .withPinned(
                        List.of(withoutUnneededImages(state.vm(), requested)),
                        () -> validateAndSend(state, requested));
    }

    private HttpResponse validateAndSend(Present state, VmSpec requested) {
        var validated = validate(state, requested);
        var newState =
                creationHandler.sender().send(state.name(), toRequest(state, validated.spec()));
        return Responses.json(
                202,
                VmView.of(state.name(), newState, creationHandler.reader().view())
                        .withWarnings(validated.warnings()));
    }

    /** Checks the change like {@link #apply}, and describes it instead of making it. */
    HttpResponse preview(Present state, VmSpec requested) {
        var validated = validate(state, requested);
        var rehearsal =
                admission
                        .map(Admission::rehearsal)
                        .orElseGet(() ->
                                new Rehearsal(
                                        creationHandler.reader(),
                                        creationHandler.caller(),
                                        Rehearsal.CapacityRule.NONE));
        rehearsal.run(state.name(), state, List.of(toRequest(state, validated.spec())));
        var changes = FieldChange.between(state.vm().requestedSpec(), validated.spec());
        var pendingFields =
                FieldChange.between(withoutRestart(state, validated.spec()), validated.spec())
                        .stream()
                        .map(FieldChange::field)
                        .toList();
        return Responses.json(
                200,
                new ChangePreview(
                        entityTag(state).value(),
                        changes,
                        changes.stream()
                                .map(FieldChange::field)
                                .filter(pendingFields::contains)
                                .toList(),
                        validated.warnings()));
    }

    static EntityTag entityTag(Present state) {
        return EntityTag.of(SpecFields.toJson(state.vm().requestedSpec()));
    }

    static VmInput.Request toRequest(Present state, VmSpec spec) {
        return new VmInput.ChangeOrDefer(spec, state.vm().requestedSpec());
    }

    /** Returns to the running hardware. That needs no validation, because the VM has it already. */
    HttpResponse discardPending(Present state) {
        var newState = creationHandler.sender().send(state.name(), toRequest(state, state.spec()));
        return Responses.json(
                202, VmView.of(state.name(), newState, creationHandler.reader().view()));
    }

    private VmCreationHandler.ValidatedSpec validate(Present state, VmSpec requested) {
        HealthCheckSection.validate(requested)
                .ifPresent(error -> {
                    throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, List.of(error));
                });
        var current = state.vm().requestedSpec();
        RestoredDisks.rejectReturnToReplacedDisks(
                requested,
                current,
                creationHandler.reader().replacedDisks(state.name()),
                creationHandler.reader().vmBeforeRevert(state.name()).isPresent());
        var newSpec = new HardwareResolver(creationHandler.reader()).forChange(requested, state);
        if (!newSpec.startAfter().equals(current.startAfter())) {
            creationHandler.rejectCircularStartOrder(newSpec, List.of());
        }
        var warnings = new ArrayList<>(DeviceIdentity.warnings(requested, newSpec, current));
        var validated = validateIfNeeded(state.vm(), newSpec);
        var immediate = ChangeSplitter.immediatePart(state, validated.spec());
        requireNewIsosOnCurrentServer(state, immediate);
        var plugged = withoutRestart(state, validated.spec());
        requireNewBridgesOnCurrentServers(state, plugged);
        if (plugged.disks().size() > Hotplugs.plannedSpec(state.vm()).disks().size()
                && !ChangeSplitter.isOff(state)) {
            new DiskPreflight(creationHandler)
                    .checkAddition(state.vm(), withoutUnneededImages(state.vm(), plugged));
        }
        warnings.addAll(hotplugWarnings(state, immediate, validated.spec()));
        if (ReplicaIds.current(state).isPresent() && DiskGrowth.isGrowth(state.spec(), immediate)) {
            new DiskPreflight(creationHandler)
                    .checkResize(state.vm(), withoutUnneededImages(state.vm(), immediate));
        }
        warnings.addAll(validated.warnings());
        // A dry run of the VM alone has no admission, and leaves the jobs to its plan.
        var reader = creationHandler.reader();
        var jobs = admission.isPresent() ? reader.state(Singletons.BACKUP_JOBS) : BackupJobs.NONE;
        warnings.addAll(
                JobGap.warnings(
                        jobs, reader.state(Singletons.BACKUP_PLANS), current, validated.spec()));
        restartWarning(state, validated.spec()).ifPresent(warnings::add);
        return ReplacedDisks.withReusedNameWarnings(
                state.vm(), new VmCreationHandler.ValidatedSpec(validated.spec(), warnings));
    }

    /** Returns the specification that the VM gets without a restart. */
    private VmSpec withoutRestart(Present state, VmSpec requested) {
        var immediate = ChangeSplitter.immediatePart(state, requested);
        return new HardwareResolver(creationHandler.reader()).canPlugInto(state)
                ? Hotplugs.afterChange(state.vm(), immediate, requested)
                : immediate;
    }

    private List<String> hotplugWarnings(Present state, VmSpec immediate, VmSpec requested) {
        var vm = state.vm();
        if (!new HardwareResolver(creationHandler.reader()).canPlugInto(state)) {
            return List.of();
        }
        var warnings = new ArrayList<>(PluggableDevices.explainOthers(vm, immediate, requested));
        warnings.removeAll(PluggableDevices.explainOthers(vm, immediate, vm.requestedSpec()));
        if (requested.hardware().hasHotplug()
                && requested.firmware() == Firmware.BIOS
                && !vm.requestedSpec().hardware().hasHotplug()) {
            warnings.add(
                    "hotplug has no effect with BIOS, because such a VM can always take new devices.");
        }
        var plugged = DeviceCounts.of(withoutRestart(state, requested));
        if (!plugged.equals(DeviceCounts.of(immediate))
                && !plugged.equals(DeviceCounts.of(Hotplugs.plannedSpec(vm)))
                && ReplicaIds.secondary(state).isPresent()) {
            warnings.add(
                    "While devices are added, the VM keeps running, but is not protected until its second server has caught up.");
        }
        return List.copyOf(warnings);
    }

    private Optional<String> restartWarning(Present state, VmSpec spec) {
        if (ReplicaIds.current(state).isEmpty()
                || spec.memoryMiB() <= state.spec().memoryMiB()
                || spec.equals(state.vm().requestedSpec())) {
            return Optional.empty();
        }
        try {
            new Rehearsal(
                            creationHandler.reader(),
                            creationHandler.caller(),
                            Rehearsal.CapacityRule.RESTART)
                    .run(
                            state.name(),
                            state,
                            List.of(
                                    toRequest(state, spec),
                                    new VmInput.Stop(true),
                                    new VmInput.Start()));
            return Optional.empty();
        } catch (ProblemException e) {
            return Optional.of(
                            "No server has room for this much memory now, so the VM could not start again after a stop.")
                    .filter(_ -> e.problem().code() == Code.NO_ELIGIBLE_SERVER);
        }
    }

    /** NICs move immediately, so a missing bridge would cut the guest off. */
    private void requireNewBridgesOnCurrentServers(Present state, VmSpec spec) {
        var movedNics =
                spec.nics().stream()
                        .filter(nic ->
                                Hotplugs.plannedSpec(state.vm()).nics().stream()
                                        .noneMatch(nic::hasConnectionOf))
                        .toList();
        if (movedNics.isEmpty() || ReplicaIds.current(state).isEmpty()) {
            return;
        }
        // A minimal VM, so that a problem with the real one's disks does not block the change.
        var bootDisk = new DiskSpec("probe", DiskKind.EPHEMERAL, Optional.empty(), "raw", 1);
        var probe =
                VmSpec.of(spec.name(), SpecReader.MIN_MEMORY_MIB)
                        .withDisks(List.of(bootDisk))
                        .withNics(movedNics);
        var reports = creationHandler.queries().checkEligibility(probe);
        for (var replica :
                Stream.concat(
                                ReplicaIds.current(state).stream(),
                                ReplicaIds.secondary(state).stream())
                        .toList()) {
            var problems = reports.getOrDefault(replica.server(), VmQueries.NO_RESPONSE).problems();
            if (!problems.isEmpty()) {
                throw new ProblemException(
                        Code.NO_ELIGIBLE_SERVER,
                        "Cannot connect the NIC on server %s. %s%s"
                                .formatted(
                                        replica.server(),
                                        ReplyAwaiter.asSentence(String.join(" ", problems)),
                                        VmResource.NOTHING_CHANGED),
                        "Choose a bridge that all of the VM's servers have.");
            }
        }
    }

    /** ISOs are inserted immediately, so the VM's current server must have them. */
    private void requireNewIsosOnCurrentServer(Present state, VmSpec spec) {
        var newIsos =
                spec.cdroms().stream()
                        .filter(drive -> !state.spec().cdroms().contains(drive))
                        .flatMap(drive -> drive.image().stream())
                        .toList();
        var server = ReplicaIds.current(state).map(ReplicaId::server);
        if (!newIsos.isEmpty() && server.isPresent()) {
            rejectMissingIsos(
                    server.get(),
                    newIsos,
                    creationHandler.queries().checkEligibility(spec).get(server.get()));
        }
    }

    private static void rejectMissingIsos(
            ServerName server, List<String> isos, @Nullable EligibilityReport report) {
        var isoProblems =
                report == null
                        ? List.<String>of()
                        : report.problems().stream()
                                .filter(problem ->
                                        isos.stream()
                                                .map(ClusterImage::displayName)
                                                .anyMatch(problem::contains))
                                .toList();
        if (!isoProblems.isEmpty()) {
            throw new ProblemException(
                    Code.NO_ELIGIBLE_SERVER,
                    "Cannot insert the ISO on server %s, where the VM is running. %s Nothing was changed."
                            .formatted(server, String.join(" ", isoProblems)),
                    "Copy the ISO to the same path on each server, or add it as a cluster image: belay image add <file>");
        }
    }

    static boolean hasSameRequirements(VmSpec current, VmSpec newSpec) {
        return withoutEjectedIsos(current, newSpec)
                .equals(
                        newSpec.withManagementSettingsOf(current)
                                .withLatencyBudgetMillis(current.latencyBudgetMillis())
                                .withShutdown(current.shutdown()));
    }

    private static VmSpec withoutEjectedIsos(VmSpec current, VmSpec newSpec) {
        return current.withCdroms(
                current.cdroms().stream()
                        .map(drive -> {
                            var emptyDrive = new CdromSpec(drive.name(), Optional.empty());
                            return newSpec.cdroms().contains(emptyDrive) ? emptyDrive : drive;
                        })
                        .toList());
    }

    /**
     * Validates the new specification if the change affects what the VM requires of a server. Other
     * changes skip validation, so they are possible even for a VM that would fail validation now.
     */
    private VmCreationHandler.ValidatedSpec validateIfNeeded(Vm vm, VmSpec newSpec) {
        var current = vm.requestedSpec();
        if (hasSameRequirements(current, newSpec)) {
            return new VmCreationHandler.ValidatedSpec(
                    newSpec,
                    Stream.concat(
                                    creationHandler
                                            .unknownDependencyWarnings(newSpec, List.of())
                                            .stream(),
                                    HealthCheckSection.warnings(newSpec).stream()
                                            .filter(_ ->
                                                    !newSpec.healthCheck()
                                                            .equals(current.healthCheck())))
                            .toList());
        }
        var validated =
                creationHandler.validate(newSpec, withoutUnneededImages(vm, newSpec), List.of());
        creationHandler.rejectShrinkingDisks(validated.spec());
        return validated;
    }

    /**
     * Omits the source images of disks that are already initialized, so that the VM can still be
     * changed after those images are deleted.
     */
    private static VmSpec withoutUnneededImages(Vm vm, VmSpec newSpec) {
        var initializedDisks = new ArrayList<>(vm.spec().disks());
        initializedDisks.removeAll(vm.diskHistory().withoutUnneededImages(vm.spec()).disks());
        return newSpec.withDisks(
                newSpec.disks().stream()
                        .map(disk ->
                                initializedDisks.stream()
                                                .anyMatch(oldDisk ->
                                                        disk.sizeMiB() >= oldDisk.sizeMiB()
                                                                && oldDisk.withSizeMiB(
                                                                                disk.sizeMiB())
                                                                        .equals(disk))
                                        ? disk.withoutPath()
                                        : disk)
                        .toList());
    }
}
