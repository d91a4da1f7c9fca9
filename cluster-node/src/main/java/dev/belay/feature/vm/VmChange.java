package dev.belay.feature.vm;

import dev.belay.decision.VmInput;
import dev.belay.decision.vm.fit.DeviceIdentity;
import dev.belay.decision.vm.life.DiskGrowth;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.Answers;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.model.CdromSpec;
import dev.belay.model.ClusterImage;
import dev.belay.model.Fault;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.Fitness;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.jspecify.annotations.Nullable;

/**
 * Gives a VM that exists another specification. What changes is examined as that of a new VM is.
 */
record VmChange(VmCreation creation) {
    /**
     * @param hasLevel whether the body names one: otherwise the VM keeps its own
     */
    record Wish(VmSpec spec, boolean hasLevel) {
        /** The new specification. What the body leaves open stays as it is. */
        VmSpec of(VmSpec now) {
            var disks =
                    spec.disks().stream()
                            .map(disk ->
                                    now.disks().stream()
                                            .filter(_ -> disk.format().isEmpty())
                                            .filter(old -> old.name().equals(disk.name()))
                                            .filter(old -> old.path().equals(disk.path()))
                                            .findFirst()
                                            .map(old -> disk.withFormat(old.format()))
                                            .orElse(disk))
                            .toList();
            return spec.withDisks(disks)
                    .withAdopted(now.adopted())
                    .withDefaultVapicOf(now)
                    .withDefaultRefresh(now.cloudNetwork().refreshNetwork())
                    .withScreen(
                            spec.screen()
                                    .filter(wanted -> wanted != now.hasScreen())
                                    .or(now::screen))
                    .at(hasLevel ? spec.level() : now.level());
        }
    }

    static Wish read(HttpRequest request) {
        var body = (HttpEntity.Strict) request.entity();
        var specs = SpecBody.specs(body);
        if (specs.all().size() != 1) {
            throw new ProblemException(
                    Code.MALFORMED_BODY,
                    "Only one VM can be changed at a time, but the request contains %d. Nothing was changed."
                            .formatted(specs.all().size()),
                    "Use a separate file for each VM.");
        }
        return new Wish(specs.all().getFirst(), SpecBody.names(body, "level"));
    }

    static Wish read(VmName vm, HttpRequest request) {
        var wish = read(request);
        if (!wish.spec().name().equals(vm)) {
            throw RequestBody.invalid(
                    Code.INVALID_SPEC,
                    List.of(
                            new Fault(
                                    "name",
                                    "must match '%s' in the request path, but got '%s'; VMs cannot be renamed"
                                            .formatted(vm, wish.spec().name()))));
        }
        return wish;
    }

    HttpResponse of(Present vm, VmSpec requested) {
        return creation.pins()
                .around(
                        List.of(withoutSpentImages(vm.vm(), requested)),
                        () -> change(vm, requested));
    }

    private HttpResponse change(Present vm, VmSpec requested) {
        var now = vm.vm().spec();
        var wish = new NewHardware(creation.reader()).forChange(requested, now);
        if (!wish.after().equals(now.after())) {
            creation.refuseCircularOrder(wish, List.of());
        }
        var warnings = new ArrayList<>(DeviceIdentity.warnings(requested, wish, now));
        var examined = examined(vm.vm(), wish);
        requireMedia(vm, examined.spec());
        if (Rights.right(vm).isPresent() && DiskGrowth.grows(now, examined.spec())) {
            new DiskPreflight(creation)
                    .growth(vm.vm(), withoutSpentImages(vm.vm(), examined.spec()));
        }
        warnings.addAll(examined.warnings());
        var make =
                ReplacedDisks.withReattachWarnings(
                        vm.vm(), new VmCreation.Make(examined.spec(), warnings));
        var state =
                creation.requests()
                        .carry(now.name(), new VmInput.Change(make.spec(), Optional.of(now)));
        return Answers.json(
                202,
                VmView.of(now.name(), state, creation.reader().view())
                        .withWarnings(make.warnings()));
    }

    /** A medium is put in at once, so the server that runs the VM has to have it. */
    private void requireMedia(Present vm, VmSpec spec) {
        var media =
                spec.cdroms().stream()
                        .filter(drive -> !vm.vm().spec().cdroms().contains(drive))
                        .flatMap(drive -> drive.image().stream())
                        .toList();
        var server = Rights.right(vm).map(RunRight::server);
        if (!media.isEmpty() && server.isPresent()) {
            refuseMissing(server.get(), media, creation.queries().check(spec).get(server.get()));
        }
    }

    private static void refuseMissing(
            ServerName server, List<String> media, @Nullable Fitness there) {
        var missing =
                there == null
                        ? List.<String>of()
                        : there.problems().stream()
                                .filter(problem ->
                                        media.stream()
                                                .map(ClusterImage::shown)
                                                .anyMatch(problem::contains))
                                .toList();
        if (!missing.isEmpty()) {
            throw new ProblemException(
                    Code.NO_SERVER_FITS,
                    "Cannot insert the ISO on server %s, where the VM is running. %s Nothing was changed."
                            .formatted(server, String.join(" ", missing)),
                    "Copy the ISO to the same path on each server, or add it as a cluster image: belay image add <file>");
        }
    }

    /** The VM as it is, but without the media that are taken out: no server needs those. */
    private static VmSpec emptied(VmSpec now, VmSpec wish) {
        return now.withCdroms(
                now.cdroms().stream()
                        .map(drive -> {
                            var empty = new CdromSpec(drive.name(), Optional.empty());
                            return wish.cdroms().contains(empty) ? empty : drive;
                        })
                        .toList());
    }

    /**
     * Examines the new specification, unless only such things change as no server has to be able to
     * do. So a VM that nobody could create any more can still change those.
     */
    private VmCreation.Make examined(Vm vm, VmSpec wish) {
        var now = vm.spec();
        boolean asBefore =
                emptied(now, wish)
                        .equals(
                                wish.withUnseenOf(now)
                                        .withLatencyBudgetMillis(now.latencyBudgetMillis())
                                        .withShutdown(now.shutdown()));
        if (asBefore) {
            return new VmCreation.Make(wish, creation.unknownPredecessors(wish, List.of()));
        }
        var make = creation.examine(wish, withoutSpentImages(vm, wish), List.of());
        creation.keepingSizes(make.spec());
        return make;
    }

    /**
     * Leaves out the images that the VM has and no longer needs, so that it can be changed when
     * they are gone.
     */
    private static VmSpec withoutSpentImages(Vm vm, VmSpec wish) {
        var spent = new ArrayList<>(vm.spec().disks());
        spent.removeAll(vm.past().withoutSpentImages(vm.spec()).disks());
        return wish.withDisks(
                wish.disks().stream()
                        .map(disk ->
                                spent.stream()
                                                .anyMatch(old ->
                                                        disk.sizeMiB() >= old.sizeMiB()
                                                                && old.withSizeMiB(disk.sizeMiB())
                                                                        .equals(disk))
                                        ? disk.withoutPath()
                                        : disk)
                        .toList());
    }
}
