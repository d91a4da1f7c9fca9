package dev.belay.server;

import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.backup.BackupOrder;
import dev.belay.decision.cluster.Outlook;
import dev.belay.decision.cluster.Transfer;
import dev.belay.model.ClusterImage;
import dev.belay.model.ListedBackup;
import dev.belay.model.RunRight;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Failures;
import dev.belay.replica.ConsoleLog;
import dev.belay.replica.DiskFile;
import dev.belay.replica.Fitness;
import dev.belay.replica.GuestDoor;
import dev.belay.replica.GuestLine;
import dev.belay.replica.LoadSample;
import dev.belay.replica.LockstepFigures;
import dev.belay.replica.ServerLook;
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
public final class ServerDesk {
    /** Whoever asks for an outlook waits no longer than this. */
    private static final Duration PLACES_WITHIN = Duration.ofMillis(500);

    /** What answers are made from. */
    record Facts(ServerLook look, ActorRef<ServerNode.Message> node, ActorSystem<?> system) {
        /** Which place in the queue each VM has that waits to be started. */
        private CompletionStage<Map<VmName, Integer>> places() {
            return AskPattern.<ServerNode.Message, ServerNode.Places>ask(
                            node, ServerNode.AskPlaces::new, PLACES_WITHIN, system.scheduler())
                    .thenApply(ServerNode.Places::byVm);
        }
    }

    /** What a question is answered with; that of {@link Check} is a {@link Fitness}. */
    public sealed interface Answer {}

    /** May this spec run here? */
    public record Check(VmSpec spec, ActorRef<Fitness> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look()
                    .fit(spec)
                    .exceptionally(failure ->
                            new Fitness(List.of(String.valueOf(failure)), List.of(), Map.of()))
                    .thenAccept(replyTo::tell);
        }
    }

    /** Which files of mirrored disks are here? */
    public record ListDisks(ActorRef<DisksListed> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look().diskFiles().thenAccept(files -> replyTo.tell(new DisksListed(files)));
        }
    }

    public record DisksListed(List<DiskFile> files) implements Answer {}

    /** Can this file go for good? An operator wants that, and no VM needs it. */
    public record RemoveDisk(DiskFile file, ActorRef<DiskRemoved> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look()
                    .remove(file)
                    .handle((_, failure) -> Optional.ofNullable(failure).map(ServerDesk::why))
                    .thenAccept(refusal -> replyTo.tell(new DiskRemoved(refusal)));
        }
    }

    /**
     * @param refusal why the file stays; empty: it is gone
     */
    public record DiskRemoved(Optional<String> refusal) implements Answer {}

    /** What does lockstep cost this VM, which runs here first? */
    public record Measure(VmName vm, ActorRef<Measured> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(
                    new Measured(
                            facts.look().lockstep().stream()
                                    .filter(figures -> figures.vm().equals(vm))
                                    .findFirst()));
        }
    }

    /**
     * @param figures empty: the VM does not run in lockstep here, or was not looked at yet
     */
    public record Measured(Optional<LockstepFigures> figures) implements Answer {}

    /** Does the guest agent of this VM, which runs here, fail to set its clock? */
    public record AskClock(VmName vm, ActorRef<ClockTold> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(new ClockTold(facts.look().clockLag(vm)));
        }
    }

    /**
     * @param lag as of {@link ServerLook#clockLag}
     */
    public record ClockTold(Optional<Duration> lag) implements Answer {}

    /** What did this VM's guest write last to its console here? */
    public record ReadConsole(VmName vm, ActorRef<ConsoleRead> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look()
                    .console(vm)
                    .exceptionally(_ -> Optional.empty())
                    .thenAccept(log -> replyTo.tell(new ConsoleRead(log)));
        }
    }

    public record ConsoleRead(Optional<ConsoleLog> log) implements Answer {}

    /** Opens a door of this VM's guest, which runs here. */
    public record OpenGuest(VmName vm, GuestDoor door, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            opened(facts.look().open(vm, door), replyTo, facts);
        }
    }

    /** Starts a backup before cluster version 3. */
    public record BackUp(RunRight replica, BackupOrder order, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            new StartBackup(
                            new BackupJob(order, new BackupJob.InUse(replica), Optional.empty()),
                            replyTo)
                    .answer(facts);
        }
    }

    /** Starts a backup of disks on this server. */
    public record StartBackup(BackupJob job, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            opened(facts.look().backUp(job), replyTo, facts);
        }
    }

    /** See {@link BackupStore#list}. */
    public record ListBackups(
            VmName vm, String vmId, List<String> targets, ActorRef<BackupsListed> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look()
                    .backups()
                    .list(vm, vmId, targets)
                    .thenAccept(found -> replyTo.tell(new BackupsListed(found)));
        }
    }

    public record BackupsListed(List<ListedBackup> backups) implements Answer {}

    /** See {@link BackupStore#verify}. */
    public record VerifyBackup(String folder, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            opened(facts.look().backups().verify(folder), replyTo, facts);
        }
    }

    /** See {@link BackupStore#remove}. */
    public record RemoveBackup(String folder, ActorRef<DiskRemoved> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look()
                    .backups()
                    .remove(folder)
                    .handle((_, failure) -> Optional.ofNullable(failure).map(ServerDesk::why))
                    .thenAccept(refusal -> replyTo.tell(new DiskRemoved(refusal)));
        }
    }

    /** See {@link LoadHistory#of}. */
    public record AskLoad(Optional<VmName> vm, boolean wholeDay, ActorRef<LoadTold> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(new LoadTold(facts.look().load().of(vm, wholeDay)));
        }
    }

    public record LoadTold(List<LoadSample> samples) implements Answer {}

    /** Asks whether a VM's disks can be replaced or resized here now. */
    public record AskStorage(VmName vm, ActorRef<StorageTold> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(
                    new StorageTold(
                            facts.look().isSaving(vm), facts.look().load().diskFreeBytes()));
        }
    }

    public record StorageTold(boolean isSaving, Optional<Long> freeBytes) implements Answer {}

    public record ListBridges(ActorRef<BridgesListed> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.look().bridges().thenAccept(names -> replyTo.tell(new BridgesListed(names)));
        }
    }

    public record BridgesListed(List<String> names) implements Answer {}

    /** See {@link ServerLook#verify}. */
    public record VerifyDisks(RunRight replica, boolean repair, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            opened(facts.look().verify(replica, repair), replyTo, facts);
        }
    }

    /** Which images of the cluster are here? */
    public record ListImages(ActorRef<ImagesListed> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(new ImagesListed(facts.look().images().lacking()));
        }
    }

    /**
     * @param lacking what each image lacks there, by its {@link ClusterImage#reference}; an empty
     *     text: nothing
     */
    public record ImagesListed(Map<String, String> lacking) implements Answer {}

    /** Opens an image that is whole here, for a server that lacks it. */
    public record OpenImage(ClusterImage image, ActorRef<GuestOpened> replyTo)
            implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            opened(facts.look().images().read(image), replyTo, facts);
        }
    }

    private static void opened(
            CompletionStage<GuestLine> line, ActorRef<GuestOpened> replyTo, Facts facts) {
        line.thenApply(there -> GuestStreams.offer(there, facts.system()))
                .exceptionally(failure -> new GuestOpened(Optional.of(why(failure)), "", ""))
                .thenAccept(replyTo::tell);
    }

    /**
     * @param refusal why the door stays shut; empty: it is open
     * @param fromGuest where Pekko's streams find what the guest sends
     * @param toGuest where they bring what people type
     */
    public record GuestOpened(Optional<String> refusal, String fromGuest, String toGuest)
            implements Answer {}

    /** What is to be expected of VMs that are on their way here, or from here to another server? */
    public record AskOutlook(ActorRef<OutlookTold> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            facts.places()
                    .thenAccept(places ->
                            replyTo.tell(
                                    new OutlookTold(new Outlook(places, facts.look().copies()))));
        }
    }

    public record OutlookTold(Outlook outlook) implements Answer {}

    public record ListTransfers(ActorRef<TransfersListed> replyTo) implements ServerNode.Question {
        @Override
        public void answer(Facts facts) {
            replyTo.tell(new TransfersListed(Map.copyOf(facts.look().transfers())));
        }
    }

    public record TransfersListed(Map<VmName, Transfer> transfers) implements Answer {}

    private ServerDesk() {}

    private static String why(Throwable failure) {
        return String.valueOf(Failures.unwrap(failure).getMessage());
    }

    static Behavior<ServerNode.Question> create(
            ServerLook look, ActorRef<ServerNode.Message> node) {
        return Behaviors.supervise(
                        Behaviors.<ServerNode.Question>setup(context -> {
                            var facts = new Facts(look, node, context.getSystem());
                            return Behaviors.receiveMessage(question -> {
                                question.answer(facts);
                                return Behaviors.same();
                            });
                        }))
                .onFailure(SupervisorStrategy.resume());
    }
}
