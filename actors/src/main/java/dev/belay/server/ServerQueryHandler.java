package dev.belay.server;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.SharedDiskReport;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.decision.site.StandbyStatus;
import dev.belay.model.ClusterImage;
import dev.belay.model.FileRequest;
import dev.belay.model.ListedBackup;
import dev.belay.model.OffsiteCopy;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.Since;
import dev.belay.model.VerificationRequest;
import dev.belay.model.VmName;
import dev.belay.model.WireName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.FutureFailures;
import dev.belay.replica.ComparisonRequest;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DataChannel;
import dev.belay.replica.DiskCopyStatus;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepForecast;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ServerInspector;
import dev.belay.replica.SharedDiskCopy;
import dev.belay.replica.SharedDiskProbe;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/**
 * Handles API queries about this server. {@link ServerNode} forwards them to this actor so that
 * they never delay a command to start or stop a VM. If a query fails unexpectedly, no response is
 * sent and the requester times out.
 *
 * <p>To add a query, define a query record and a response record here, and assign each an ID in
 * {@code MessageTypes}.
 */
public final class ServerQueryHandler {
    /**
     * A longer timeout would be useless, because the sender of {@link GetProgressEstimates} waits
     * only this long.
     */
    private static final Duration QUEUE_POSITIONS_TIMEOUT = Duration.ofMillis(500);

    record QueryContext(
            ServerInspector inspector,
            ActorRef<ServerNode.Message> serverNode,
            ActorSystem<?> system) {
        /** Returns each waiting VM's position in the start queue. */
        private CompletionStage<Map<VmName, Integer>> queuePositions() {
            return AskPattern.<ServerNode.Message, ServerNode.QueuePositions>ask(
                            serverNode,
                            ServerNode.GetQueuePositions::new,
                            QUEUE_POSITIONS_TIMEOUT,
                            system.scheduler())
                    .thenApply(ServerNode.QueuePositions::byVm);
        }
    }

    /**
     * The response to a query. The only response type outside this hierarchy is {@link
     * EligibilityReport}.
     */
    public sealed interface Response {}

    public record CheckEligibility(VmSpec spec, ActorRef<EligibilityReport> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .eligibilityOf(spec)
                    .exceptionally(failure ->
                            new EligibilityReport(
                                    List.of(String.valueOf(failure)), List.of(), Map.of()))
                    .thenAccept(replyTo::tell);
        }
    }

    /** Lists the files of mirrored disks on this server. */
    public record ListDisks(ActorRef<DisksListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .diskFiles()
                    .thenAccept(files -> replyTo.tell(new DisksListed(files)));
        }
    }

    public record DisksListed(List<DiskFile> files) implements Response {}

    public record InspectDiskCopy(
            VmName vm, DiskHistory history, ActorRef<DiskCopyInspected> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .inspectDiskCopy(vm, history)
                    .thenAccept(status -> replyTo.tell(new DiskCopyInspected(status)));
        }
    }

    public record DiskCopyInspected(DiskCopyStatus status) implements Response {}

    public record ForecastLockstep(
            LockstepForecast.Request request, ActorRef<LockstepForecasted> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .forecastLockstep(request)
                    .whenComplete((forecast, _) ->
                            replyTo.tell(new LockstepForecasted(Optional.ofNullable(forecast))));
        }
    }

    /** Empty if the guest or the link could not be measured. */
    public record LockstepForecasted(Optional<LockstepForecast> forecast) implements Response {}

    public record InspectSharedDisks(SharedDiskProbe probe, ActorRef<SharedDisksInspected> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .inspectSharedDisks(probe)
                    .thenAccept(report -> replyTo.tell(new SharedDisksInspected(report)));
        }
    }

    public record SharedDisksInspected(SharedDiskReport report) implements Response {}

    public record WriteSharedDisk(SharedDiskCopy copy, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().writeSharedDisk(copy), replyTo, context);
        }
    }

    /** Permanently deletes an orphaned disk file at an operator's request. */
    public record RemoveDisk(DiskFile file, ActorRef<RemovalResult> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .deleteDiskFile(file)
                    .handle((_, failure) ->
                            Optional.ofNullable(failure).map(ServerQueryHandler::errorMessage))
                    .thenAccept(refusal -> replyTo.tell(new RemovalResult(refusal)));
        }
    }

    /**
     * The outcome of removing a disk file or a backup.
     *
     * @param refusal the reason for a failure, or empty on success
     */
    public record RemovalResult(Optional<String> refusal) implements Response {}

    public record GetLockstepStatistics(VmName vm, ActorRef<LockstepStatisticsResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(
                    new LockstepStatisticsResponse(
                            context.inspector().lockstepStatistics().stream()
                                    .filter(statistics -> statistics.vm().equals(vm))
                                    .findFirst()));
        }
    }

    /**
     * The overhead of running a VM in lockstep on two servers.
     *
     * @param statistics empty if this server is not the VM's primary or has no measurement yet
     */
    public record LockstepStatisticsResponse(
            @WireName("figures") Optional<LockstepStatistics> statistics) implements Response {}

    public record GetClockLag(VmName vm, ActorRef<ClockLagResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new ClockLagResponse(context.inspector().clockLag(vm)));
        }
    }

    public record ClockLagResponse(Optional<Duration> lag) implements Response {}

    /** Reads the guest's latest console output on this server. */
    public record ReadConsole(VmName vm, ActorRef<ConsoleRead> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .consoleLog(vm)
                    .exceptionally(_ -> Optional.empty())
                    .thenAccept(log -> replyTo.tell(new ConsoleRead(log)));
        }
    }

    public record ConsoleRead(Optional<ConsoleLog> log) implements Response {}

    public record OpenGuestEndpoint(
            VmName vm, @WireName("door") GuestEndpoint endpoint, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().openGuestEndpoint(vm, endpoint), replyTo, context);
        }
    }

    public record StartBackup(BackupJob job, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backUp(job), replyTo, context);
        }
    }

    /**
     * Lists a VM's newest backups in the target directories.
     *
     * @param vmIdsText only the released form of {@code vmIds}, or empty
     * @param vmIds a VM has several IDs if it was deleted and recreated
     */
    public record ListBackups(
            VmName vm,
            @WireName("vmId") String vmIdsText,
            List<String> targets,
            ActorRef<BackupsListed> replyTo,
            @Since(5) List<String> vmIds)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .backups()
                    .list(vm, vmIds, targets)
                    .thenAccept(backups -> replyTo.tell(new BackupsListed(backups)));
        }
    }

    public record BackupsListed(List<ListedBackup> backups) implements Response {}

    public record CheckBackupTarget(String directory, ActorRef<BackupTargetChecked> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .backups()
                    .checkTarget(directory)
                    .thenAccept(problem -> replyTo.tell(new BackupTargetChecked(problem)));
        }
    }

    public record BackupTargetChecked(Optional<String> problem) implements Response {}

    public record VerifyBackup(
            @WireName("folder") String directory, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backups().verify(directory), replyTo, context);
        }
    }

    public record VerifyDueBackups(VerificationRequest request, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backups().verifyDue(request), replyTo, context);
        }
    }

    public record TestBackup(String directory, VmSpec spec, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(
                    context.inspector().isolatedGuests().test(directory, spec), replyTo, context);
        }
    }

    public record ReadBackupFiles(FileRequest request, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(
                    context.inspector().isolatedGuests().readFiles(request), replyTo, context);
        }
    }

    public record ServeTransfer(
            VmName vm,
            Optional<BackupJob.Disks> disks,
            String request,
            ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(
                    context.inspector().sites().serve(vm, disks, request), replyTo, context);
        }
    }

    public record ListStandbys(ActorRef<StandbysListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new StandbysListed(context.inspector().sites().standbys()));
        }
    }

    public record StandbysListed(List<StandbyStatus> standbys) implements Response {}

    public record TestStandby(String id, VmSpec spec, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().sites().test(id, spec), replyTo, context);
        }
    }

    public record CopyOffsite(OffsiteCopy copy, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backups().copyOffsite(copy), replyTo, context);
        }
    }

    public record RemoveBackup(
            @WireName("folder") String directory, ActorRef<RemovalResult> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .backups()
                    .remove(directory)
                    .handle((_, failure) ->
                            Optional.ofNullable(failure).map(ServerQueryHandler::errorMessage))
                    .thenAccept(refusal -> replyTo.tell(new RemovalResult(refusal)));
        }
    }

    /**
     * Requests load samples for the last hour or the last day.
     *
     * @param vm empty for the load of the server itself
     */
    public record GetLoad(Optional<VmName> vm, boolean wholeDay, ActorRef<LoadResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new LoadResponse(context.inspector().loadHistory().samples(vm, wholeDay)));
        }
    }

    public record LoadResponse(List<LoadSample> samples) implements Response {}

    /** Requests this server's copy of another server's own load history. */
    public record GetCopiedLoad(ServerName server, boolean wholeDay, ActorRef<LoadResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(
                    new LoadResponse(
                            context.inspector().loadHistory().copiedSamples(server, wholeDay)));
        }
    }

    public record GetLatestLoad(ActorRef<LatestLoad> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new LatestLoad(context.inspector().loadHistory().latestSamples()));
        }
    }

    /** The samples by VM. The empty key stands for the server itself. */
    public record LatestLoad(Map<Optional<VmName>, LoadSample> samples) implements Response {
        public LatestLoad {
            samples = Map.copyOf(samples);
        }
    }

    /**
     * Requests the information needed to decide whether a VM's disks on this server can be replaced
     * or resized.
     */
    public record GetStorageStatus(VmName vm, ActorRef<StorageStatusResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(
                    new StorageStatusResponse(
                            context.inspector().hasRunningDiskJob(vm),
                            context.inspector().loadHistory().diskFreeBytes()));
        }
    }

    public record StorageStatusResponse(
            @WireName("isSaving") boolean hasRunningDiskJob, Optional<Long> freeBytes)
            implements Response {}

    public record ListBridges(ActorRef<BridgesListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .bridges()
                    .thenAccept(names -> replyTo.tell(new BridgesListed(names)));
        }
    }

    public record BridgesListed(List<String> names) implements Response {}

    /**
     * Compares a VM's disks with the copies on the VM's second server.
     *
     * @param request present if the sender records the result in the cluster log
     */
    public record VerifyDisks(
            ReplicaId replica,
            boolean repair,
            ActorRef<ChannelOpened> replyTo,
            @Since(5) Optional<ComparisonRequest> request)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(
                    context.inspector().verifyDiskCopies(replica, repair, request),
                    replyTo,
                    context);
        }
    }

    /** Lists the status of the cluster's images on this server. */
    public record ListImages(ActorRef<ImagesListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new ImagesListed(context.inspector().images().problems()));
        }
    }

    /**
     * The status of each image.
     *
     * @param problems a description of each image's problem, keyed by {@link
     *     ClusterImage#reference}; an empty string means that the image is complete
     */
    public record ImagesListed(@WireName("lacking") Map<String, String> problems)
            implements Response {}

    /** Opens a complete local image for transfer to another server. */
    public record OpenImage(ClusterImage image, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().images().read(image), replyTo, context);
        }
    }

    private static void replyWithChannel(
            CompletionStage<DataChannel> pendingChannel,
            ActorRef<ChannelOpened> replyTo,
            QueryContext context) {
        pendingChannel
                .thenApply(channel -> RemoteStreams.publish(channel, context.system()))
                .exceptionally(
                        failure -> new ChannelOpened(Optional.of(errorMessage(failure)), "", ""))
                .thenAccept(replyTo::tell);
    }

    /**
     * The outcome of opening a channel, which is a byte stream between this server and the
     * requester.
     *
     * @param refusal the reason for a failure, or empty on success
     * @param outputRef the serialized source ref for data from this server
     * @param inputRef the serialized sink ref for data to this server
     */
    public record ChannelOpened(
            Optional<String> refusal,
            @WireName("fromGuest") String outputRef,
            @WireName("toGuest") String inputRef)
            implements Response {}

    /**
     * Requests estimates for the VMs that are queued to start here or are syncing to another
     * server.
     */
    public record GetProgressEstimates(ActorRef<ProgressEstimatesResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.queuePositions()
                    .thenAccept(positions ->
                            replyTo.tell(
                                    new ProgressEstimatesResponse(
                                            new ProgressEstimates(
                                                    positions,
                                                    context.inspector().remainingSyncTimes()))));
        }
    }

    public record ProgressEstimatesResponse(@WireName("outlook") ProgressEstimates estimates)
            implements Response {}

    public record ListTransfers(
            ActorRef<TransfersListed> replyTo, @Since(5) boolean includesThrottle)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(answer(context.inspector().transfers()));
        }

        /** Until an update is final, a reply that mentions a throttle cannot be sent at all. */
        public TransfersListed answer(Map<VmName, TransferProgress> transfers) {
            var reported = new HashMap<>(transfers);
            if (!includesThrottle) {
                reported.replaceAll((_, transfer) -> transfer.withoutThrottle());
            }
            return new TransfersListed(Map.copyOf(reported));
        }
    }

    public record TransfersListed(Map<VmName, TransferProgress> transfers) implements Response {}

    private ServerQueryHandler() {}

    private static String errorMessage(Throwable failure) {
        return String.valueOf(FutureFailures.unwrap(failure).getMessage());
    }

    static Behavior<ServerNode.Query> create(
            ServerInspector inspector, ActorRef<ServerNode.Message> serverNode) {
        return Behaviors.supervise(
                        Behaviors.<ServerNode.Query>setup(context -> {
                            var queryContext =
                                    new QueryContext(inspector, serverNode, context.getSystem());
                            return Behaviors.receiveMessage(query -> {
                                query.handle(queryContext);
                                return Behaviors.same();
                            });
                        }))
                .onFailure(SupervisorStrategy.resume());
    }
}
