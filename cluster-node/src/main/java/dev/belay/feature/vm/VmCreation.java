package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import java.util.stream.IntStream;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.ResourceConflicts;
import dev.belay.decision.vm.fit.ResourceConflicts.Other;
import dev.belay.decision.vm.fit.StartOrder;
import dev.belay.decision.vm.life.VmLevels;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.Answers;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Faults;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.model.Fault;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Failures;
import dev.belay.replica.Fitness;
import dev.belay.spec.CloudInitReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.Uri;
import org.apache.pekko.http.javadsl.model.headers.Location;

/**
 * Makes one VM, or several: then all or none, and none starts before all are there.
 *
 * @param most how many VMs there may be; somebody who asks two nodes at the same time may get some
 *     more
 */
record VmCreation(
        ClusterReader reader,
        EntityRequests entities,
        VmQueries queries,
        Carrier carrier,
        ServerFit servers,
        int most,
        Requests requests,
        Caller caller) {
    /** The cluster's first version whose nodes know of screens. */
    private static final int SCREENS_SINCE = 2;

    private static final int CLOUD_NETWORK_SINCE = 3;

    private static final int VAPIC_SINCE = 3;

    /** Carries a wish to a VM's entity. */
    interface Requests {
        VmState carry(VmName vm, VmInput.Request request);
    }

    /** What will be done for one specification. */
    sealed interface Plan {}

    record Make(VmSpec spec, List<String> warnings) implements Plan {}

    /** The VM is there already, as described. */
    record Keep(Present vm) implements Plan {}

    HttpResponse create(HttpRequest request) {
        var query = Query.of(request, "start", "ifMissing", "dryRun", OldDisks.DISKS, OldDisks.OF);
        var disks = OldDisks.of(query);
        boolean start = query.flag("start", true);
        boolean ifMissing = query.flag("ifMissing", false);
        var specs =
                withImages(
                        disks.known(
                                SpecBody.toCreate(
                                        (HttpEntity.Strict) request.entity(),
                                        new NewHardware(reader))));
        var theirs = caller.theirs(reader);
        specs.all().forEach(spec -> caller.mustBeAllowed(spec, Optional.empty(), theirs));
        disks.from().ifPresent(caller::mustBeFor);
        refuseTooMany(specs.all());
        if (query.flag("dryRun", false)) {
            if (reader.nodes().stream()
                    .noneMatch(node -> node.role().equals("server") && node.reachable())) {
                throw new ProblemException(Faults.notAnswering(new TimeoutException()));
            }
            Handlers.map(
                    specs.all(),
                    spec ->
                            naming(
                                    spec,
                                    specs,
                                    () -> examine(withUsualHardware(spec), specs.all())));
            return HttpResponse.create().withStatus(204);
        }
        return pins().around(specs.all(), () -> create(specs, disks, start, ifMissing));
    }

    BackupPins pins() {
        return new BackupPins(reader, entities, carrier);
    }

    private HttpResponse create(
            SpecBody.Specs specs, OldDisks disks, boolean start, boolean ifMissing) {
        if (specs.several() && disks.from().isPresent()) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Only one VM can reuse the disks of '%s', but the request lists %d. Nothing was changed."
                            .formatted(disks.from().get(), specs.all().size()),
                    "Create that VM in a separate request.");
        }
        var plans =
                Handlers.map(
                        specs.all(),
                        spec -> naming(spec, specs, () -> plan(spec, specs.all(), ifMissing)));
        return specs.several()
                ? Answers.json(201, makeAll(plans, start, disks))
                : makeOne(specs.all().getFirst(), plans.getFirst(), start, ifMissing, disks);
    }

    /** Checks VMs that another feature describes. */
    List<Plan> planAll(List<VmSpec> wished) {
        refuseTooMany(wished);
        var specs = new SpecBody.Specs(wished, wished.size() > 1);
        return SerialChecks.all(
                wished, spec -> naming(spec, specs, () -> plan(spec, wished, false)));
    }

    List<VmView> createStopped(List<VmSpec> wished) {
        var none = OldDisks.of(new Query(Map.of()));
        var plans = planAll(wished);
        return makeAll(plans, false, none);
    }

    private SpecBody.Specs withImages(SpecBody.Specs wished) {
        var images = ImageResolver.of(reader);
        return new SpecBody.Specs(
                wished.all().stream().map(spec -> images.in(spec, known(spec.name()))).toList(),
                wished.several());
    }

    private Optional<VmSpec> known(VmName name) {
        return reader.vms().stream()
                .map(vm -> vm.vm().spec())
                .filter(spec -> spec.name().equals(name))
                .findFirst();
    }

    void refuseTooMany(List<VmSpec> wished) {
        var there = reader.vms();
        if (there.size() + wished.size() <= most) {
            return;
        }
        var names = there.stream().map(vm -> vm.vm().spec().name()).collect(Collectors.toSet());
        if (names.size() + wished.stream().filter(vm -> !names.contains(vm.name())).count()
                > most) {
            throw new ProblemException(
                    Code.TOO_MANY_VMS,
                    "The cluster is limited to %d VMs, including stopped ones, and already has %d.%s"
                            .formatted(most, names.size(), VmResource.UNCHANGED),
                    "Delete unused VMs (belay vm delete), or set up another cluster.");
        }
    }

    /** In a request for several VMs, puts the VM's name before the problem. */
    private static <T> T naming(VmSpec spec, SpecBody.Specs specs, Supplier<T> work) {
        try {
            return work.get();
        } catch (ProblemException e) {
            throw specs.several()
                    ? new ProblemException(e.problem().with("VM '%s': ".formatted(spec.name()), ""))
                    : e;
        }
    }

    private Plan plan(VmSpec spec, List<VmSpec> together, boolean ifMissing) {
        var there = existing(spec);
        return there.isPresent()
                ? keep(there.get(), spec, ifMissing)
                : examine(withUsualHardware(spec), together);
    }

    /** A new VM has a screen, unless its user wants none or a node is too old to know of any. */
    private VmSpec withUsualHardware(VmSpec spec) {
        boolean areKnown = reader.version() >= SCREENS_SINCE;
        return new NewHardware(reader)
                .forNewVm(spec)
                .withScreen(spec.screen().or(() -> Optional.of(true).filter(_ -> areKnown)))
                .withVapic(
                        spec.vapic()
                                .or(() ->
                                        Optional.of(false)
                                                .filter(_ -> reader.version() >= VAPIC_SINCE)))
                .withDefaultRefresh(
                        Optional.of(true).filter(_ -> reader.version() >= CLOUD_NETWORK_SINCE));
    }

    /**
     * The VM of this name, if there is one. Its entity is asked only if this node has heard of it.
     */
    private Optional<Present> existing(VmSpec spec) {
        return reader.vms().stream().noneMatch(vm -> vm.vm().spec().name().equals(spec.name()))
                ? Optional.empty()
                : shown(spec.name());
    }

    /**
     * The state of an earlier VM, only if its entity told it: whoever knows less may not know that
     * the VM exists.
     */
    VmState earlier(VmName name) {
        var shown = carrier.answered(entities.show(name));
        if (!shown.current()) {
            throw new ProblemException(Faults.notAnswering(new TimeoutException()));
        }
        return shown.state();
    }

    private Optional<Present> shown(VmName name) {
        var shown = carrier.answered(entities.show(name));
        return shown.state() instanceof Present vm ? Optional.of(vm) : Optional.empty();
    }

    private static Plan keep(Present there, VmSpec spec, boolean ifMissing) {
        var taken = NameTaken.problem(there.vm(), spec);
        if (ifMissing && Boolean.TRUE.equals(taken.more().get("asDescribed"))) {
            return new Keep(there);
        }
        throw new ProblemException(taken);
    }

    /** Throws what speaks against the VM, and settles what its specification leaves open. */
    Make examine(VmSpec spec, List<VmSpec> together) {
        return examine(spec, spec, together);
    }

    /**
     * Examines a VM of which servers need only a part.
     *
     * @param needed the same VM without the images that it no longer reads
     */
    Make examine(VmSpec spec, VmSpec needed, List<VmSpec> together) {
        refuseConflicts(spec, together);
        new NewHardware(reader).requireSupported(spec);
        var answers = queries.check(needed);
        servers.refuseIfNoneFits(spec, answers);
        return new Make(FileFormats.fix(spec, answers), warnings(spec, together, answers));
    }

    void refuseConflicts(VmSpec spec, List<VmSpec> together) {
        servers.refuseUnknownNames(spec);
        refuseIfItNeverCould(spec);
        refuseCircularOrder(spec, together);
        var faults =
                ResourceConflicts.faults(
                        spec,
                        Stream.concat(
                                        reader.vms().stream().map(Other::of),
                                        together.stream().map(Other::of))
                                .toList(),
                        caller::shown);
        if (!faults.isEmpty()) {
            throw RequestBody.invalid(Code.INVALID_SPEC, faults);
        }
    }

    void refuseCircularOrder(VmSpec spec, List<VmSpec> together) {
        var others =
                Stream.concat(reader.vms().stream().map(vm -> vm.vm().spec()), together.stream());
        StartOrder.cycle(spec, others)
                .ifPresent(cycle -> {
                    var names =
                            cycle.stream()
                                    .map(caller::shown)
                                    .collect(Collectors.joining(" after "));
                    throw RequestBody.invalid(
                            Code.INVALID_SPEC,
                            List.of(
                                    new Fault(
                                            "after",
                                            "the start order would be circular: %s. Remove one of these"
                                                    .formatted(names))));
                });
    }

    /** A start order may name a VM that is created later, but a typo is more likely. */
    List<String> unknownPredecessors(VmSpec spec, List<VmSpec> together) {
        return spec.after().stream()
                .filter(caller::mayAskFor)
                .filter(name ->
                        known(name).isEmpty()
                                && together.stream().noneMatch(other -> other.name().equals(name)))
                .map("There is no VM named '%s', so the start order ignores it for now."::formatted)
                .toList();
    }

    private List<String> warnings(
            VmSpec spec, List<VmSpec> together, Map<ServerName, Fitness> answers) {
        var others = reader.vms().stream().map(other -> other.vm().spec());
        return Stream.of(
                        AddressConflicts.warnings(
                                spec, Stream.concat(others, together.stream()), caller),
                        ResourceConflicts.warnings(spec, reader.vms()),
                        CloudInitReader.warnings(spec),
                        new NewHardware(reader).flags(spec).warning().stream().toList(),
                        unknownPredecessors(spec, together),
                        ServerFit.warnings(spec, answers))
                .flatMap(List::stream)
                .toList();
    }

    /**
     * Refuses a VM that no server could run at its level. That is said once, and not for each
     * server.
     */
    private static void refuseIfItNeverCould(VmSpec spec) {
        VmLevels.whyNever(spec)
                .ifPresent(why -> {
                    throw new ProblemException(
                            VmResource.unsupported(Carrier.sentence(why) + VmResource.UNCHANGED));
                });
    }

    // --- One -----------------------------------------------------------------------------------

    private HttpResponse makeOne(
            VmSpec requested, Plan plan, boolean start, boolean ifMissing, OldDisks disks) {
        try {
            var view = execute(plan, start, disks);
            return plan instanceof Keep
                    ? Answers.json(200, view)
                    : Answers.json(
                            201, view, Location.create(Uri.create("/api/v1/vms/" + view.name())));
        } catch (ProblemException e) {
            if (e.problem().code() != Code.NAME_TAKEN) {
                throw e;
            }
            // The name was taken meanwhile, by another client or an earlier try of this request.
            var there = shown(requested.name()).orElseThrow(() -> e);
            return Answers.json(200, execute(keep(there, requested, ifMissing), false, disks));
        }
    }

    private VmView execute(Plan plan, boolean start, OldDisks disks) {
        return switch (plan) {
            case Make make -> make(make, start, disks);
            case Keep(var vm) -> view(vm);
        };
    }

    private VmView make(Make make, boolean start, OldDisks disks) {
        var wish = request(make.spec(), start, disks);
        var state = requests.carry(make.spec().name(), wish);
        return view(make, state);
    }

    private VmInput.Request request(VmSpec spec, boolean start, OldDisks disks) {
        if (!disks.wanted()) {
            return new VmInput.Create(spec, start);
        }
        var whose = disks.from().orElse(spec.name());
        var listing = Handlers.start(queries::diskFiles);
        var state = earlier(whose);
        var files = Handlers.await(listing);
        var left = OldDisks.left(whose, state, files);
        DroppedImages.refuseSmaller(spec, whose, disks.meant(left.remains()), files);
        return disks.create(spec, start, left);
    }

    /** Fails if a disk that exists would get a smaller size in place of its image. */
    void keepingSizes(VmSpec wish) {
        var there = shown(wish.name());
        var before = there.map(vm -> DroppedImages.of(vm.vm())).orElse(List.of());
        if (DroppedImages.any(wish, before)) {
            DroppedImages.refuseSmaller(wish, wish.name(), before, queries.diskFiles());
        }
    }

    /**
     * The new VM, with a warning about old disks that it did not go on with, if they are still
     * there.
     */
    private VmView view(Make make, VmState state) {
        var view = VmView.of(make.spec().name(), state, reader.view());
        boolean mayHaveLeft = state instanceof Present vm && !vm.vm().past().kept().isEmpty();
        var left =
                mayHaveLeft
                        ? OldDisks.left(state, queries.diskFiles()).stream()
                        : Stream.<String>empty();
        return view.withWarnings(Stream.concat(left, make.warnings().stream()).toList());
    }

    private VmView view(Present vm) {
        return VmView.of(vm, reader.view(), Optional.empty(), Optional.of(true));
    }

    // --- Several -------------------------------------------------------------------------------

    private List<VmView> makeAll(List<Plan> plans, boolean start, OldDisks disks) {
        var made = Handlers.runAll(plans, plan -> execute(plan, false, disks));
        try {
            made.forEach(Handlers::await);
        } catch (RuntimeException e) {
            throw takeAway(plans, made, e);
        }
        // One at a time: each placement sees the previous one, so the VMs spread over the servers.
        return plans.stream().map(plan -> start(plan, start)).toList();
    }

    private VmView start(Plan plan, boolean start) {
        return switch (plan) {
            case Keep(var vm) -> view(vm);
            case Make make ->
                    view(
                            make,
                            start
                                    ? requests.carry(make.spec().name(), new VmInput.Start())
                                    : Handlers.await(entities.show(make.spec().name())).state());
        };
    }

    /**
     * Deletes what this request has made for certain, if not all of it succeeded. Where the outcome
     * is unknown, the VM may be somebody else's of the same name: that one is only told of.
     */
    private RuntimeException takeAway(
            List<Plan> plans, List<CompletableFuture<VmView>> made, RuntimeException failure) {
        var names = new ArrayList<VmName>();
        var unsure = new ArrayList<String>();
        for (int i = 0; i < plans.size(); i++) {
            if (plans.get(i) instanceof Make(var spec, _)) {
                if (!made.get(i).isCompletedExceptionally()) {
                    names.add(spec.name());
                } else if (isUnknown(made.get(i).exceptionNow())) {
                    unsure.add(spec.name().value());
                }
            }
        }
        var deleted =
                Handlers.runAll(names, name -> requests.carry(name, new VmInput.Delete(true)));
        var still =
                IntStream.range(0, names.size())
                        .filter(i -> deleted.get(i).isCompletedExceptionally())
                        .mapToObj(i -> names.get(i).value())
                        .toList();
        return failure instanceof ProblemException e
                ? new ProblemException(e.problem().with("", whatIsLeft(still, unsure)))
                : failure;
    }

    /**
     * @param unsure VMs that this request may have made, or somebody else
     */
    private static String whatIsLeft(List<String> still, List<String> unsure) {
        if (still.isEmpty() && unsure.isEmpty()) {
            return " The rest of the request was rolled back.";
        }
        var made =
                still.isEmpty()
                        ? ""
                        : " These VMs from the request may still exist (stopped): %s."
                                .formatted(String.join(", ", still));
        return unsure.isEmpty()
                ? made
                : made
                        + " This request may or may not have created %s; check before deleting."
                                .formatted(String.join(", ", unsure));
    }

    /** Whether a VM may have been made although its creation failed. */
    static boolean isUnknown(Throwable failure) {
        return !(Failures.unwrap(failure) instanceof ProblemException e)
                || e.problem().code() == Code.OUTCOME_UNKNOWN;
    }
}
