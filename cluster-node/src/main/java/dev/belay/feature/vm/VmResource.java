package dev.belay.feature.vm;

import dev.belay.admin.Admin;
import dev.belay.admin.Admin.Outcome;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.ResourceConflicts;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.Answers;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Faults;
import dev.belay.http.Limits;
import dev.belay.http.Problem;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.input.Choice;
import dev.belay.input.PlainText;
import dev.belay.model.Desired;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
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

    private final Admin admin;
    private final Caller caller;
    private final Carrier carrier;
    private final VmCreation creation;
    private final VmChange changes;

    /**
     * @param caller whose requests it carries
     */
    public VmResource(Admin admin, Limits limits, Caller caller) {
        this.admin = admin;
        this.caller = caller;
        this.carrier = new Carrier(limits.patience());
        this.creation =
                new VmCreation(
                        admin, carrier, new ServerFit(admin), limits.vms(), this::carry, caller);
        this.changes = new VmChange(admin, creation);
    }

    public CompletionStage<HttpResponse> list(HttpRequest request) {
        Query.of(request);
        var vms =
                admin.vms().stream().filter(vm -> caller.mayAskFor(vm.vm().spec().name())).toList();
        return admin.outlook(vms)
                .thenApply(outlook -> {
                    var view = admin.view().with(outlook);
                    return Answers.json(
                            200,
                            vms.stream().map(vm -> VmView.of(vm, view)).toList(),
                            Answers.current(admin.isCurrent()));
                });
    }

    public CompletionStage<HttpResponse> show(String name, HttpRequest request) {
        Query.of(request);
        return existing(name(name))
                .thenCompose(vm ->
                        measured(vm.state(), vm.current())
                                .thenApply(view ->
                                        Answers.json(200, view, Answers.current(vm.current()))));
    }

    /** A VM with what only its servers know. */
    private CompletionStage<VmView> measured(Present vm, boolean current) {
        return admin.lockstep(vm)
                .thenCombine(
                        admin.outlook(List.of(vm)),
                        (figures, outlook) ->
                                VmView.of(
                                        vm,
                                        admin.view().with(outlook),
                                        figures,
                                        Optional.of(current)))
                .thenCombine(
                        admin.clockLag(vm),
                        (view, lag) -> lag.map(view::withClockLag).orElse(view));
    }

    public CompletionStage<HttpResponse> failovers(String name, HttpRequest request) {
        Query.of(request);
        return existing(name(name))
                .thenApply(vm ->
                        Answers.json(
                                200,
                                FailoverView.all(vm.state().vm()),
                                Answers.current(vm.current())));
    }

    /**
     * Answers with the last lines of the console, fit for a terminal. If no server has any, the
     * answer is empty and names no server.
     */
    public CompletionStage<HttpResponse> console(String name, HttpRequest request) {
        int lines = (int) Query.of(request, "lines").number("lines", 1, MOST_LINES).orElse(LINES);
        return existing(name(name))
                .thenCompose(vm -> carrier.within(admin.console(vm.state())))
                .thenApply(found ->
                        found.map(console ->
                                        Answers.text(
                                                PlainText.lastLines(console.text(), lines),
                                                RawHeader.create(
                                                        "Belay-Server", console.server().value())))
                                .orElseGet(() -> Answers.text("")));
    }

    public CompletionStage<HttpResponse> create(HttpRequest request) {
        return creation.create(request);
    }

    /** Changes the VM that the specification names to what it says. */
    public CompletionStage<HttpResponse> change(HttpRequest request) {
        Query.of(request);
        var wish = VmChange.read(request);
        return change(wish.spec().name(), wish::of);
    }

    public CompletionStage<HttpResponse> change(String name, HttpRequest request) {
        Query.of(request);
        var vm = name(name);
        return change(vm, VmChange.read(vm, request)::of);
    }

    /** Changes only what the body names. */
    public CompletionStage<HttpResponse> adjust(String name, HttpRequest request) {
        Query.of(request);
        return change(name(name), SpecPatch.read((HttpEntity.Strict) request.entity())::applyTo);
    }

    /** Puts a medium into one of its CD drives, also while it runs. */
    public CompletionStage<HttpResponse> insert(String name, String drive, HttpRequest request) {
        Query.of(request);
        return change(
                name(name), CdromChange.read(drive, (HttpEntity.Strict) request.entity())::in);
    }

    public CompletionStage<HttpResponse> eject(String name, String drive, HttpRequest request) {
        Query.of(request);
        return change(name(name), new CdromChange(drive, Optional.empty())::in);
    }

    private CompletionStage<HttpResponse> change(VmName vm, UnaryOperator<VmSpec> wish) {
        caller.mustBeFor(vm);
        return existing(vm)
                .thenCompose(there -> {
                    if (!there.current()) {
                        throw new ProblemException(Faults.notAnswering(new TimeoutException()));
                    }
                    var now = there.state().vm().spec();
                    var wished = ImageResolver.of(admin).in(wish.apply(now), Optional.of(now));
                    caller.mustBeAllowed(wished, Optional.of(now), caller.theirs(admin));
                    return changes.of(there.state(), wished);
                });
    }

    public CompletionStage<HttpResponse> start(String name, HttpRequest request) {
        Query.of(request);
        refuseIfDiskIsLent(name(name));
        return change(name, new VmInput.Start());
    }

    /** Whoever overtakes this look is stopped by the lock on the disk's file (safety.md 21). */
    private void refuseIfDiskIsLent(VmName name) {
        admin.vms().stream()
                .filter(VmState.Stopped.class::isInstance)
                .map(Present::vm)
                .filter(vm -> vm.spec().name().equals(name))
                .flatMap(vm -> ResourceConflicts.borrower(vm, admin.vms()).stream())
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

    public CompletionStage<HttpResponse> stop(String name, HttpRequest request) {
        return change(name, new VmInput.Stop(Query.of(request, "kill").flag("kill", false)));
    }

    public CompletionStage<HttpResponse> reboot(String name, HttpRequest request) {
        var vm = name(name);
        boolean kill = Query.of(request, "kill").flag("kill", false);
        return new VmReboot(vm, this::carry, () -> present(vm))
                .run(kill)
                .thenApply(state -> Answers.json(202, VmView.of(vm, state, admin.view())));
    }

    public CompletionStage<HttpResponse> delete(String name, HttpRequest request) {
        return change(name, new VmInput.Delete(Query.of(request, "force").flag("force", false)));
    }

    public CompletionStage<HttpResponse> protect(String name, HttpRequest request) {
        return change(
                name,
                new VmInput.Protect(Query.of(request, "level").choice("level", Choice.LEVEL)));
    }

    public CompletionStage<HttpResponse> switchover(String name, HttpRequest request) {
        Query.of(request);
        return change(name, new VmInput.Switchover());
    }

    public CompletionStage<HttpResponse> move(String name, HttpRequest request) {
        var to = Query.of(request, "to").text("to");
        return change(
                name,
                new VmInput.Move(
                        admin.nodes().stream()
                                .filter(node -> to.filter(node.name().value()::equals).isPresent())
                                .findFirst()
                                .map(VmResource::server)
                                .orElseThrow(() -> noSuchServer(to))));
    }

    private static ServerName server(Admin.NodeInfo node) {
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

    private CompletionStage<HttpResponse> change(String name, VmInput.Request wish) {
        var vm = name(name);
        return carry(vm, wish)
                .thenApply(state -> Answers.json(202, VmView.of(vm, state, admin.view())));
    }

    private CompletionStage<VmState> carry(VmName vm, VmInput.Request request) {
        var wish =
                new Carrier.Wish(
                        "%s for vm %s".formatted(request.getClass().getSimpleName(), vm),
                        "/api/v1/vms/" + vm,
                        repeat(request),
                        !(request instanceof VmInput.Delete
                                || request instanceof VmInput.Switchover));
        return carrier.carry(
                wish,
                admin.request(vm, request, caller.asks(request)),
                () -> admin.show(vm).thenApply(shown -> carriedOut(request, shown)),
                refused -> refused(vm, refused));
    }

    /**
     * The VM's state, if it shows that the request was carried out. Only the VM's entity can tell
     * that, and only of a wish that is part of its state.
     */
    private static Optional<VmState> carriedOut(VmInput.Request request, Admin.Shown shown) {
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

    private static Problem refused(VmName vm, Outcome.Refused<VmState> refused) {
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
            case VmInput.Start _ ->
                    "Retrying is safe: starting a VM that is already started has no effect";
            case VmInput.Stop _ ->
                    "Retrying is safe: stopping a VM that is already stopped has no effect";
            case VmInput.Protect _ ->
                    "Retrying is safe: setting the same protection level again has no effect";
            case VmInput.Move _ ->
                    "Retrying is safe: a VM that is already on the target server stays there";
            case VmInput.Switchover _ ->
                    "Do not retry without checking: if the switchover succeeded, a retry switches the VM back";
            case VmInput.Delete _ ->
                    "Retrying is safe unless a new VM with this name has been created since: if the VM was deleted, the retry fails with 'vm-not-found'";
        };
    }

    /** See {@link Admin.Shown}. */
    private record Existing(Present state, boolean current) {}

    /** The VM, or the problem that there is none. */
    public CompletionStage<Present> present(VmName vm) {
        return existing(vm).thenApply(Existing::state);
    }

    private CompletionStage<Existing> existing(VmName vm) {
        return carrier.within(admin.show(vm))
                .exceptionallyCompose(
                        thrown -> failed(new ProblemException(Faults.notAnswering(thrown))))
                .thenApply(shown -> {
                    if (shown.state() instanceof Present present) {
                        return new Existing(present, shown.current());
                    }
                    throw new ProblemException(notFound(vm));
                });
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

    private static <T> CompletionStage<T> failed(Throwable thrown) {
        return CompletableFuture.failedFuture(thrown);
    }

    private static CompletionStage<HttpResponse> done(HttpResponse response) {
        return CompletableFuture.completedFuture(response);
    }
}
