package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.Decision;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmLevels;
import dev.belay.decision.vm.lifecycle.VmStateMachine;
import dev.belay.decision.vm.placement.ResourceConflicts;
import dev.belay.decision.vm.placement.ResourceConflicts.VmResources;
import dev.belay.decision.vm.placement.StartOrder;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Responses;
import dev.belay.model.FieldError;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.EligibilityReport;
import dev.belay.spec.CloudInitSection;
import dev.belay.spec.HealthCheckSection;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.Uri;
import org.apache.pekko.http.javadsl.model.headers.Location;

/**
 * Validates and creates VMs.
 *
 * @param maxVms the cluster's VM limit; concurrent requests to different nodes may exceed it
 *     slightly
 * @param otherVms the VMs with which a specification must not conflict
 */
record VmCreationHandler(
        ClusterReader reader,
        EntityRequests entities,
        VmQueries queries,
        ReplyAwaiter replyAwaiter,
        PlacementValidator placementValidator,
        int maxVms,
        RequestSender sender,
        Consumer<List<VmSpec>> startCheck,
        Caller caller,
        Supplier<Collection<Present>> otherVms) {
    /** Sends a request to a VM's entity, the actor that owns the VM's state. */
    interface RequestSender {
        VmState send(VmName vm, VmInput.Request request);
    }

    /**
     * The action to take for one specification: either create the VM, or keep an identical existing
     * VM.
     */
    sealed interface Plan {}

    record ValidatedSpec(VmSpec spec, List<String> warnings) implements Plan {}

    record AlreadyExists(Present vm) implements Plan {}

    /** Returns a handler for a dry run whose plan has already judged the VMs together. */
    VmCreationHandler withoutOtherVms() {
        return among(List::of);
    }

    VmCreationHandler among(Supplier<Collection<Present>> vms) {
        return new VmCreationHandler(
                reader,
                entities,
                queries,
                replyAwaiter,
                placementValidator,
                maxVms,
                sender,
                _ -> {},
                caller,
                vms);
    }

    HttpResponse create(HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request,
                        "start",
                        "ifMissing",
                        "dryRun",
                        DiskReuse.DISKS_PARAMETER,
                        DiskReuse.SOURCE_VM_PARAMETER,
                        PlanHandler.ALONE_PARAMETER,
                        Admission.OVERRIDE_PARAMETER);
        return (PlanHandler.isAlone(query) ? withoutOtherVms() : this).create(request, query);
    }

    /** Reads specifications as a creation does. */
    SpecBody.Specs parse(HttpEntity.Strict body, DiskReuse diskReuse) {
        return resolveImages(
                diskReuse.withCloudInitIdentity(
                        SpecBody.parseForCreation(body, new HardwareResolver(reader))));
    }

    private HttpResponse create(HttpRequest request, QueryParameters query) {
        var diskReuse = DiskReuse.of(query);
        boolean start = query.flag("start", true);
        boolean ifMissing = query.flag("ifMissing", false);
        var body = parse((HttpEntity.Strict) request.entity(), diskReuse);
        var accessibleVms = caller.accessibleVms(reader);
        body.specs()
                .forEach(spec -> caller.requirePermitted(spec, Optional.empty(), accessibleVms));
        diskReuse.sourceVm().ifPresent(caller::requireAccess);
        enforceVmLimit(body.specs());
        if (start) {
            startCheck.accept(body.specs());
        }
        if (query.flag("dryRun", false)) {
            if (reader.nodes().stream()
                    .noneMatch(node -> node.role().equals("server") && node.reachable())) {
                throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
            }
            HandlerGroup.mapInParallel(
                    body.specs(),
                    spec ->
                            prefixErrorWithVmName(
                                    spec,
                                    body,
                                    () -> validate(withDefaultHardware(spec), body.specs())));
            return HttpResponse.create().withStatus(204);
        }
        return backupPins()
                .withPinned(body.specs(), () -> create(body, diskReuse, start, ifMissing));
    }

    /** Returns the helper that protects backups from deletion while VMs are created from them. */
    BackupPins backupPins() {
        return new BackupPins(entities, replyAwaiter);
    }

    private HttpResponse create(
            SpecBody.Specs body, DiskReuse diskReuse, boolean start, boolean ifMissing) {
        if (body.isBatch() && diskReuse.sourceVm().isPresent()) {
            throw ProblemException.invalidParameter(
                    "Only one VM can reuse the disks of '%s', but the request lists %d. Nothing was changed."
                            .formatted(diskReuse.sourceVm().get(), body.specs().size()),
                    "Create that VM in a separate request.");
        }
        var plans =
                HandlerGroup.mapInParallel(
                        body.specs(),
                        spec ->
                                prefixErrorWithVmName(
                                        spec, body, () -> plan(spec, body.specs(), ifMissing)));
        return body.isBatch()
                ? Responses.json(201, new VmBatchCreator(this).create(plans, start, diskReuse))
                : createSingle(
                        body.specs().getFirst(), plans.getFirst(), start, ifMissing, diskReuse);
    }

    /** Validates specifications one at a time, on behalf of {@link VmCreator}. */
    List<Plan> planAll(List<VmSpec> requestedSpecs) {
        enforceVmLimit(requestedSpecs);
        var specs = new SpecBody.Specs(requestedSpecs, requestedSpecs.size() > 1);
        return SequentialChecks.runAll(
                requestedSpecs,
                spec ->
                        prefixErrorWithVmName(
                                spec, specs, () -> plan(spec, requestedSpecs, false)));
    }

    List<VmView> createStopped(List<VmSpec> requestedSpecs) {
        return new VmBatchCreator(this).create(planAll(requestedSpecs), false, DiskReuse.NONE);
    }

    private SpecBody.Specs resolveImages(SpecBody.Specs requestedSpecs) {
        var imageResolver = ImageResolver.of(reader);
        return new SpecBody.Specs(
                requestedSpecs.specs().stream()
                        .map(spec -> imageResolver.resolve(spec, findSpec(spec.name())))
                        .toList(),
                requestedSpecs.isBatch());
    }

    private Optional<VmSpec> findSpec(VmName name) {
        return reader.vms().stream()
                .map(vm -> vm.spec())
                .filter(spec -> spec.name().equals(name))
                .findFirst();
    }

    void enforceVmLimit(List<VmSpec> requestedSpecs) {
        var existingVms = otherVms.get();
        if (existingVms.size() + requestedSpecs.size() <= maxVms) {
            return;
        }
        var names = existingVms.stream().map(vm -> vm.name()).collect(toSet());
        if (names.size() + requestedSpecs.stream().filter(vm -> !names.contains(vm.name())).count()
                > maxVms) {
            throw new ProblemException(
                    Code.TOO_MANY_VMS,
                    "The cluster is limited to %d VMs, including stopped ones, and already has %d.%s"
                            .formatted(maxVms, names.size(), VmResource.NOTHING_CHANGED),
                    "Delete unused VMs (belay vm delete), or set up another cluster.");
        }
    }

    private static <T> T prefixErrorWithVmName(VmSpec spec, SpecBody.Specs body, Supplier<T> work) {
        try {
            return work.get();
        } catch (ProblemException e) {
            throw body.isBatch()
                    ? new ProblemException(
                            e.problem().wrapDetail("VM '%s': ".formatted(spec.name()), ""),
                            e.isTimeout())
                    : e;
        }
    }

    private Plan plan(VmSpec spec, List<VmSpec> batch, boolean ifMissing) {
        VmRenamer.requireNotBeingRenamed(reader, spec.name());
        var existing = findExisting(spec);
        return existing.isPresent()
                ? planForExisting(existing.get(), spec, ifMissing)
                : validate(withDefaultHardware(spec), batch);
    }

    /**
     * Applies the defaults for new VMs. For example, a new VM gets a screen, and its VAPIC (QEMU's
     * APIC option ROM) is disabled.
     */
    VmSpec withDefaultHardware(VmSpec spec) {
        return new HardwareResolver(reader)
                .forNewVm(spec)
                .withScreen(spec.screen().or(() -> Optional.of(true)))
                .withVapic(spec.vapic().or(() -> Optional.of(false)))
                .withDefaultNetworkRefresh(Optional.of(true));
    }

    /**
     * Returns the VM with the same name, if any. Its entity is queried only if this node's copy of
     * the cluster state lists the VM.
     */
    private Optional<Present> findExisting(VmSpec spec) {
        return reader.vms().stream().noneMatch(vm -> vm.name().equals(spec.name()))
                ? Optional.empty()
                : lookUp(spec.name());
    }

    /**
     * Returns the VM's state as confirmed by its entity, or fails. A stale state might wrongly show
     * that the VM does not exist.
     */
    VmState fetchConfirmedState(VmName name) {
        var lookup = replyAwaiter.awaitOrThrowNotResponding(entities.lookUp(name));
        if (!lookup.upToDate()) {
            throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
        }
        return lookup.state();
    }

    private Optional<Present> lookUp(VmName name) {
        var lookup = replyAwaiter.awaitOrThrowNotResponding(entities.lookUp(name));
        return lookup.state() instanceof Present vm ? Optional.of(vm) : Optional.empty();
    }

    /**
     * Keeps the existing VM if {@code ifMissing} is set and the VM matches the specification.
     * Otherwise throws a name-taken error, whose "asDescribed" field says whether they match.
     */
    private static Plan planForExisting(Present existing, VmSpec spec, boolean ifMissing) {
        var problem = NameTakenProblem.of(existing.vm(), spec);
        if (ifMissing && Boolean.TRUE.equals(problem.extensions().get("asDescribed"))) {
            return new AlreadyExists(existing);
        }
        throw new ProblemException(problem);
    }

    ValidatedSpec validate(VmSpec spec, List<VmSpec> batch) {
        return validate(spec, spec, batch);
    }

    /**
     * Validates a specification and fills in missing disk formats.
     *
     * @param specForServers the version of {@code spec} that each server checks to see whether it
     *     can run the VM. It omits images that the VM no longer reads.
     */
    ValidatedSpec validate(VmSpec spec, VmSpec specForServers, List<VmSpec> batch) {
        requireNoConflicts(spec, batch);
        var reports = queries.checkEligibility(specForServers);
        placementValidator.requireEligibleServer(spec, reports);
        new SharedDiskSurvey(reader, queries.serverQueries()).requireSafeNewDisks(spec);
        return new ValidatedSpec(
                DiskFormatResolver.resolve(spec, reports), warnings(spec, batch, reports));
    }

    void requireNoConflicts(VmSpec spec, List<VmSpec> batch) {
        // This must precede the checks that send the specification to the servers.
        reader.unsupportedReason(spec)
                .ifPresent(reason -> {
                    throw ProblemException.conflict(
                            ReplyAwaiter.asSentence(reason) + VmResource.NOTHING_CHANGED,
                            "Try again when the update is final.");
                });
        placementValidator.rejectUnknownServers(spec);
        requireSupportedLevel(spec);
        rejectCircularStartOrder(spec, batch);
        var errors =
                ResourceConflicts.validate(
                        spec,
                        Stream.concat(
                                        otherVms.get().stream().flatMap(VmResources::allOf),
                                        batch.stream().map(VmResources::of))
                                .toList(),
                        caller::describeVm);
        if (!errors.isEmpty()) {
            throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, errors);
        }
    }

    void rejectCircularStartOrder(VmSpec spec, List<VmSpec> batch) {
        var otherSpecs =
                Stream.concat(otherVms.get().stream().map(vm -> vm.spec()), batch.stream());
        StartOrder.findCycle(spec, otherSpecs)
                .ifPresent(cycle -> {
                    var names = cycle.stream().map(caller::describeVm).collect(joining(" after "));
                    throw RequestBody.invalidFieldsError(
                            Code.INVALID_SPEC,
                            List.of(
                                    new FieldError(
                                            "after",
                                            "the start order would be circular: %s. Remove one of these dependencies"
                                                    .formatted(names))));
                });
    }

    /**
     * An unknown VM in the start order is probably a typo, but not an error, because that VM may be
     * created later.
     */
    List<String> unknownDependencyWarnings(VmSpec spec, List<VmSpec> batch) {
        return spec.startAfter().stream()
                .filter(caller::canAccess)
                .filter(name ->
                        findSpec(name).isEmpty()
                                && batch.stream().noneMatch(other -> other.name().equals(name)))
                .map("There is no VM named '%s', so the start order ignores it for now."::formatted)
                .toList();
    }

    private List<String> warnings(
            VmSpec spec, List<VmSpec> batch, Map<ServerName, EligibilityReport> reports) {
        var otherSpecs = reader.vms().stream().map(other -> other.spec());
        return Stream.of(
                        AddressConflicts.warnings(
                                spec, Stream.concat(otherSpecs, batch.stream()), caller),
                        ResourceConflicts.warnings(spec, reader.vms()),
                        CloudInitSection.warnings(spec),
                        HealthCheckSection.warnings(spec),
                        new HardwareResolver(reader)
                                .commonCpuFlags(spec).missingMitigationsWarning().stream().toList(),
                        unknownDependencyWarnings(spec, batch),
                        PlacementValidator.warnings(spec, reports))
                .flatMap(List::stream)
                .toList();
    }

    /**
     * Rejects a VM that no server could run at its protection level. Checking here reports the
     * error once instead of per server.
     */
    private static void requireSupportedLevel(VmSpec spec) {
        VmLevels.unsupportedReason(spec)
                .ifPresent(reason -> {
                    throw new ProblemException(
                            VmResource.unsupported(
                                    ReplyAwaiter.asSentence(reason) + VmResource.NOTHING_CHANGED));
                });
    }

    private HttpResponse createSingle(
            VmSpec spec, Plan plan, boolean start, boolean ifMissing, DiskReuse diskReuse) {
        try {
            var view = execute(plan, start, diskReuse);
            return plan instanceof AlreadyExists
                    ? Responses.json(200, view)
                    : Responses.json(
                            201, view, Location.create(Uri.create("/api/v1/vms/" + view.name())));
        } catch (ProblemException e) {
            if (e.problem().code() != Code.NAME_TAKEN) {
                throw e;
            }
            // Another client, or an earlier attempt of this request, has taken the name since
            // validation.
            var existing = lookUp(spec.name()).orElseThrow(() -> e);
            return Responses.json(
                    200, execute(planForExisting(existing, spec, ifMissing), false, diskReuse));
        }
    }

    VmView execute(Plan plan, boolean start, DiskReuse diskReuse) {
        return switch (plan) {
            case ValidatedSpec validated -> createVm(validated, start, diskReuse);
            case AlreadyExists(var vm) -> toVmView(vm);
        };
    }

    private VmView createVm(ValidatedSpec validated, boolean start, DiskReuse diskReuse) {
        var command = buildCreateCommand(validated.spec(), start, diskReuse);
        var name = validated.spec().name();
        if (command instanceof VmInput.CreateWithDisks request
                && !request.diskSource().vm().equals(name)
                && reader.supports(ClusterFeature.HANDOVER)) {
            var created = createByHandover(request);
            return toVmView(validated, start ? sender.send(name, new VmInput.Start()) : created);
        }
        return toVmView(validated, sender.send(name, command));
    }

    /** Only the deleted VM's own entity can decide between two VMs that want its disks. */
    private VmState createByHandover(VmInput.CreateWithDisks request) {
        var spec = request.spec();
        var oldName = request.diskSource().vm();
        var context = new VmDecisionContext(Instant.now(), "preview", reader.view());
        var disks =
                switch (VmStateMachine.decide(fetchConfirmedState(spec.name()), context, request)) {
                    case Decision.Rejected<VmEvent, ?>(var reason, var message) ->
                            throw new ProblemException(
                                    VmResource.toProblem(
                                            spec.name(), new Reply.Refused<>(reason, message)));
                    case Decision<VmEvent, ?> _ ->
                            new DiskReuse(true, request.ownerEpoch(), Optional.of(oldName))
                                    .select(request.diskSource().orphanedDisks())
                                    .getFirst();
                };
        var oldState = DiskReuse.requireDeleted(oldName, fetchConfirmedState(oldName));
        return new VmRenamer(this)
                .createWithDisksOf(oldName, oldState, new VmInput.HandOverDisks(spec, disks));
    }

    private VmInput.Request buildCreateCommand(VmSpec spec, boolean start, DiskReuse diskReuse) {
        if (!diskReuse.requested()) {
            return new VmInput.Create(spec, start);
        }
        var sourceVm = diskReuse.sourceVm().orElse(spec.name());
        var pendingFiles = HandlerGroup.supplyAsync(queries::diskFiles);
        var state = fetchConfirmedState(sourceVm);
        var files = HandlerGroup.await(pendingFiles);
        var availableDisks = DiskReuse.findAvailable(sourceVm, state, files, reader.vms());
        var selected = diskReuse.select(availableDisks.orphanedDisks());
        var withSources =
                selected.isEmpty()
                        ? spec
                        : RestoredDisks.keepIn(spec, spec.withDisks(selected.getFirst().disks()));
        DroppedImageCheck.rejectShrinking(withSources, sourceVm, selected, files);
        return diskReuse.toCreateRequest(withSources, start, availableDisks);
    }

    /**
     * Fails if the new specification would shrink a disk. This can happen if the specification
     * drops the image from which a disk was created, and gives a size instead.
     */
    void rejectShrinkingDisks(VmSpec desired) {
        var existing = lookUp(desired.name());
        var existingDisks =
                existing.map(vm -> DroppedImageCheck.reusableDisks(vm.vm())).orElse(List.of());
        if (DroppedImageCheck.dropsAnyImage(desired, existingDisks)) {
            DroppedImageCheck.rejectShrinking(
                    desired, desired.name(), existingDisks, queries.diskFiles());
        }
    }

    /**
     * Returns the new VM's view. It includes a warning if an earlier VM of the same name left disks
     * that were not reused.
     */
    VmView toVmView(ValidatedSpec validated, VmState state) {
        var view = VmView.of(validated.spec().name(), state, reader.view());
        boolean hasOrphanedDisks =
                state instanceof Present present
                        && !present.vm().diskHistory().orphanedDisks().isEmpty();
        var diskWarnings =
                hasOrphanedDisks
                        ? DiskReuse.unusedDisksWarning(state, queries.diskFiles()).stream()
                        : Stream.<String>empty();
        return view.withWarnings(
                Stream.concat(diskWarnings, validated.warnings().stream()).toList());
    }

    VmView toVmView(Present present) {
        return VmView.of(present, reader.view(), Optional.empty(), Optional.of(true));
    }
}
