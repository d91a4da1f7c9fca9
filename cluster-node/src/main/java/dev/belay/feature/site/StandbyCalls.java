package dev.belay.feature.site;

import dev.belay.admin.ServerQueries;
import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.model.ServerName;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import dev.belay.server.ServerQueryHandler;
import java.util.Comparator;
import java.util.Optional;
import java.util.function.ToLongFunction;

/** Answers the calls of a site that owns a VM, or claims to. All methods block. */
record StandbyCalls(SiteContext context) {
    /** Creates the standby, unless it exists. */
    void offer(Site site, SiteMessages.Offer offer) {
        var id = offer.subject().id();
        if (context.find(id).isPresent()) {
            return;
        }
        var vms = context.vms();
        var copy = vms.asCopy(StandbySpecs.fromWire(offer.spec(), site, Optional.empty()));
        var spec =
                context.reader().view().servers().size() > 1
                        ? copy
                        : copy.withLevel(ProtectionLevel.RESTART);
        if (vms.confirmedState(spec.name()) instanceof VmState.Present) {
            throw ProblemException.conflict(
                    "The other site already has a VM named '%s'. Rename or delete one of the two."
                            .formatted(spec.name()),
                    "");
        }
        vms.checkVmLimitAndConflicts(spec);
        var server = chooseServer(spec);
        if (!offer.dryRun() && context.findOrProveAbsent(id).isEmpty()) {
            context.send(
                    spec.name(),
                    new SiteInput.CreateStandby(
                            spec,
                            Replication.of(
                                            id,
                                            site.name(),
                                            offer.intervalSeconds(),
                                            offer.subject().term(),
                                            Role.STANDBY)
                                    .withServer(Optional.of(server))));
        }
    }

    /** Spreads the standbys by memory, because each starts on the server that has its disks. */
    private ServerName chooseServer(VmSpec spec) {
        var candidates =
                context.reader().view().servers().stream()
                        .filter(server -> server.acceptsWork() && server.maintenance().isEmpty())
                        .toList();
        var storage =
                HandlerGroup.await(
                        context.api()
                                .servers()
                                .<ServerQueryHandler.StorageStatusResponse>askEach(
                                        candidates.stream()
                                                .map(ClusterView.ServerView::name)
                                                .toList(),
                                        replyTo ->
                                                new ServerQueryHandler.GetStorageStatus(
                                                        spec.name(), replyTo),
                                        ServerQueries.DEFAULT_TIMEOUT));
        long diskBytes = spec.disks().stream().mapToLong(disk -> (long) disk.sizeMiB() << 20).sum();
        ToLongFunction<ClusterView.ServerView> missingBytes =
                server ->
                        Math.max(
                                0,
                                diskBytes
                                        - Optional.ofNullable(storage.get(server.name()))
                                                .flatMap(
                                                        ServerQueryHandler.StorageStatusResponse
                                                                ::freeBytes)
                                                .orElse(0L));
        var refusal = ProblemException.conflict("No server of the other site is up.", "");
        for (var server :
                candidates.stream()
                        .sorted(
                                Comparator.comparingLong(missingBytes)
                                        .thenComparingLong(
                                                each -> standbyMiBOn(each.name()) - each.freeMiB()))
                        .toList()) {
            try {
                context.vms().requireRunnableOn(spec, server.name());
                return server.name();
            } catch (ProblemException e) {
                refusal = e;
            }
        }
        throw refusal;
    }

    private long standbyMiBOn(ServerName server) {
        return context.sharedVms().stream()
                .filter(vm ->
                        vm.vm().isStandby()
                                && SiteContext.replicationOf(vm)
                                        .server()
                                        .equals(Optional.of(server)))
                .mapToLong(vm -> vm.spec().memoryMiB())
                .sum();
    }

    /** Commits its answer, so that no takeover that is under way here can contradict it. */
    SiteMessages.Outcome concede(Site site, SiteMessages.Attempt request) {
        var subject = request.subject();
        var state = context.findOrProveAbsent(subject.id());
        if (state.isEmpty()) {
            return new SiteMessages.Outcome(true, false);
        }
        if (!SiteContext.replicationOf(state.get()).site().equals(site.name())) {
            throw ProblemException.conflict(
                    "The other site shares this VM with a site of another name.", "");
        }
        var conceded =
                context.send(
                        state.get().name(),
                        new SiteInput.Step(
                                subject.id(),
                                subject.term(),
                                new SiteInput.Concede(request.attempt())));
        return new SiteMessages.Outcome(SiteSteps.hasConceded(conceded, subject.term()), true);
    }
}
