package dev.belay.server;

import dev.belay.model.WireName;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupParameters;
import dev.belay.decision.cluster.ProgressEstimates;
import dev.belay.decision.cluster.TransferProgress;
import dev.belay.model.ClusterImage;
import dev.belay.model.ListedBackup;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Failures;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.EligibilityReport;
import dev.belay.replica.GuestEndpoint;
import dev.belay.replica.GuestChannel;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepStatistics;
import dev.belay.replica.ServerInspector;
import java.time.Duration;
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
 * Answers what people ask about this server. {@link ServerNode} hands the questions on to it, so
 * that an order to start or end a VM never waits for an answer.
 *
 * <p>A new question is a record here with its answer, and a number for each in {@code
 * MessageTypes}. A question that fails gets no answer: whoever asked gives up after a while.
 */
public final class ServerQueryHandler {
    /** Whoever asks for an outlook waits no longer than this. */
    private static final Duration QUEUE_POSITIONS_TIMEOUT = Duration.ofMillis(500);

    /** What answers are made from. */
    record QueryContext(ServerInspector inspector, ActorRef<ServerNode.Message> serverNode, ActorSystem<?> system) {
        /** Which place in the queue each VM has that waits to be started. */
        private CompletionStage<Map<VmName, Integer>> queuePositions() {
            return AskPattern.<ServerNode.Message, ServerNode.QueuePositions>ask(
                            serverNode, ServerNode.GetQueuePositions::new, QUEUE_POSITIONS_TIMEOUT, system.scheduler())
                    .thenApply(ServerNode.QueuePositions::byVm);
        }
    }

    /** What a question is answered with; that of {@link CheckEligibility} is a {@link EligibilityReport}. */
    public sealed interface Response {}

    /** May this spec run here? */
    public record CheckEligibility(VmSpec spec, ActorRef<EligibilityReport> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .eligibilityOf(spec)
                    .exceptionally(failure ->
                            new EligibilityReport(List.of(String.valueOf(failure)), List.of(), Map.of()))
                    .thenAccept(replyTo::tell);
        }
    }

    /** Which files of mirrored disks are here? */
    public record ListDisks(ActorRef<DisksListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector().diskFiles().thenAccept(files -> replyTo.tell(new DisksListed(files)));
        }
    }

    public record DisksListed(List<DiskFile> files) implements Response {}

    /** Can this file go for good? An operator wants that, and no VM needs it. */
    public record RemoveDisk(DiskFile file, ActorRef<RemovalResult> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .remove(file)
                    .handle((_, failure) -> Optional.ofNullable(failure).map(ServerQueryHandler::errorMessage))
                    .thenAccept(refusal -> replyTo.tell(new RemovalResult(refusal)));
        }
    }

    /**
     * @param refusal why the file stays; empty: it is gone
     */
    public record RemovalResult(Optional<String> refusal) implements Response {}

    /** What does lockstep cost this VM, which runs here first? */
    public record GetLockstepStatistics(VmName vm, ActorRef<LockstepStatisticsResponse> replyTo) implements ServerNode.Query {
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
     * @param statistics empty: the VM does not run in lockstep here, or was not looked at yet
     */
    public record LockstepStatisticsResponse(@WireName("figures") Optional<LockstepStatistics> statistics) implements Response {}

    /** Does the guest agent of this VM, which runs here, fail to set its clock? */
    public record GetClockLag(VmName vm, ActorRef<ClockLagResponse> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new ClockLagResponse(context.inspector().clockLag(vm)));
        }
    }

    /**
     * @param lag as of {@link ServerInspector#clockLag}
     */
    public record ClockLagResponse(Optional<Duration> lag) implements Response {}

    /** What did this VM's guest write last to its console here? */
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

    /** Opens a door of this VM's guest, which runs here. */
    public record OpenGuestEndpoint(VmName vm, @WireName("door") GuestEndpoint endpoint, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().open(vm, endpoint), replyTo, context);
        }
    }

    /** Starts a backup before cluster version 3. */
    public record StartLegacyBackup(RunRight replica, @WireName("order") BackupParameters parameters, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            new StartBackup(
                            new BackupJob(parameters, new BackupJob.InUse(replica), Optional.empty()),
                            replyTo)
                    .handle(context);
        }
    }

    /** Starts a backup of disks on this server. */
    public record StartBackup(BackupJob job, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backUp(job), replyTo, context);
        }
    }

    /** See {@link BackupStore#list}. */
    public record ListBackups(
            VmName vm, @WireName("vmId") String vmIds, List<String> targets, ActorRef<BackupsListed> replyTo)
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

    /** See {@link BackupStore#verify}. */
    public record VerifyBackup(@WireName("folder") String directory, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().backups().verify(directory), replyTo, context);
        }
    }

    /** See {@link BackupStore#remove}. */
    public record RemoveBackup(@WireName("folder") String directory, ActorRef<RemovalResult> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector()
                    .backups()
                    .remove(directory)
                    .handle((_, failure) -> Optional.ofNullable(failure).map(ServerQueryHandler::errorMessage))
                    .thenAccept(refusal -> replyTo.tell(new RemovalResult(refusal)));
        }
    }

    /** See {@link LoadHistory#samples}. */
    public record GetLoad(Optional<VmName> vm, boolean wholeDay, ActorRef<LoadResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new LoadResponse(context.inspector().loadHistory().samples(vm, wholeDay)));
        }
    }

    public record LoadResponse(List<LoadSample> samples) implements Response {}

    /** Asks whether a VM's disks can be replaced or resized here now. */
    public record GetStorageStatus(VmName vm, ActorRef<StorageStatusResponse> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(
                    new StorageStatusResponse(
                            context.inspector().hasRunningDiskJob(vm), context.inspector().loadHistory().diskFreeBytes()));
        }
    }

    public record StorageStatusResponse(@WireName("isSaving") boolean hasRunningDiskJob, Optional<Long> freeBytes) implements Response {}

    public record ListBridges(ActorRef<BridgesListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.inspector().bridges().thenAccept(names -> replyTo.tell(new BridgesListed(names)));
        }
    }

    public record BridgesListed(List<String> names) implements Response {}

    /** See {@link ServerInspector#verify}. */
    public record VerifyDisks(RunRight replica, boolean repair, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().verify(replica, repair), replyTo, context);
        }
    }

    /** Which images of the cluster are here? */
    public record ListImages(ActorRef<ImagesListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new ImagesListed(context.inspector().images().problems()));
        }
    }

    /**
     * @param problems what each image lacks there, by its {@link ClusterImage#reference}; an empty
     *     text: nothing
     */
    public record ImagesListed(@WireName("lacking") Map<String, String> problems) implements Response {}

    /** Opens an image that is whole here, for a server that lacks it. */
    public record OpenImage(ClusterImage image, ActorRef<ChannelOpened> replyTo)
            implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyWithChannel(context.inspector().images().read(image), replyTo, context);
        }
    }

    private static void replyWithChannel(
            CompletionStage<GuestChannel> pendingChannel, ActorRef<ChannelOpened> replyTo, QueryContext context) {
        pendingChannel.thenApply(channel -> GuestStreams.publish(channel, context.system()))
                .exceptionally(failure -> new ChannelOpened(Optional.of(errorMessage(failure)), "", ""))
                .thenAccept(replyTo::tell);
    }

    /**
     * @param refusal why the door stays shut; empty: it is open
     * @param fromGuest where Pekko's streams find what the guest sends
     * @param toGuest where they bring what people type
     */
    public record ChannelOpened(Optional<String> refusal, String fromGuest, String toGuest)
            implements Response {}

    /** What is to be expected of VMs that are on their way here, or from here to another server? */
    public record GetProgressEstimates(ActorRef<ProgressEstimatesResponse> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            context.queuePositions()
                    .thenAccept(positions ->
                            replyTo.tell(
                                    new ProgressEstimatesResponse(new ProgressEstimates(positions, context.inspector().remainingSyncTimes()))));
        }
    }

    public record ProgressEstimatesResponse(@WireName("outlook") ProgressEstimates estimates) implements Response {}

    public record ListTransfers(ActorRef<TransfersListed> replyTo) implements ServerNode.Query {
        @Override
        public void handle(QueryContext context) {
            replyTo.tell(new TransfersListed(Map.copyOf(context.inspector().transfers())));
        }
    }

    public record TransfersListed(Map<VmName, TransferProgress> transfers) implements Response {}

    private ServerQueryHandler() {}

    private static String errorMessage(Throwable failure) {
        return String.valueOf(Failures.unwrap(failure).getMessage());
    }

    static Behavior<ServerNode.Query> create(
            ServerInspector inspector, ActorRef<ServerNode.Message> serverNode) {
        return Behaviors.supervise(
                        Behaviors.<ServerNode.Query>setup(context -> {
                            var queryContext = new QueryContext(inspector, serverNode, context.getSystem());
                            return Behaviors.receiveMessage(query -> {
                                query.handle(queryContext);
                                return Behaviors.same();
                            });
                        }))
                .onFailure(SupervisorStrategy.resume());
    }
}
