package dev.belay.feature.vm;

import dev.belay.http.Handlers;
import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.vm.state.RunRights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.LockstepStatistics;
import dev.belay.server.GuestStreams;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;

/** What only the servers know about VMs. The queries block, and each has a timeout. */
public record VmQueries(ClusterReader reader, ServerQueries servers) {
    /** The first cluster version whose servers report guest clocks and open streams to guests. */
    private static final int GUEST_ACCESS_MIN_CLUSTER_VERSION = 2;

    private static final int TRANSFERS_MIN_CLUSTER_VERSION = 4;

    /** Figures only add to an answer, so it does not wait long for them. */
    private static final Duration STATISTICS_TIMEOUT = Duration.ofMillis(500);

    private static final Duration CONSOLE_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(8);
    static final EligibilityReport NO_RESPONSE =
            new EligibilityReport(
                    List.of("no response within %d s".formatted(ServerQueries.DEFAULT_TIMEOUT.toSeconds())),
                    List.of(),
                    Map.of());

    VmQueries(ApiContext api) {
        this(api.reader(), api.servers());
    }

    /** Returns what each reachable server has against a specification. */
    Map<ServerName, EligibilityReport> checkEligibility(VmSpec spec) {
        var reachableServers = servers.reachableServers();
        var replies =
                Handlers.await(
                        servers.<EligibilityReport>askEach(
                                reachableServers,
                                replyTo -> new ServerQueryHandler.CheckEligibility(spec, replyTo),
                                ServerQueries.DEFAULT_TIMEOUT));
        return reachableServers.stream()
                .collect(
                        Collectors.toMap(
                                server -> server, server -> replies.getOrDefault(server, NO_RESPONSE)));
    }

    /** Returns the files of mirrored disks on each server that answers. */
    Map<ServerName, List<DiskFile>> diskFiles() {
        var replies = Handlers.await(servers.askAll(ServerQueryHandler.ListDisks::new));
        return replies.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, reply -> reply.getValue().files()));
    }

    /** Returns why the server kept the file; empty: it is gone. */
    Optional<String> removeDiskFile(ServerName server, DiskFile file) {
        return Handlers.await(
                        servers.<ServerQueryHandler.RemovalResult>ask(
                                server,
                                replyTo -> new ServerQueryHandler.RemoveDisk(file, replyTo),
                                REMOVE_TIMEOUT))
                .refusal();
    }

    /** Returns what lockstep costs the VM; empty if it is not in lockstep. */
    Optional<LockstepStatistics> lockstepStatistics(Present vm) {
        var reply =
                this.<ServerQueryHandler.LockstepStatisticsResponse>askLockstepPrimary(
                        vm, replyTo -> new ServerQueryHandler.GetLockstepStatistics(vm.vm().spec().name(), replyTo));
        return reply.flatMap(ServerQueryHandler.LockstepStatisticsResponse::statistics);
    }

    /**
     * Returns the time that a guest in lockstep has lost because its agent does not set the clock.
     */
    Optional<Duration> clockLag(Present vm) {
        var spec = vm.vm().spec();
        if (!spec.guestAgent() || reader.versionRefusal(GUEST_ACCESS_MIN_CLUSTER_VERSION).isPresent()) {
            return Optional.empty();
        }
        var reply =
                this.<ServerQueryHandler.ClockLagResponse>askLockstepPrimary(
                        vm, replyTo -> new ServerQueryHandler.GetClockLag(spec.name(), replyTo));
        return reply.flatMap(ServerQueryHandler.ClockLagResponse::lag);
    }

    private <A> Optional<A> askLockstepPrimary(Present vm, ServerQueries.Query<A> query) {
        List<ServerName> primary =
                vm instanceof VmState.Lockstep lockstep ? List.of(lockstep.primary().server()) : List.of();
        var replies = Handlers.await(servers.askEach(primary, query, STATISTICS_TIMEOUT));
        return replies.values().stream().findFirst();
    }

    /** Returns the servers' estimates for those of the VMs that are starting or syncing. */
    ProgressEstimates progressEstimates(Collection<Present> vms) {
        var replies =
                Handlers.await(
                        servers.askEach(
                                serversStartingOrSyncing(vms), ServerQueryHandler.GetProgressEstimates::new, STATISTICS_TIMEOUT));
        return replies.values().stream()
                .map(ServerQueryHandler.ProgressEstimatesResponse::estimates)
                .reduce(ProgressEstimates.NONE, ProgressEstimates::merge);
    }

    /** Returns the progress in bytes of those of the VMs that are starting or syncing. */
    Map<VmName, TransferProgress> transfers(Collection<Present> vms) {
        if (reader.versionRefusal(TRANSFERS_MIN_CLUSTER_VERSION).isPresent()) {
            return Map.of();
        }
        var replies =
                Handlers.await(
                        servers.askEach(
                                serversStartingOrSyncing(vms), ServerQueryHandler.ListTransfers::new, STATISTICS_TIMEOUT));
        var transfers = new HashMap<VmName, TransferProgress>();
        replies.values().forEach(reply -> transfers.putAll(reply.transfers()));
        return transfers;
    }

    private static Set<ServerName> serversStartingOrSyncing(Collection<Present> vms) {
        return vms.stream()
                .filter(vm -> vm instanceof VmState.Starting || vm instanceof VmState.Syncing)
                .flatMap(vm -> RunRights.current(vm).stream())
                .map(RunRight::server)
                .collect(Collectors.toSet());
    }

    /** Reads the console from the server that runs the VM, or else from the last that did. */
    Optional<ConsoleSelection.Console> console(Present vm) {
        var replies =
                Handlers.await(
                        servers.<ServerQueryHandler.ConsoleRead>askEach(
                                servers.reachableServers(),
                                replyTo ->
                                        new ServerQueryHandler.ReadConsole(vm.vm().spec().name(), replyTo),
                                CONSOLE_TIMEOUT));
        var logs = new HashMap<ServerName, ConsoleLog>();
        replies.forEach((server, reply) -> reply.log().ifPresent(log -> logs.put(server, log)));
        return ConsoleSelection.newest(logs, RunRights.current(vm).map(RunRight::server));
    }

    /** Opens a stream to the guest, on whichever server runs it. */
    public CompletionStage<Reply<GuestStreams>> open(Present vm, GuestEndpoint endpoint) {
        var name = vm.vm().spec().name();
        var runRight =
                RunRights.current(vm)
                        .filter(candidate ->
                                reader.nodes().stream()
                                        .anyMatch(node -> node.name().equals(candidate.server())));
        var refusal =
                reader.versionRefusal(GUEST_ACCESS_MIN_CLUSTER_VERSION)
                        .or(() ->
                                vm.vm()
                                        .spec()
                                        .adopted()
                                        .map(_ ->
                                                "libvirt has the screen, console and guest agent of VM '%s'; use virt-manager or virsh on its server"
                                                        .formatted(name)));
        return refusal.isPresent() || runRight.isEmpty()
                ? CompletableFuture.completedFuture(
                        Reply.conflict(refusal.orElse("VM '%s' is not running".formatted(name))))
                : servers.open(
                        runRight.get().server(),
                        replyTo -> new ServerQueryHandler.OpenGuestEndpoint(name, endpoint, replyTo),
                        endpoint == GuestEndpoint.FILES
                                ? vm.vm().spec().guestOs().freezeTimeout()
                                : Duration.ZERO);
    }

    Map<ServerName, ServerQueryHandler.StorageStatusResponse> storageStatus(VmName vm) {
        return Handlers.await(servers.askAll(replyTo -> new ServerQueryHandler.GetStorageStatus(vm, replyTo)));
    }
}
