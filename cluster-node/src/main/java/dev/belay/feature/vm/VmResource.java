package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.CopyCheck;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Role;
import dev.belay.decision.vm.lifecycle.VmDecisionContext;
import dev.belay.decision.vm.lifecycle.VmMigration;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.placement.ResourceConflicts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Json;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.TaskRegistry;
import dev.belay.input.EnumChoice;
import dev.belay.input.PlainText;
import dev.belay.model.DesiredState;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.WireNames;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.ChangePreview;
import dev.belay.spec.SpecYaml;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/**
 * Serves {@code /vms}. Changes are forwarded to the VM's entity, the actor that owns its state.
 * Responses indicate when this node's view may be stale, or when the outcome of a request is
 * unknown.
 */
public final class VmResource {
    public static final String NOTHING_CHANGED = " Nothing was changed.";
    private static final String TARGET_SERVER_HINT =
            "Specify the target server. List servers: belay server list, or GET /api/v1/servers.";
    private static final String LIST_VMS_HINT = "List VMs: belay vm list, or GET /api/v1/vms.";

    private static final int DEFAULT_CONSOLE_LINES = 100;
    private static final int MAX_CONSOLE_LINES = 10_000;

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final VmQueries queries;
    private final Caller caller;
    private final TaskRegistry tasks;
    private final Optional<Admission> admission;
    private final ReplyAwaiter replyAwaiter;
    private final VmCreationHandler creationHandler;
    private final VmChangeHandler changeHandler;

    /**
     * For imports, restores and adoption, which start no additional VM and must not be refused
     * halfway.
     */
    VmResource(ApiContext api, Caller caller) {
        this(api, caller, Optional.empty());
    }

    private VmResource(ApiContext api, Caller caller, Optional<Admission> admission) {
        this.admission = admission;
        this.reader = api.reader();
        this.entities = api.entities();
        this.queries = new VmQueries(api.reader(), api.servers());
        this.caller = caller;
        this.tasks = api.tasks();
        this.replyAwaiter = api.replyAwaiter();
        this.creationHandler =
                new VmCreationHandler(
                        reader,
                        entities,
                        queries,
                        replyAwaiter,
                        new PlacementValidator(reader),
                        api.limits().maxVms(),
                        this::admitAndSubmit,
                        specs -> admission.ifPresent(rules -> rules.rehearseStarts(specs)),
                        caller,
                        reader::vms);
        this.changeHandler = new VmChangeHandler(creationHandler, admission);
    }

    VmCreationHandler creationHandler() {
        return creationHandler;
    }

    /**
     * Registers the routes. Each request is handled by a new instance that is bound to its caller.
     */
    static void register(ApiContext api, RouteTable routes) {
        Function<HttpRequest, VmResource> resourceFor =
                request ->
                        new VmResource(
                                api, Caller.of(request), Optional.of(Admission.of(api, request)));
        routes.on("listVms", request -> resourceFor.apply(request).list(request));
        routes.on(
                "createVm", request -> resourceFor.apply(request).creationHandler.create(request));
        routes.on(
                "changeNamedVm",
                request -> resourceFor.apply(request).replaceSpecOfVmNamedInBody(request));
        routes.onWithPathParameter(
                "showVm", (vm, request) -> resourceFor.apply(request).show(vm, request));
        routes.onWithPathParameter(
                "changeVm", (vm, request) -> resourceFor.apply(request).replaceSpec(vm, request));
        routes.onWithPathParameter(
                "adjustVm", (vm, request) -> resourceFor.apply(request).patchSpec(vm, request));
        routes.onWithPathParameter(
                "showSpecification",
                (vm, request) -> resourceFor.apply(request).showSpec(vm, request));
        routes.onWithPathParameter(
                "discardPendingChanges",
                (vm, request) -> resourceFor.apply(request).discardPending(vm, request));
        routes.onWithPathParameter(
                "confirmVmData",
                (vm, request) -> resourceFor.apply(request).confirmData(vm, request));
        routes.onWithPathParameter(
                "renameVm", (vm, request) -> resourceFor.apply(request).rename(vm, request));
        routes.onWithPathParameter(
                "replaceVm", (vm, request) -> resourceFor.apply(request).replace(vm, request));
        routes.on("planVms", request -> resourceFor.apply(request).plan(request));
        routes.onWithPathParameter(
                "deleteVm", (vm, request) -> resourceFor.apply(request).delete(vm, request));
        routes.onWithPathParameter(
                "startVm", (vm, request) -> resourceFor.apply(request).start(vm, request));
        routes.onWithPathParameter(
                "stopVm", (vm, request) -> resourceFor.apply(request).stop(vm, request));
        routes.onWithPathParameter(
                "protectVm",
                (vm, request) -> resourceFor.apply(request).setProtectionLevel(vm, request));
        routes.onWithPathParameter(
                "rebootVm", (vm, request) -> resourceFor.apply(request).reboot(vm, request));
        routes.onWithPathParameter(
                "switchOverVm",
                (vm, request) -> resourceFor.apply(request).switchover(vm, request));
        routes.onWithPathParameter(
                "moveVm", (vm, request) -> resourceFor.apply(request).migrate(vm, request));
        routes.onWithPathParameter(
                "insertMedium",
                (vm, request) ->
                        resourceFor
                                .apply(request)
                                .insertIso(vm, RouteTable.lastSegment(request), request));
        routes.onWithPathParameter(
                "ejectMedium",
                (vm, request) ->
                        resourceFor
                                .apply(request)
                                .ejectIso(vm, RouteTable.lastSegment(request), request));
        routes.onWithPathParameter(
                "readConsole",
                (vm, request) -> resourceFor.apply(request).readConsole(vm, request));
        routes.onWithPathParameter(
                "listOutdatedCopies",
                (vm, request) -> resourceFor.apply(request).listOutdatedCopies(vm, request));
        routes.onWithPathParameter(
                "listFailovers",
                (vm, request) -> resourceFor.apply(request).listFailovers(vm, request));
    }

    /**
     * Returns the VM, or fails with a not-found problem. This method does not check permissions,
     * because the route has already done so.
     */
    public static Present requireVm(ApiContext api, VmName vm) {
        return new VmResource(api, Caller.ROOT).requireVm(vm);
    }

    private HttpResponse list(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var vms = reader.vms().stream().filter(vm -> caller.canAccess(vm.name())).toList();
        var transfersFuture = HandlerGroup.supplyAsync(() -> queries.transfers(vms));
        var progress = queries.progressEstimates(vms);
        var transfers = HandlerGroup.await(transfersFuture);
        var clusterView = reader.view().withEstimates(progress);
        return Responses.json(
                200,
                vms.stream()
                        .map(vm -> VmView.of(vm, clusterView).withTransferFrom(transfers))
                        .toList(),
                Responses.freshnessHeader(reader.isCaughtUp()));
    }

    private HttpResponse show(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var lookup = lookUpExisting(parseName(name));
        var vmView = detailedView(lookup.state(), lookup.isUpToDate());
        return Responses.json(
                200,
                vmView,
                Responses.freshnessHeader(lookup.isUpToDate()),
                VmChangeHandler.entityTag(lookup.state()).header());
    }

    private HttpResponse showSpec(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var state = requireCurrent(parseName(name));
        return Responses.yaml(
                        SpecYaml.forEditing(
                                Json.MAPPER.valueToTree(VmView.of(state, reader.view()))))
                .addHeader(VmChangeHandler.entityTag(state).header());
    }

    private HttpResponse discardPending(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return changeHandler.discardPending(requireCurrent(parseName(name)));
    }

    private HttpResponse confirmData(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        requireCopyChecks(reader);
        return submitAndRespond(name, new VmInput.ConfirmData());
    }

    private HttpResponse replace(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request, "start", ChangePreview.PARAMETER, Admission.OVERRIDE_PARAMETER);
        return new VmReplacer(creationHandler, admission.orElseThrow(), this::submit)
                .replace(
                        requireCurrent(parseName(name)),
                        (HttpEntity.Strict) request.entity(),
                        query);
    }

    private HttpResponse plan(HttpRequest request) {
        return new PlanHandler(creationHandler, admission.orElseThrow()).plan(request);
    }

    private HttpResponse rename(String name, HttpRequest request) {
        var to = QueryParameters.parseAndValidate(request, "to").text("to").orElse("");
        var state = requireCurrent(parseName(name));
        if (state.vm().isStandby()) {
            throw ProblemException.conflict(
                    "A standby has the name of its source." + NOTHING_CHANGED,
                    "Rename the VM at the other site.");
        }
        return new VmRenamer(creationHandler).rename(state, parseName(to));
    }

    /**
     * Returns the VM's API representation, including the live statistics that must be queried from
     * its servers.
     */
    private VmView detailedView(Present vm, boolean isUpToDate) {
        var statisticsFuture = HandlerGroup.supplyAsync(() -> queries.lockstepStatistics(vm));
        var transfersFuture = HandlerGroup.supplyAsync(() -> queries.transfers(List.of(vm)));
        var clockLagFuture = HandlerGroup.supplyAsync(() -> queries.clockLag(vm));
        var progress = queries.progressEstimates(List.of(vm));
        var vmView =
                VmView.of(
                                vm,
                                reader.view().withEstimates(progress),
                                HandlerGroup.await(statisticsFuture),
                                Optional.of(isUpToDate))
                        .withTransferFrom(HandlerGroup.await(transfersFuture));
        vmView =
                vmView.primary()
                        .flatMap(reader::latestReportOf)
                        .map(vmView::withProblemsFrom)
                        .orElse(vmView);
        return HandlerGroup.await(clockLagFuture).map(vmView::withClockLag).orElse(vmView);
    }

    private HttpResponse listFailovers(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var lookup = lookUpExisting(parseName(name));
        return Responses.json(
                200,
                FailoverView.listFor(lookup.state().vm()),
                Responses.freshnessHeader(lookup.isUpToDate()));
    }

    /**
     * Responds with the last lines of the console, sanitized for a terminal. If no server has a
     * console log, the body is empty and the {@code Belay-Server} header is omitted.
     */
    private HttpResponse readConsole(String name, HttpRequest request) {
        int lineCount =
                (int)
                        QueryParameters.parseAndValidate(request, "lines")
                                .number("lines", 1, MAX_CONSOLE_LINES)
                                .orElse(DEFAULT_CONSOLE_LINES);
        var lookup = lookUpExisting(parseName(name));
        var newestLog = queries.newestConsoleLog(lookup.state());
        return newestLog
                .map(console ->
                        Responses.text(
                                PlainText.sanitizedLastLines(console.text(), lineCount),
                                RawHeader.create("Belay-Server", console.server().value())))
                .orElseGet(() -> Responses.text(""));
    }

    private HttpResponse replaceSpecOfVmNamedInBody(HttpRequest request) {
        var query = parseChangeQuery(request);
        var change = VmChangeHandler.parseRequest(request);
        return updateSpec(change.spec().name(), request, query, change::applyTo);
    }

    private HttpResponse replaceSpec(String name, HttpRequest request) {
        var query = parseChangeQuery(request);
        var vm = parseName(name);
        return updateSpec(vm, request, query, VmChangeHandler.parseRequest(vm, request)::applyTo);
    }

    private HttpResponse patchSpec(String name, HttpRequest request) {
        var query = parseChangeQuery(request);
        return updateSpec(
                parseName(name),
                request,
                query,
                SpecPatch.read((HttpEntity.Strict) request.entity())::applyTo);
    }

    private static QueryParameters parseChangeQuery(HttpRequest request) {
        return QueryParameters.parseAndValidate(
                request,
                Admission.OVERRIDE_PARAMETER,
                ChangePreview.PARAMETER,
                PlanHandler.ALONE_PARAMETER);
    }

    private HttpResponse insertIso(String name, String driveName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request);
        return updateSpec(
                parseName(name),
                request,
                query,
                CdromChange.read(driveName, (HttpEntity.Strict) request.entity())::applyTo);
    }

    private HttpResponse ejectIso(String name, String driveName, HttpRequest request) {
        var query = QueryParameters.parseAndValidate(request);
        return updateSpec(
                parseName(name),
                request,
                query,
                new CdromChange(driveName, Optional.empty())::applyTo);
    }

    private HttpResponse updateSpec(
            VmName vm, HttpRequest request, QueryParameters query, UnaryOperator<VmSpec> change) {
        caller.requireAccess(vm);
        var state = requireCurrent(vm);
        VmChangeHandler.entityTag(state).requireMatch(request, "VM '%s'".formatted(vm));
        var currentSpec = state.vm().requestedSpec();
        var desiredSpec =
                ImageResolver.of(reader)
                        .resolve(change.apply(currentSpec), Optional.of(currentSpec));
        caller.requirePermitted(
                desiredSpec, Optional.of(currentSpec), caller.accessibleVms(reader));
        return query.flag(ChangePreview.PARAMETER, false)
                ? (PlanHandler.isAlone(query)
                                ? new VmChangeHandler(
                                        creationHandler.withoutOtherVms(), Optional.empty())
                                : changeHandler)
                        .preview(state, desiredSpec)
                : changeHandler.apply(state, desiredSpec);
    }

    /** Returns the VM's state as its entity has confirmed it. */
    private Present requireCurrent(VmName vm) {
        var lookup = lookUpExisting(vm);
        if (!lookup.isUpToDate()) {
            throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
        }
        return lookup.state();
    }

    private HttpResponse listOutdatedCopies(String name, HttpRequest request) {
        boolean listsAll = QueryParameters.parseAndValidate(request, "all").flag("all", false);
        if (listsAll) {
            requireCopyChecks(reader);
        }
        var survey = surveyCopies(name);
        return Responses.json(200, listsAll ? new CopyChoice(survey).toView() : survey.toView());
    }

    static void requireCopyChecks(ClusterReader reader) {
        if (!reader.supports(ClusterFeature.COPY_CHECKS)) {
            throw ProblemException.conflict(
                    ReplyAwaiter.asSentence(
                                    reader.unsupportedReason(CopyCheck.sound(0))
                                            .orElse("The cluster's update has not finished"))
                            + NOTHING_CHANGED,
                    "Update all nodes, and then run: belay update --finish");
        }
    }

    private OutdatedCopySurvey surveyCopies(String name) {
        return OutdatedCopySurvey.take(
                requireCurrent(parseName(name)), reader, queries.serverQueries());
    }

    private HttpResponse start(String name, HttpRequest request) {
        var query =
                QueryParameters.parseAndValidate(
                        request,
                        "bootFrom",
                        "fromOutdatedCopy",
                        "copyOn",
                        Admission.OVERRIDE_PARAMETER);
        var driveName = query.text("bootFrom").map(QueryParameters::toDisplayText);
        var copyServer = query.text("fromOutdatedCopy");
        var chosenServer = query.text("copyOn");
        if (Stream.of(driveName, copyServer, chosenServer).filter(Optional::isPresent).count()
                > 1) {
            throw ProblemException.invalidParameter(
                    "'bootFrom', 'fromOutdatedCopy' and 'copyOn' cannot be combined."
                            + NOTHING_CHANGED,
                    "Specify only one of them.");
        }
        rejectIfDiskIsInUse(parseName(name));
        if (chosenServer.isPresent()) {
            requireCopyChecks(reader);
            return submitAndRespond(
                    name, new CopyChoice(surveyCopies(name)).requestFor(chosenServer.get()));
        }
        if (copyServer.isPresent()) {
            return submitAndRespond(name, surveyCopies(name).requestFor(copyServer.get()));
        }
        return submitAndRespond(
                name,
                driveName.isPresent()
                        ? new VmInput.StartFromCd(driveName.get())
                        : new VmInput.Start());
    }

    /**
     * Rejects a start while another VM uses one of the disks. If two starts race past this check,
     * the lock on the disk file makes the second start fail (safety rule 21).
     */
    private void rejectIfDiskIsInUse(VmName name) {
        reader.vms().stream()
                .filter(VmState.Stopped.class::isInstance)
                .map(Present::vm)
                .filter(vm -> vm.spec().name().equals(name))
                .flatMap(vm -> ResourceConflicts.findVmUsingDisksOf(vm, reader.vms()).stream())
                .findFirst()
                .ifPresent(otherVm -> {
                    throw ProblemException.conflict(
                            "VM '%s' cannot start because %s is using one of its disks."
                                            .formatted(name, caller.describeVm(otherVm))
                                    + NOTHING_CHANGED,
                            caller.canAccess(otherVm)
                                    ? "Stop the other VM first: belay vm stop %s --wait"
                                            .formatted(otherVm)
                                    : "Ask an admin to stop the other VM first.");
                });
    }

    private HttpResponse stop(String name, HttpRequest request) {
        return submitAndRespond(
                name,
                new VmInput.Stop(
                        QueryParameters.parseAndValidate(request, "kill").flag("kill", false)));
    }

    private HttpResponse reboot(String name, HttpRequest request) {
        var vm = parseName(name);
        boolean kill =
                QueryParameters.parseAndValidate(request, "kill", Admission.OVERRIDE_PARAMETER)
                        .flag("kill", false);
        var current = requireVm(vm);
        if (!(current instanceof VmState.Stopped)) {
            admission.ifPresent(rules ->
                    rules.rehearse(current, List.of(new VmInput.Stop(kill), new VmInput.Start())));
        }
        var state =
                new VmReboot(
                                vm,
                                this::submit,
                                () -> requireVm(vm),
                                reader.supports(ClusterFeature.REBOOT_REQUESTS))
                        .run(kill);
        return Responses.json(202, VmView.of(vm, state, reader.view()));
    }

    /**
     * Deletes a VM. Only an admin may delete an adopted VM (a libvirt VM that Belay protects in
     * place).
     */
    private HttpResponse delete(String name, HttpRequest request) {
        if (caller.permissions().role() != Role.ADMIN
                && reader.vms().stream()
                        .map(vm -> vm.spec())
                        .anyMatch(spec ->
                                spec.name().value().equals(name) && spec.adopted().isPresent())) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Deleting an adopted VM removes it from libvirt, which requires the admin role"));
        }
        return submitAndRespond(
                name,
                new VmInput.Delete(
                        QueryParameters.parseAndValidate(request, "force").flag("force", false)));
    }

    private HttpResponse setProtectionLevel(String name, HttpRequest request) {
        return submitAndRespond(
                name,
                new VmInput.SetProtectionLevel(
                        QueryParameters.parseAndValidate(
                                        request, "level", Admission.OVERRIDE_PARAMETER)
                                .requiredChoice("level", EnumChoice.LEVEL)));
    }

    private HttpResponse switchover(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var response = submitAndRespond(name, new VmInput.Switchover());
        // The request causes no event at once, so it has no audit record.
        tasks.recordDone(request, "Request a switchover of " + name, Optional.of(parseName(name)));
        return response;
    }

    private HttpResponse migrate(String name, HttpRequest request) {
        var to =
                QueryParameters.parseAndValidate(request, "to", Admission.OVERRIDE_PARAMETER)
                        .text("to");
        if (to.isEmpty()) {
            return submitAndRespond(
                    name, new VmInput.Migrate(chooseMigrationTarget(parseName(name))));
        }
        return submitAndRespond(
                name,
                new VmInput.Migrate(
                        reader.nodes().stream()
                                .filter(node -> to.filter(node.name().value()::equals).isPresent())
                                .findFirst()
                                .map(VmResource::requireServer)
                                .orElseThrow(() -> noSuchServer(to.get()))));
    }

    private static ServerName requireServer(NodeInfo node) {
        if (!node.role().equals("server")) {
            throw ProblemException.invalidParameter(
                    "Node '%s' is a witness and does not run VMs.".formatted(node.name())
                            + NOTHING_CHANGED,
                    TARGET_SERVER_HINT);
        }
        return node.name();
    }

    private static ProblemException noSuchServer(String name) {
        return ProblemException.invalidParameter(
                "There is no server '%s'.".formatted(QueryParameters.toDisplayText(name))
                        + NOTHING_CHANGED,
                TARGET_SERVER_HINT);
    }

    private ServerName chooseMigrationTarget(VmName vm) {
        return VmMigration.chooseTarget(
                        requireVm(vm), new VmDecisionContext(Instant.now(), "", reader.view()))
                .orElseThrow(() ->
                        ProblemException.conflict(
                                "There is no other server to migrate to." + NOTHING_CHANGED,
                                "Add a server first."));
    }

    private HttpResponse submitAndRespond(String name, VmInput.Request command) {
        var vm = parseName(name);
        boolean killsGuest =
                command.equals(new VmInput.Stop(true)) || command.equals(new VmInput.Delete(true));
        var warnings =
                reader.vms().stream()
                        .map(Present::vm)
                        .filter(candidate ->
                                killsGuest
                                        && candidate.spec().name().equals(vm)
                                        && !candidate.jobs().isEmpty())
                        .map(candidate ->
                                "Powering off the VM aborts %s."
                                        .formatted(DiskJobConflicts.describeJobs(candidate)))
                        .toList();
        var state = admitAndSubmit(vm, command);
        return Responses.json(202, VmView.of(vm, state, reader.view()).withWarnings(warnings));
    }

    private VmState admitAndSubmit(VmName vm, VmInput.Request request) {
        return admission.isPresent()
                ? admission.get().admitAndSend(vm, request, this::submit)
                : submit(vm, request);
    }

    private VmState submit(VmName vm, VmInput.Request request) {
        // To clients, both kinds of change are the same request, and so are these creations.
        var type =
                request instanceof VmInput.ChangeOrDefer
                        ? VmInput.ChangeSpec.class
                        : request instanceof VmInput.CompleteRename
                                ? VmInput.CreateWithDisks.class
                                : request.getClass();
        var requestInfo =
                new ReplyAwaiter.RequestInfo(
                        "%s for vm %s".formatted(WireNames.of(type), vm),
                        "/api/v1/vms/" + vm,
                        retryAdvice(request),
                        !(request instanceof VmInput.Delete
                                || request instanceof VmInput.Reboot
                                || request instanceof VmInput.Revert
                                || request instanceof VmInput.UndoRevert
                                || request instanceof VmInput.StartFromOutdatedCopy
                                || request instanceof VmInput.Switchover));
        return replyAwaiter.await(
                requestInfo,
                entities.request(vm, request, caller.auditRecordForType(type)),
                () -> entities.lookUp(vm).thenApply(lookup -> stateIfApplied(request, lookup)),
                refusal -> toProblem(vm, refusal));
    }

    /**
     * Returns the VM's state if that state proves that the request was applied. The lookup must be
     * up to date, and the request must have a visible effect on the state.
     */
    private static Optional<VmState> stateIfApplied(
            VmInput.Request request, EntityRequests.VmLookup lookup) {
        boolean isApplied =
                lookup.upToDate()
                        && lookup.state() instanceof Present present
                        && switch (request) {
                            case VmInput.Start _ -> present.vm().desired() == DesiredState.RUNNING;
                            case VmInput.Stop(var kill) ->
                                    !present.vm().isMeantToRun()
                                            && (!kill || present instanceof VmState.Stopped);
                            case VmInput.SetProtectionLevel(var level) ->
                                    present.spec().level() == level;
                            case VmInput.ChangeSpec(var spec, _) -> present.spec().equals(spec);
                            case VmInput.ChangeOrDefer(var spec, _) ->
                                    present.vm().requestedSpec().equals(spec);
                            case VmInput.StartFromOutdatedCopy start ->
                                    present.vm().upToDateServers().contains(start.server())
                                            && present.vm()
                                                    .diskHistory()
                                                    .predecessorEpoch()
                                                    .equals(start.baseEpoch());
                            case VmInput.Migrate(var to) -> isOnOrMigratingTo(present, to);
                            case VmInput.Create _,
                                    VmInput.CreateWithDisks _,
                                    VmInput.Reboot _,
                                    VmInput.CancelReboot _,
                                    VmInput.Revert _,
                                    VmInput.UndoRevert _,
                                    VmInput.StartFromCd _,
                                    VmInput.BeginDiskJob _,
                                    VmInput.CopyReport _,
                                    VmInput.ReportSharedDisks _,
                                    VmInput.Delete _,
                                    VmInput.Rename _,
                                    VmInput.KeepHardware _,
                                    VmInput.Site _,
                                    VmInput.HandOverDisks _,
                                    VmInput.CompleteRename _,
                                    VmInput.Switchover _ ->
                                    false;
                        };
        return isApplied ? Optional.of(lookup.state()) : Optional.empty();
    }

    private static boolean isOnOrMigratingTo(Present state, ServerName to) {
        return state.vm()
                .migrationTarget()
                .or(() -> ReplicaIds.current(state).map(ReplicaId::server))
                .filter(to::equals)
                .isPresent();
    }

    static Problem toProblem(VmName vm, Reply.Refused<VmState> refusal) {
        var detail = ReplyAwaiter.asSentence(refusal.message()) + NOTHING_CHANGED;
        return switch (refusal.reason()) {
            case NOT_FOUND -> notFound(vm);
            case EXISTS ->
                    new Problem(
                            Code.NAME_TAKEN,
                            detail,
                            "Inspect the existing VM: belay vm show %s, or GET /api/v1/vms/%s. Change it with belay vm change -f <file>, or choose another name."
                                    .formatted(vm, vm));
            case CONFLICT ->
                    new Problem(
                            Code.CONFLICT,
                            detail,
                            "Check the VM's status: belay vm show %s, or the 'explanation' field of GET /api/v1/vms/%s."
                                    .formatted(vm, vm));
            case UNSUPPORTED -> unsupported(detail);
        };
    }

    private static String retryAdvice(VmInput.Request request) {
        return switch (request) {
            case VmInput.KeepHardware(var startOrStop) -> retryAdvice(startOrStop);
            case VmInput.HandOverDisks _, VmInput.CompleteRename _ ->
                    "If the disks were handed over, Belay creates the VM within a minute";
            case VmInput.Rename _ ->
                    "If the VM is gone, Belay creates it under the new name within a minute";
            case VmInput.ChangeSpec _, VmInput.ChangeOrDefer _ ->
                    "Retrying is safe: applying the same specification again has no effect";
            case VmInput.Create _, VmInput.CreateWithDisks _ ->
                    "Retrying is safe: if the VM was created, the retry fails with 'name-taken'";
            case VmInput.Start _, VmInput.StartFromCd _ ->
                    "Retrying is safe: starting a VM that is already started has no effect";
            case VmInput.Stop _ ->
                    "Retrying is safe: stopping a VM that is already stopped has no effect";
            case VmInput.SetProtectionLevel _ ->
                    "Retrying is safe: setting the same protection level again has no effect";
            case VmInput.Migrate _ ->
                    "Retrying is safe: a VM that is already on the target server stays there";
            case VmInput.UndoRevert _ ->
                    "Do not retry without checking: a second undo switches back to the disks that the revert created";
            case VmInput.StartFromOutdatedCopy _ ->
                    "Retrying is safe: if the copy was chosen, the retry fails with 'conflict'";
            case VmInput.BeginDiskJob _,
                    VmInput.ReportSharedDisks _,
                    VmInput.Site _,
                    VmInput.CopyReport _ ->
                    "Retrying is safe";
            case VmInput.Reboot _, VmInput.CancelReboot _ ->
                    "Do not retry without checking: the VM may be rebooting already";
            case VmInput.Revert _ ->
                    "Do not retry without checking: a second revert discards what the VM wrote since the first";
            case VmInput.Switchover _ ->
                    "Do not retry without checking: if the switchover succeeded, a retry switches the VM back";
            case VmInput.Delete _ ->
                    "Retrying is safe unless a new VM with this name has been created since: if the VM was deleted, the retry fails with 'vm-not-found'";
        };
    }

    private record ExistingVm(Present state, boolean isUpToDate) {}

    Present requireVm(VmName vm) {
        return lookUpExisting(vm).state();
    }

    private ExistingVm lookUpExisting(VmName vm) {
        var lookup = replyAwaiter.awaitOrThrowNotResponding(entities.lookUp(vm));
        if (lookup.state() instanceof Present present) {
            return new ExistingVm(present, lookup.upToDate());
        }
        throw new ProblemException(notFound(vm));
    }

    static Problem unsupported(String detail) {
        return new Problem(Code.UNSUPPORTED, detail, "Correct the request and try again.");
    }

    private static Problem notFound(VmName vm) {
        return new Problem(
                Code.VM_NOT_FOUND, "There is no VM named '%s'.".formatted(vm), LIST_VMS_HINT);
    }

    public static VmName parseName(String text) {
        try {
            return new VmName(text);
        } catch (IllegalArgumentException e) {
            throw ProblemException.invalidParameter(
                    ExceptionMapper.summarize(e) + ".", LIST_VMS_HINT);
        }
    }
}
