package dev.belay.feature.vm;

import dev.belay.model.WireNames;
import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.NodeInfo;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Role;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.fit.ResourceConflicts;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Faults;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RouteTable;
import dev.belay.input.Choice;
import dev.belay.input.PlainText;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;

/**
 * {@code /vms}: reads from this node, carries requests to the VM's entity, and says honestly when
 * it does not know.
 */
public final class VmResource {
    public static final String UNCHANGED = " Nothing was changed.";
    private static final String WHICH_SERVER =
            "Specify the target server. List servers: belay server list, or GET /api/v1/servers.";
    private static final String EXISTING = "List VMs: belay vm list, or GET /api/v1/vms.";

    private static final int LINES = 100;
    private static final int MOST_LINES = 10_000;

    private final ClusterReader reader;
    private final EntityRequests entities;
    private final VmQueries queries;
    private final Caller caller;
    private final Carrier carrier;
    private final VmCreation creation;
    private final VmChange changes;

    /**
     * @param caller whose requests it carries
     */
    VmResource(ApiContext api, Caller caller) {
        this.reader = api.reader();
        this.entities = api.entities();
        this.queries = new VmQueries(api.reader(), api.servers());
        this.caller = caller;
        this.carrier = api.carrier();
        this.creation =
                new VmCreation(
                        reader,
                        entities,
                        queries,
                        carrier,
                        new ServerFit(reader),
                        api.limits().vms(),
                        this::carry,
                        caller);
        this.changes = new VmChange(creation);
    }

    VmCreation creation() {
        return creation;
    }

    /** Each request gets an instance for its caller. */
    static void register(ApiContext api, RouteTable routes) {
        Function<HttpRequest, VmResource> vms = request -> new VmResource(api, Caller.of(request));
        routes.on("listVms", r -> vms.apply(r).list(r));
        routes.on("createVm", r -> vms.apply(r).creation.create(r));
        routes.on("changeNamedVm", r -> vms.apply(r).change(r));
        routes.onNamed("showVm", (vm, r) -> vms.apply(r).show(vm, r));
        routes.onNamed("changeVm", (vm, r) -> vms.apply(r).change(vm, r));
        routes.onNamed("adjustVm", (vm, r) -> vms.apply(r).adjust(vm, r));
        routes.onNamed("deleteVm", (vm, r) -> vms.apply(r).delete(vm, r));
        routes.onNamed("startVm", (vm, r) -> vms.apply(r).start(vm, r));
        routes.onNamed("stopVm", (vm, r) -> vms.apply(r).stop(vm, r));
        routes.onNamed("protectVm", (vm, r) -> vms.apply(r).protect(vm, r));
        routes.onNamed("rebootVm", (vm, r) -> vms.apply(r).reboot(vm, r));
        routes.onNamed("switchOverVm", (vm, r) -> vms.apply(r).switchover(vm, r));
        routes.onNamed("moveVm", (vm, r) -> vms.apply(r).move(vm, r));
        routes.onNamed(
                "insertMedium", (vm, r) -> vms.apply(r).insert(vm, RouteTable.lastSegment(r), r));
        routes.onNamed(
                "ejectMedium", (vm, r) -> vms.apply(r).eject(vm, RouteTable.lastSegment(r), r));
        routes.onNamed("readConsole", (vm, r) -> vms.apply(r).console(vm, r));
        routes.onNamed("listFailovers", (vm, r) -> vms.apply(r).failovers(vm, r));
    }

    /**
     * Finds a VM, or fails with the problem that there is none. The route's role was checked
     * before.
     */
    public static Present find(ApiContext api, VmName vm) {
        return new VmResource(api, Caller.ROOT).present(vm);
    }

    private HttpResponse list(HttpRequest request) {
        Query.of(request);
        var vms =
                reader.vms().stream()
                        .filter(vm -> caller.mayAskFor(vm.vm().spec().name()))
                        .toList();
        var pending = Handlers.start(() -> queries.transfers(vms));
        var outlook = queries.outlook(vms);
        var transfers = Handlers.await(pending);
        var view = reader.view().with(outlook);
        return Answers.json(
                200,
                vms.stream().map(vm -> VmView.of(vm, view).withTransferFrom(transfers)).toList(),
                Answers.current(reader.isCurrent()));
    }

    private HttpResponse show(String name, HttpRequest request) {
        Query.of(request);
        var vm = existing(name(name));
        var view = measured(vm.state(), vm.current());
        return Answers.json(200, view, Answers.current(vm.current()));
    }

    /** A VM with what only its servers know. */
    private VmView measured(Present vm, boolean current) {
        var figures = Handlers.start(() -> queries.lockstep(vm));
        var transfers = Handlers.start(() -> queries.transfers(List.of(vm)));
        var lag = Handlers.start(() -> queries.clockLag(vm));
        var outlook = queries.outlook(List.of(vm));
        var view =
                VmView.of(
                                vm,
                                reader.view().with(outlook),
                                Handlers.await(figures),
                                Optional.of(current))
                        .withTransferFrom(Handlers.await(transfers));
        view = view.primary().flatMap(reader::report).map(view::withProblemsFrom).orElse(view);
        return Handlers.await(lag).map(view::withClockLag).orElse(view);
    }

    private HttpResponse failovers(String name, HttpRequest request) {
        Query.of(request);
        var vm = existing(name(name));
        return Answers.json(200, FailoverView.all(vm.state().vm()), Answers.current(vm.current()));
    }

    /**
     * Answers with the last lines of the console, fit for a terminal. If no server has any, the
     * answer is empty and names no server.
     */
    private HttpResponse console(String name, HttpRequest request) {
        int lines = (int) Query.of(request, "lines").number("lines", 1, MOST_LINES).orElse(LINES);
        var vm = existing(name(name));
        var found = queries.console(vm.state());
        return found.map(console ->
                        Answers.text(
                                PlainText.lastLines(console.text(), lines),
                                RawHeader.create("Belay-Server", console.server().value())))
                .orElseGet(() -> Answers.text(""));
    }

    /** Changes the VM that the specification names to what it says. */
    private HttpResponse change(HttpRequest request) {
        Query.of(request);
        var wish = VmChange.read(request);
        return change(wish.spec().name(), wish::of);
    }

    private HttpResponse change(String name, HttpRequest request) {
        Query.of(request);
        var vm = name(name);
        return change(vm, VmChange.read(vm, request)::of);
    }

    /** Changes only what the body names. */
    private HttpResponse adjust(String name, HttpRequest request) {
        Query.of(request);
        return change(name(name), SpecPatch.read((HttpEntity.Strict) request.entity())::applyTo);
    }

    /** Puts a medium into one of its CD drives, also while it runs. */
    private HttpResponse insert(String name, String drive, HttpRequest request) {
        Query.of(request);
        return change(
                name(name), CdromChange.read(drive, (HttpEntity.Strict) request.entity())::in);
    }

    private HttpResponse eject(String name, String drive, HttpRequest request) {
        Query.of(request);
        return change(name(name), new CdromChange(drive, Optional.empty())::in);
    }

    private HttpResponse change(VmName vm, UnaryOperator<VmSpec> wish) {
        caller.mustBeFor(vm);
        var there = existing(vm);
        if (!there.current()) {
            throw new ProblemException(Faults.notAnswering(new TimeoutException()));
        }
        var now = there.state().vm().spec();
        var wished = ImageResolver.of(reader).in(wish.apply(now), Optional.of(now));
        caller.mustBeAllowed(wished, Optional.of(now), caller.theirs(reader));
        return changes.of(there.state(), wished);
    }

    private HttpResponse start(String name, HttpRequest request) {
        var drive = Query.of(request, "bootFrom").text("bootFrom").map(Query::shown);
        refuseIfDiskIsLent(name(name));
        return change(
                name,
                drive.isPresent() ? new VmInput.StartFromCd(drive.get()) : new VmInput.Start());
    }

    /** Whoever overtakes this look is stopped by the lock on the disk's file (safety.md 21). */
    private void refuseIfDiskIsLent(VmName name) {
        reader.vms().stream()
                .filter(VmState.Stopped.class::isInstance)
                .map(Present::vm)
                .filter(vm -> vm.spec().name().equals(name))
                .flatMap(vm -> ResourceConflicts.borrower(vm, reader.vms()).stream())
                .findFirst()
                .ifPresent(other -> {
                    throw new ProblemException(
                            Code.CONFLICT,
                            "VM '%s' cannot start because %s is using one of its disks."
                                            .formatted(name, caller.shown(other))
                                    + UNCHANGED,
                            caller.mayAskFor(other)
                                    ? "Stop the other VM first: belay vm stop %s --wait"
                                            .formatted(other)
                                    : "Ask an admin to stop the other VM first.");
                });
    }

    private HttpResponse stop(String name, HttpRequest request) {
        return change(name, new VmInput.Stop(Query.of(request, "kill").flag("kill", false)));
    }

    private HttpResponse reboot(String name, HttpRequest request) {
        var vm = name(name);
        boolean kill = Query.of(request, "kill").flag("kill", false);
        var state = new VmReboot(vm, this::carry, () -> present(vm)).run(kill);
        return Answers.json(202, VmView.of(vm, state, reader.view()));
    }

    private HttpResponse delete(String name, HttpRequest request) {
        if (caller.may().role() != Role.ADMIN
                && reader.vms().stream()
                        .map(vm -> vm.vm().spec())
                        .anyMatch(spec ->
                                spec.name().value().equals(name) && spec.adopted().isPresent())) {
            throw new ProblemException(
                    Caller.forbidden(
                            "Deleting an adopted VM removes it from libvirt, which requires the admin role"));
        }
        return change(name, new VmInput.Delete(Query.of(request, "force").flag("force", false)));
    }

    private HttpResponse protect(String name, HttpRequest request) {
        return change(
                name,
                new VmInput.Protect(Query.of(request, "level").choice("level", Choice.LEVEL)));
    }

    private HttpResponse switchover(String name, HttpRequest request) {
        Query.of(request);
        return change(name, new VmInput.Switchover());
    }

    private HttpResponse move(String name, HttpRequest request) {
        var to = Query.of(request, "to").text("to");
        return change(
                name,
                new VmInput.Move(
                        reader.nodes().stream()
                                .filter(node -> to.filter(node.name().value()::equals).isPresent())
                                .findFirst()
                                .map(VmResource::server)
                                .orElseThrow(() -> noSuchServer(to))));
    }

    private static ServerName server(NodeInfo node) {
        if (!node.role().equals("server")) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Node '%s' is a witness and does not run VMs.".formatted(node.name())
                            + UNCHANGED,
                    WHICH_SERVER);
        }
        return node.name();
    }

    private static ProblemException noSuchServer(Optional<String> name) {
        return new ProblemException(
                Code.INVALID_PARAMETER,
                name.map(word -> "There is no server '%s'.".formatted(Query.shown(word)))
                                .orElse("The query parameter 'to' is missing.")
                        + UNCHANGED,
                WHICH_SERVER);
    }

    private HttpResponse change(String name, VmInput.Request wish) {
        var vm = name(name);
        boolean kills =
                wish.equals(new VmInput.Stop(true)) || wish.equals(new VmInput.Delete(true));
        var warnings =
                reader.vms().stream()
                        .map(Present::vm)
                        .filter(one ->
                                kills && one.spec().name().equals(vm) && !one.jobs().isEmpty())
                        .map(one ->
                                "Powering off the VM aborts %s.".formatted(DiskHolds.titles(one)))
                        .toList();
        var state = carry(vm, wish);
        return Answers.json(202, VmView.of(vm, state, reader.view()).withWarnings(warnings));
    }

    private VmState carry(VmName vm, VmInput.Request request) {
        var wish =
                new Carrier.Wish(
                        "%s for vm %s".formatted(WireNames.of(request.getClass()), vm),
                        "/api/v1/vms/" + vm,
                        repeat(request),
                        !(request instanceof VmInput.Delete
                                || request instanceof VmInput.Revert
                                || request instanceof VmInput.UndoRevert
                                || request instanceof VmInput.Switchover));
        return carrier.carry(
                wish,
                entities.request(vm, request, caller.asks(request)),
                () -> entities.show(vm).thenApply(shown -> carriedOut(request, shown)),
                refused -> refused(vm, refused));
    }

    /**
     * The VM's state, if it shows that the request was carried out. Only the VM's entity can tell
     * that, and only of a wish that is part of its state.
     */
    private static Optional<VmState> carriedOut(
            VmInput.Request request, EntityRequests.Shown shown) {
        boolean isSo =
                shown.current()
                        && shown.state() instanceof Present present
                        && switch (request) {
                            case VmInput.Start _ -> present.vm().desired() == Desired.RUNNING;
                            case VmInput.Stop(var kill) ->
                                    present.vm().desired() == Desired.STOPPED
                                            && (!kill || present instanceof VmState.Stopped);
                            case VmInput.Protect(var level) -> present.vm().spec().level() == level;
                            case VmInput.Change(var spec, _) -> present.vm().spec().equals(spec);
                            case VmInput.Move(var to) -> isAtOrGoesTo(present, to);
                            case VmInput.Create _,
                                    VmInput.CreateWithDisks _,
                                    VmInput.Revert _,
                                    VmInput.UndoRevert _,
                                    VmInput.StartFromCd _,
                                    VmInput.HoldDisks _,
                                    VmInput.Delete _,
                                    VmInput.Switchover _ ->
                                    false;
                        };
        return isSo ? Optional.of(shown.state()) : Optional.empty();
    }

    private static boolean isAtOrGoesTo(Present vm, ServerName to) {
        return vm.vm()
                .place()
                .or(() -> Rights.right(vm).map(RunRight::server))
                .filter(to::equals)
                .isPresent();
    }

    private static Problem refused(VmName vm, Reply.Refused<VmState> refused) {
        var detail = Carrier.sentence(refused.message()) + UNCHANGED;
        return switch (refused.reason()) {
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

    private static String repeat(VmInput.Request wish) {
        return switch (wish) {
            case VmInput.Change _ ->
                    "Retrying is safe: applying the same specification again has no effect";
            case VmInput.Create _, VmInput.CreateWithDisks _ ->
                    "Retrying is safe: if the VM was created, the retry fails with 'name-taken'";
            case VmInput.Start _, VmInput.StartFromCd _ ->
                    "Retrying is safe: starting a VM that is already started has no effect";
            case VmInput.Stop _ ->
                    "Retrying is safe: stopping a VM that is already stopped has no effect";
            case VmInput.Protect _ ->
                    "Retrying is safe: setting the same protection level again has no effect";
            case VmInput.Move _ ->
                    "Retrying is safe: a VM that is already on the target server stays there";
            case VmInput.UndoRevert _ ->
                    "Do not retry without checking: a second undo returns to the reverted disks";
            case VmInput.HoldDisks _ -> "Retrying is safe";
            case VmInput.Revert _ ->
                    "Do not retry without checking: a second revert discards what the VM wrote since the first";
            case VmInput.Switchover _ ->
                    "Do not retry without checking: if the switchover succeeded, a retry switches the VM back";
            case VmInput.Delete _ ->
                    "Retrying is safe unless a new VM with this name has been created since: if the VM was deleted, the retry fails with 'vm-not-found'";
        };
    }

    /** See {@link EntityRequests.Shown}. */
    private record Existing(Present state, boolean current) {}

    /** The VM, or the problem that there is none. */
    Present present(VmName vm) {
        return existing(vm).state();
    }

    private Existing existing(VmName vm) {
        var shown = carrier.answered(entities.show(vm));
        if (shown.state() instanceof Present present) {
            return new Existing(present, shown.current());
        }
        throw new ProblemException(notFound(vm));
    }

    static Problem unsupported(String detail) {
        return new Problem(Code.UNSUPPORTED, detail, "Correct the request and try again.");
    }

    private static Problem notFound(VmName vm) {
        return new Problem(Code.VM_NOT_FOUND, "There is no VM named '%s'.".formatted(vm), EXISTING);
    }

    public static VmName name(String text) {
        try {
            return new VmName(text);
        } catch (IllegalArgumentException e) {
            throw new ProblemException(Code.INVALID_PARAMETER, Faults.told(e) + ".", EXISTING);
        }
    }
}
