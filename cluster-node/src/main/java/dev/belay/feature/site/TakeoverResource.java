package dev.belay.feature.site;

import dev.belay.cluster.Singletons;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.vm.state.SiteRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Caller;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.spec.ChangePreview;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Forecasts, begins and cancels takeovers, which the standbys' servers carry out. */
public final class TakeoverResource implements Resource {
    private static final String SOURCE_IS_OFF = "sourceIsOff";

    private final SiteContext context;
    private final SiteMonitor monitor;

    /** The VMs of a takeover, in their start order. */
    public record TakeoverView(List<ReplicationView> vms, List<String> warnings) {}

    TakeoverResource(SiteContext context, SiteMonitor monitor) {
        this.context = context;
        this.monitor = monitor;
    }

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter(
                "takeOverVm",
                (name, request) ->
                        takeOver(
                                request,
                                false,
                                () ->
                                        List.of(
                                                ReplicationResource.requireStandby(
                                                        context, name, "takeover"))));
        routes.onWithPathParameter(
                "takeOverSite",
                (name, request) ->
                        takeOver(request, true, () -> standbysOf(SiteResource.parseName(name))));
        routes.onWithPathParameter("forecastSiteLoss", this::forecast);
        routes.onWithPathParameter("cancelTakeover", this::cancel);
        routes.onWithPathParameter("claimVm", this::claim);
    }

    private HttpResponse forecast(String site, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        if (context.sites().find(SiteResource.parseName(site)).isEmpty()) {
            throw SiteResource.noSuchSite(site);
        }
        monitor.pollServers();
        var outcomes = new ArrayList<SiteForecast.Outcome>();
        var startable = new ArrayList<VmState.Present>();
        for (var vm : context.sharedVms()) {
            var own = SiteContext.replicationOf(vm);
            if (own.site().equals(site)
                    && own.intervalSeconds() > 0
                    && Caller.of(request).canAccess(vm.name())) {
                var view = ReplicationView.of(vm, context, monitor);
                var outcome =
                        own.role().isOwner()
                                ? SiteForecast.ofOwned(view)
                                : SiteForecast.ofStandby(view, obstacle(vm, true, true));
                outcomes.add(outcome);
                if (outcome.recoverable() && !own.role().isOwner()) {
                    startable.add(vm);
                }
            }
        }
        return context.api()
                .respondWith(SiteForecast.of(site, outcomes, memoryShortages(startable, true)));
    }

    private List<VmState.Present> standbysOf(String site) {
        var standbys =
                context.sharedVms().stream()
                        .filter(vm ->
                                vm.vm().isStandby()
                                        && SiteContext.replicationOf(vm).site().equals(site))
                        .toList();
        if (standbys.isEmpty()) {
            throw ProblemException.conflict(
                    "This site has no standbys of site %s.%s"
                            .formatted(site, VmResource.NOTHING_CHANGED),
                    "Run a takeover at the site that is to run the VMs.");
        }
        return standbys;
    }

    /** Checks all VMs before it begins with the first (safety rule 54). */
    private HttpResponse takeOver(
            HttpRequest request, boolean isForAll, Supplier<List<VmState.Present>> selection) {
        var query =
                QueryParameters.parseAndValidate(request, SOURCE_IS_OFF, ChangePreview.PARAMETER);
        boolean isForced = query.flag(SOURCE_IS_OFF, false);
        var selected = selection.get();
        if (context.api().state(Singletons.SHUTDOWN).keepsVmsStopped()) {
            throw ProblemException.conflict(
                    "VMs cannot start during a cluster shutdown." + VmResource.NOTHING_CHANGED,
                    "An admin can end it: belay cluster shutdown --cancel");
        }
        monitor.pollServers();
        var vms = new ArrayList<VmState.Present>();
        var warnings = new ArrayList<String>();
        for (var vm : inStartOrder(selected)) {
            var obstacle = obstacle(vm, isForced, isForAll);
            // In a disaster, one unusable standby must not hold back the others.
            if (obstacle.isPresent()
                    && !(isForAll
                            && (isForced
                                    || SiteContext.replicationOf(vm).intervalSeconds() == 0))) {
                throw refusal(vm, obstacle.get());
            }
            obstacle.ifPresentOrElse(
                    reason -> warnings.add("%s is left out. %s.".formatted(vm.name(), reason)),
                    () -> vms.add(vm));
        }
        if (vms.isEmpty()) {
            throw ProblemException.conflict(
                    String.join(" ", warnings) + VmResource.NOTHING_CHANGED,
                    "See: belay site list");
        }
        vms.forEach(vm -> requireSourceState(vm, isForced));
        vms.stream()
                .filter(vm ->
                        !isForced
                                && monitor.claimOn(SiteContext.replicationOf(vm))
                                        .filter(Claim::mustStopToBeRead)
                                        .isPresent())
                .forEach(vm ->
                        warnings.add(
                                "%s has no mirror to be read from, so it is down while all changes since its last point travel."
                                        .formatted(vm.name())));
        for (var shortage : memoryShortages(vms, isForced)) {
            if (!isForced) {
                throw ProblemException.conflict(
                        shortage + VmResource.NOTHING_CHANGED, "Stop or migrate other VMs first.");
            }
            warnings.add(shortage);
        }
        if (!query.flag(ChangePreview.PARAMETER, false)) {
            // Each VM must find those that it waits for already begun.
            for (var vm : isForced ? vms : vms.reversed()) {
                context.send(
                        vm.name(),
                        SiteSteps.step(
                                SiteContext.replicationOf(vm),
                                new SiteInput.BeginTakeover(
                                        Optional.of(context.silence()).filter(_ -> isForced))),
                        Caller.of(request));
            }
            awaitOwnCopy(vms);
        }
        return Responses.json(
                query.flag(ChangePreview.PARAMETER, false) ? 200 : 202,
                new TakeoverView(
                        vms.stream().map(vm -> ReplicationView.of(vm, context, monitor)).toList(),
                        warnings));
    }

    /** The caller's next request must not find the state from before. */
    private void awaitOwnCopy(List<VmState.Present> before) {
        HandlerGroup.pollUntil(
                Duration.ofSeconds(2),
                () ->
                        before.stream()
                                .map(SiteContext::replicationOf)
                                .allMatch(old ->
                                        old.role() == Role.TAKING_OVER
                                                || context.find(old.id())
                                                        .filter(vm ->
                                                                SiteContext.replicationOf(vm)
                                                                        .takeover()
                                                                        .equals(old.takeover()))
                                                        .isEmpty()));
    }

    private Optional<String> obstacle(VmState.Present vm, boolean isForced, boolean isForAll) {
        var own = SiteContext.replicationOf(vm);
        if (own.role() == Role.RETIRING) {
            return Optional.of("It is still becoming a standby");
        }
        if (own.intervalSeconds() == 0 && (isForAll || !isForced)) {
            return Optional.of(
                    "Its source has stopped the replication, and may still run it. Resume it there: belay vm replicate %s --to SITE"
                            .formatted(vm.name()));
        }
        if (!monitor.isServerAnswering(own)) {
            return Optional.of("Its server %s is down".formatted(own.server().orElseThrow()));
        }
        if (monitor.statusOf(own).pointAt().isEmpty() && own.role() != Role.TAKING_OVER) {
            return Optional.of(
                    ("Its first copy has not finished. " + monitor.statusOf(own).problem())
                            .replaceFirst("\\. $", ""));
        }
        return context.obstacleToStart(vm.spec(), own.server().orElseThrow());
    }

    private void requireSourceState(VmState.Present vm, boolean isForced) {
        var own = SiteContext.replicationOf(vm);
        long waitSeconds = context.silence().minus(monitor.silenceOfOwner(own)).toSeconds();
        if (isForced && waitSeconds > 0) {
            throw ProblemException.conflict(
                    "Site %s has not been silent for %d s yet, so it may still run %s.%s"
                            .formatted(
                                    own.site(),
                                    context.silence().toSeconds(),
                                    vm.name(),
                                    VmResource.NOTHING_CHANGED),
                    "If it is off, try again in %d s. If it is up, leave out --source-is-off, which loses nothing."
                            .formatted(waitSeconds));
        }
        var problem = monitor.linkTo(own.site()).problem();
        if (!isForced && !problem.isEmpty()) {
            throw ProblemException.conflict(
                    "A planned takeover needs site %s. %s.%s"
                            .formatted(own.site(), problem, VmResource.NOTHING_CHANGED),
                    "If all of its servers are powered off, add --source-is-off.");
        }
    }

    private List<String> memoryShortages(List<VmState.Present> vms, boolean isForced) {
        var shortages = new ArrayList<String>();
        for (var server : context.reader().view().servers()) {
            long neededMiB =
                    vms.stream()
                            .filter(vm ->
                                    SiteContext.replicationOf(vm)
                                            .server()
                                            .equals(Optional.of(server.name())))
                            .filter(vm ->
                                    monitor.claimOn(SiteContext.replicationOf(vm))
                                            .filter(claim ->
                                                    claim.role() == Role.SOURCE && claim.stopped())
                                            .isEmpty())
                            .mapToLong(vm -> vm.spec().memoryMiB())
                            .sum();
            if (neededMiB > 0 && server.maintenance().isPresent()) {
                shortages.add(
                        "Server %s has the disks, and is in maintenance mode."
                                .formatted(server.name()));
            } else if (neededMiB > server.freeMiB()) {
                shortages.add(
                        "The VMs need %d MiB of memory on %s, which has %d MiB free%s."
                                .formatted(
                                        neededMiB,
                                        server.name(),
                                        server.freeMiB(),
                                        isForced ? ", so some will wait" : ""));
            }
        }
        return shortages;
    }

    private static List<VmState.Present> inStartOrder(List<VmState.Present> vms) {
        var ordered = new ArrayList<VmState.Present>();
        var rest = new ArrayList<>(vms);
        while (!rest.isEmpty()) {
            var names = rest.stream().map(VmState.Present::name).collect(Collectors.toSet());
            var ready =
                    rest.stream()
                            .filter(vm -> Collections.disjoint(vm.spec().startAfter(), names))
                            .toList();
            List<VmState.Present> next = ready.isEmpty() ? List.copyOf(rest) : ready;
            ordered.addAll(next);
            rest.removeAll(next);
        }
        return ordered;
    }

    private static ProblemException refusal(VmState.Present vm, String reason) {
        return ProblemException.conflict(
                "Cannot take over %s. %s.%s"
                        .formatted(vm.name(), reason, VmResource.NOTHING_CHANGED),
                "See: belay site list");
    }

    private HttpResponse cancel(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var vm = ReplicationResource.requireShared(context, name);
        var own = SiteContext.replicationOf(vm);
        if (own.role() != Role.TAKING_OVER && own.role() != Role.RELEASING) {
            throw ProblemException.conflict(
                    "No takeover of %s is under way.%s"
                            .formatted(vm.name(), VmResource.NOTHING_CHANGED),
                    "See: belay site list");
        }
        return respond(
                request,
                vm,
                new SiteInput.CancelTakeover(own.takeover().attempt(), "an admin canceled it"));
    }

    private HttpResponse claim(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var vm = ReplicationResource.requireShared(context, name);
        var own = SiteContext.replicationOf(vm);
        if (!own.role().isOwner()
                || monitor.claimOn(own).filter(claim -> claim.term() > own.term()).isPresent()) {
            throw ProblemException.conflict(
                    "VM '%s' belongs to site %s.%s"
                            .formatted(vm.name(), own.site(), VmResource.NOTHING_CHANGED),
                    "To run it here: belay site takeover " + vm.name());
        }
        return respond(
                request,
                vm,
                new SiteInput.Trust(SiteRights.incarnationsIn(context.reader().view())));
    }

    private HttpResponse respond(HttpRequest request, VmState.Present vm, SiteInput.Action action) {
        var state =
                context.send(
                        vm.name(),
                        SiteSteps.step(SiteContext.replicationOf(vm), action),
                        Caller.of(request));
        return Responses.json(200, ReplicationView.of((VmState.Present) state, context, monitor));
    }
}
