package dev.belay.feature.vm;

import static java.util.stream.Collectors.toMap;
import static java.util.stream.Collectors.toSet;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.ServerQueries;
import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskCopyStatus;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.LockstepStatistics;
import dev.belay.server.RemoteStreams;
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
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;

/**
 * Queries the servers for VM information that is not part of the replicated cluster state. Every
 * query has a timeout. All methods block, except for {@link #openGuestStreams}.
 */
public record VmQueries(ClusterReader reader, ServerQueries serverQueries) {
    /**
     * The timeout is short, because an API response should omit the statistics rather than wait for
     * them.
     */
    private static final Duration STATISTICS_TIMEOUT = Duration.ofMillis(500);

    private static final Duration CONSOLE_TIMEOUT = Duration.ofSeconds(2);
    private static final Duration REMOVE_TIMEOUT = Duration.ofSeconds(8);

    /** After a boot, a server answers only once it has tested KVM with a guest. */
    private static final Duration FIRST_CHECK_TIMEOUT = Duration.ofSeconds(12);

    static final EligibilityReport NO_RESPONSE =
            new EligibilityReport(List.of("no response in time"), List.of(), Map.of());

    VmQueries(ApiContext api) {
        this(api.reader(), api.servers());
    }

    @SuppressWarnings("ReferenceEquality") // A server's own report is no timeout, whatever it says.
    static boolean isTimeout(EligibilityReport report) {
        return report == NO_RESPONSE;
    }

    /** Returns each reachable server's report on whether it can run the specified VM. */
    Map<ServerName, EligibilityReport> checkEligibility(VmSpec spec) {
        var reachableServers = serverQueries.reachableServers();
        Function<Duration, Map<ServerName, EligibilityReport>> ask =
                timeout ->
                        HandlerGroup.await(
                                serverQueries.<EligibilityReport>askEach(
                                        reachableServers,
                                        replyTo ->
                                                new ServerQueryHandler.CheckEligibility(
                                                        spec, replyTo),
                                        timeout));
        // A check of shared storage that does not respond takes a while, and then names the cause.
        Map<ServerName, EligibilityReport> promptReplies =
                spec.hasWritableSharedDisk() ? Map.of() : ask.apply(ServerQueries.DEFAULT_TIMEOUT);
        var replies = promptReplies.isEmpty() ? ask.apply(FIRST_CHECK_TIMEOUT) : promptReplies;
        return reachableServers.stream()
                .collect(
                        toMap(
                                server -> server,
                                server -> replies.getOrDefault(server, NO_RESPONSE)));
    }

    /**
     * Returns the files of mirrored disks on each server that responds, under their owners' names.
     */
    Map<ServerName, List<DiskFile>> diskFiles() {
        var files = storedDiskFiles();
        var owners = new DiskFileOwners(reader);
        return files.entrySet().stream()
                .collect(
                        toMap(
                                Map.Entry::getKey,
                                server ->
                                        server.getValue().stream().map(owners::asOwned).toList()));
    }

    /** Like {@link #diskFiles}, but under the names that the servers know. */
    Map<ServerName, List<DiskFile>> storedDiskFiles() {
        var replies = HandlerGroup.await(serverQueries.askAll(ServerQueryHandler.ListDisks::new));
        return replies.entrySet().stream()
                .collect(toMap(Map.Entry::getKey, reply -> reply.getValue().files()));
    }

    /** Removes a disk file. Returns the server's reason for refusing, or empty on success. */
    Optional<String> removeDiskFile(ServerName server, DiskFile file) {
        return HandlerGroup.await(
                        serverQueries.<ServerQueryHandler.RemovalResult>ask(
                                server,
                                replyTo -> new ServerQueryHandler.RemoveDisk(file, replyTo),
                                REMOVE_TIMEOUT))
                .refusal();
    }

    /**
     * Returns the overhead of lockstep, or empty if the VM is not in lockstep or its primary
     * reports no statistics in time.
     */
    Optional<LockstepStatistics> lockstepStatistics(Present state) {
        var reply =
                this.<ServerQueryHandler.LockstepStatisticsResponse>askLockstepPrimary(
                        state,
                        replyTo ->
                                new ServerQueryHandler.GetLockstepStatistics(
                                        state.name(), replyTo));
        return reply.flatMap(ServerQueryHandler.LockstepStatisticsResponse::statistics);
    }

    /**
     * Returns how far the clock of a guest in lockstep has fallen behind. The lag accumulates if
     * the guest agent does not correct the clock.
     */
    Optional<Duration> clockLag(Present state) {
        var spec = state.spec();
        if (!spec.guestAgent()) {
            return Optional.empty();
        }
        var reply =
                this.<ServerQueryHandler.ClockLagResponse>askLockstepPrimary(
                        state, replyTo -> new ServerQueryHandler.GetClockLag(spec.name(), replyTo));
        return reply.flatMap(ServerQueryHandler.ClockLagResponse::lag);
    }

    private <A> Optional<A> askLockstepPrimary(Present state, ServerQueries.Query<A> query) {
        List<ServerName> primary =
                state instanceof VmState.Lockstep lockstep
                        ? List.of(lockstep.primary().server())
                        : List.of();
        var replies = HandlerGroup.await(serverQueries.askEach(primary, query, STATISTICS_TIMEOUT));
        return replies.values().stream().findFirst();
    }

    /** Returns the servers' progress estimates for VMs that are starting or syncing. */
    ProgressEstimates progressEstimates(Collection<Present> vms) {
        var replies =
                HandlerGroup.await(
                        serverQueries.askEach(
                                serversStartingOrSyncing(vms),
                                ServerQueryHandler.GetProgressEstimates::new,
                                STATISTICS_TIMEOUT));
        return replies.values().stream()
                .map(ServerQueryHandler.ProgressEstimatesResponse::estimates)
                .reduce(ProgressEstimates.NONE, ProgressEstimates::merge);
    }

    /** Returns the data transfer progress, in bytes, for each VM that is starting or syncing. */
    Map<VmName, TransferProgress> transfers(Collection<Present> vms) {
        var replies =
                HandlerGroup.await(
                        serverQueries.<ServerQueryHandler.TransfersListed>askEach(
                                serversStartingOrSyncing(vms),
                                replyTo ->
                                        new ServerQueryHandler.ListTransfers(
                                                replyTo,
                                                reader.supports(ClusterFeature.DECLINED_COPIES)),
                                STATISTICS_TIMEOUT));
        var transfers = new HashMap<VmName, TransferProgress>();
        replies.values().forEach(reply -> transfers.putAll(reply.transfers()));
        return transfers;
    }

    private static Set<ServerName> serversStartingOrSyncing(Collection<Present> vms) {
        return vms.stream()
                .filter(vm -> vm instanceof VmState.Starting || vm instanceof VmState.Syncing)
                .flatMap(vm -> ReplicaIds.current(vm).stream())
                .map(ReplicaId::server)
                .collect(toSet());
    }

    /**
     * Reads the console log from the server that runs the VM, or else from the server that ran it
     * last.
     */
    Optional<ConsoleSelection.Console> newestConsoleLog(Present state) {
        var replies =
                HandlerGroup.await(
                        serverQueries.<ServerQueryHandler.ConsoleRead>askEach(
                                serverQueries.reachableServers(),
                                replyTo ->
                                        new ServerQueryHandler.ReadConsole(state.name(), replyTo),
                                CONSOLE_TIMEOUT));
        var logs = new HashMap<ServerName, ConsoleLog>();
        replies.forEach((server, reply) -> reply.log().ifPresent(log -> logs.put(server, log)));
        return ConsoleSelection.select(logs, ReplicaIds.current(state).map(ReplicaId::server));
    }

    /**
     * Opens a stream to the guest, on whichever server runs the VM. Opening {@link
     * GuestEndpoint#FILE_SYSTEM_FREEZE} freezes the guest's file systems, so it has a longer
     * timeout.
     */
    public CompletionStage<Reply<RemoteStreams>> openGuestStreams(
            Present state, GuestEndpoint endpoint) {
        var name = state.name();
        var replicaId =
                ReplicaIds.current(state)
                        .filter(candidate ->
                                reader.nodes().stream()
                                        .anyMatch(node -> node.name().equals(candidate.server())));
        var refusal =
                state.spec()
                        .adopted()
                        .map(_ ->
                                "libvirt controls the screen, console and guest agent of VM '%s'; use virt-manager or virsh on its server"
                                        .formatted(name));
        return refusal.isPresent() || replicaId.isEmpty()
                ? CompletableFuture.completedFuture(
                        Reply.conflict(refusal.orElse("VM '%s' is not running".formatted(name))))
                : serverQueries.openStream(
                        replicaId.get().server(),
                        replyTo ->
                                new ServerQueryHandler.OpenGuestEndpoint(name, endpoint, replyTo),
                        endpoint == GuestEndpoint.FILE_SYSTEM_FREEZE
                                ? state.spec().guestOs().freezeTimeout()
                                : Duration.ZERO);
    }

    Map<ServerName, ServerQueryHandler.StorageStatusResponse> storageStatus(VmName vm) {
        return HandlerGroup.await(
                serverQueries.askAll(
                        replyTo -> new ServerQueryHandler.GetStorageStatus(vm, replyTo)));
    }

    /** Has each server judge its copy of the VM's disks. Those that do not reply are omitted. */
    public Map<ServerName, DiskCopyStatus> inspectCopies(Vm vm, Collection<ServerName> candidates) {
        var statuses = new ConcurrentHashMap<ServerName, DiskCopyStatus>();
        var replies =
                candidates.stream()
                        .map(server ->
                                serverQueries
                                        .<ServerQueryHandler.DiskCopyInspected>askEach(
                                                List.of(server),
                                                replyTo ->
                                                        new ServerQueryHandler.InspectDiskCopy(
                                                                vm.spec().name(),
                                                                vm.diskHistoryFor(server),
                                                                replyTo),
                                                ServerQueries.DEFAULT_TIMEOUT)
                                        .thenAccept(reply ->
                                                reply.forEach((name, inspected) ->
                                                        statuses.put(name, inspected.status()))))
                        .toList();
        replies.forEach(HandlerGroup::await);
        return Map.copyOf(statuses);
    }
}
