package dev.belay.persistence.raft;

import dev.belay.persistence.raft.VoterRegister.Participation;
import java.io.IOException;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How this node's voter comes to take part: first the question whether it may, see {@link
 * VoterGuard}, then the journal is told that what it acknowledges counts, then the leader counts
 * it. All of that is repeated until it is done, and after each start.
 */
final class VoterClaims {
    private static final Logger LOG = LoggerFactory.getLogger(VoterClaims.class);
    private static final Duration PAUSE = Duration.ofMillis(500);

    private final JournalSettings settings;
    private final RaftCaller caller;
    private final VoterPeer peer;
    private final Consumer<String> onForgotten;
    private final Consumer<String> onFatal;
    private final Runnable onSetBack;

    private final AtomicBoolean isSetBack = new AtomicBoolean();
    private boolean isLackTold;

    /**
     * @param onForgotten called when the voter must not start, with what an operator is to know
     * @param onFatal called when it can not start
     * @param onSetBack called when this node's folder turns out to be an older copy of itself, and
     *     again until it succeeds
     */
    VoterClaims(
            JournalSettings settings,
            RaftCaller caller,
            VoterPeer peer,
            Consumer<String> onForgotten,
            Consumer<String> onFatal,
            Runnable onSetBack) {
        this.settings = settings;
        this.caller = caller;
        this.peer = peer;
        this.onForgotten = onForgotten;
        this.onFatal = onFatal;
        this.onSetBack = onSetBack;
    }

    void start() {
        if (!peer.isOpen()) {
            openWithRoom();
            return;
        }
        if (peer.wasSetBack()) {
            wasSetBack();
            return;
        }
        if (settings.isChanging()) {
            startAmongOthers();
            return;
        }
        if (peer.takesPart()) {
            claimOnceHeard(peer.beginsAnew());
            return;
        }
        var _ =
                new VoterGuard(caller, settings.node())
                        .ask()
                        .thenAcceptAsync(this::begin, caller::soon);
    }

    /**
     * Starts where voters come and go. Nobody else ever has this voter's id, so if the folder is
     * empty though the journal knows the id, the data is lost, and the node needs another id.
     */
    private void startAmongOthers() {
        if (peer.takesPart() && !peer.beginsAnew()) {
            claimOnceHeard(false);
        } else if (peer.takesPart()) {
            peer.speak();
            awaitCount();
        } else if (settings.beginning() == JournalSettings.Beginning.FOUNDS) {
            begin(Participation.NONE);
        } else if (peer.beginsAnew()) {
            announce();
        } else {
            var _ =
                    caller.read(QueryCodec.encode(new Query.Standing(settings.node())))
                            .whenCompleteAsync(this::standing, caller::soon);
        }
    }

    private void standing(byte[] answer, @Nullable Throwable failure) {
        if (failure != null) {
            caller.later(PAUSE, this::startAmongOthers);
        } else if (ReplyCodec.decode(answer) instanceof Reply.Standing(var standing)
                && standing.part() != Participation.NONE) {
            onForgotten.accept(lost());
        } else {
            announce();
        }
    }

    private String lost() {
        return "The cluster log of voter %s is missing: %s is empty. This node cannot vote without its data; the other voters keep running. If the data still exists, for example on an unmounted disk, put it back. If it is lost, clear this node's data directory and rejoin: belay join --instead-of %s"
                .formatted(settings.node(), settings.folder(), VoterIds.node(settings.node()));
    }

    /** Tells the journal of this voter, and begins with an empty log, for the leader to fill. */
    private void announce() {
        try {
            peer.rememberThatItBeginsAnew();
        } catch (IOException e) {
            onFatal.accept("Cannot use the cluster log directory: " + e);
            return;
        }
        repeat(
                caller.write(encoded(new Command.TakesPart(settings.node()))),
                () -> {
                    try {
                        peer.begin(true);
                        awaitCount();
                    } catch (IOException | RuntimeException e) {
                        LOG.error("Cannot start the Raft peer", e);
                        onFatal.accept("Cannot start the Raft peer: " + e);
                    }
                },
                this::announce);
    }

    /** The leader counts this voter when it has caught up, see {@link VoterStep}. */
    private void awaitCount() {
        if (isCounted()) {
            done();
            claimOnceHeard(true);
        } else {
            caller.later(PAUSE, this::awaitCount);
        }
    }

    private boolean isCounted() {
        try {
            return peer.counted().contains(settings.node());
        } catch (IOException _) {
            return false;
        }
    }

    private void openWithRoom() {
        var lack = peer.room().lackToStart();
        if (lack.isPresent()) {
            if (!isLackTold) {
                LOG.error("Voter cannot start because {}; waiting for free space", lack.get());
                isLackTold = true;
            }
            caller.later(PAUSE, this::openWithRoom);
            return;
        }
        try {
            peer.open();
            if (!peer.isOpen()) {
                return;
            }
            LOG.info("Voter is starting: {} has enough free space again", settings.folder());
        } catch (UnreadableLogException e) {
            onForgotten.accept(String.valueOf(e.getMessage()));
            return;
        } catch (IOException | RuntimeException e) {
            LOG.error("Cannot start the Raft peer", e);
            onFatal.accept("Cannot start the Raft peer: " + e);
            return;
        }
        start();
    }

    private void begin(Participation part) {
        if (part == Participation.TAKEN) {
            onForgotten.accept(forgotten());
            return;
        }
        try {
            LOG.info(
                    "Cluster log directory {} is empty; previous participation according to the other voters: {}",
                    settings.folder(),
                    part);
            peer.begin(part == Participation.READMITTED);
            claimOnceHeard(true);
        } catch (IOException | RuntimeException e) {
            LOG.error("Cannot start the Raft peer", e);
            onFatal.accept("Cannot start the Raft peer: " + e);
        }
    }

    private String forgotten() {
        return "The cluster log of voter %1$s is missing: %2$s is empty, but the other voters report that %1$s has voted before. This node will not vote without its data, because committed entries could be lost; the other voters keep running. If another node has the same name, give this node a unique name. If the data still exists, for example on an unmounted disk, put it back. If it is lost, run 'belay server readmit %1$s' against another node. Then start this node again."
                .formatted(settings.node(), settings.folder());
    }

    /**
     * Has this voter take part once it knows that it forgot nothing.
     *
     * @param isNew see {@link SetBackWatch}
     */
    private void claimOnceHeard(boolean isNew) {
        if (settings.isChanging()) {
            learnVoters();
        }
        var _ =
                new SetBackWatch(
                                caller,
                                peer.ages(),
                                settings.node(),
                                isNew,
                                settings.isChanging(),
                                this::wasSetBack)
                        .start()
                        .whenComplete((_, failure) -> {
                            if (failure == null) {
                                peer.speak();
                                claim();
                            } else {
                                LOG.error("Cannot read this voter's age counter", failure);
                                onFatal.accept("Cannot read this voter's age counter: " + failure);
                            }
                        });
    }

    private void learnVoters() {
        try {
            caller.learn(peer.electorate());
        } catch (IOException e) {
            LOG.warn("Cannot read the voter list locally; querying the other voters", e);
        }
    }

    /**
     * A voter whose folder was set back begins anew, as one whose folder is empty does. Nobody has
     * to allow that: it is the voter that it says it is, as it has a log of this journal.
     */
    private void wasSetBack() {
        if (!isSetBack.compareAndSet(false, true)) {
            return;
        }
        LOG.error(
                "Cluster log in {} was rolled back and is missing entries that this voter acknowledged. This node has stopped voting and is asking the other voters to readmit it",
                settings.folder());
        try {
            peer.keepSilent();
        } catch (IOException e) {
            LOG.warn("Cannot record that the cluster log was rolled back", e);
        }
        tellOfSetBack();
    }

    private void tellOfSetBack() {
        try {
            onSetBack.run();
        } catch (RuntimeException e) {
            LOG.error("Cannot notify the rest of this node of the rollback; retrying", e);
            caller.later(PAUSE, this::tellOfSetBack);
            return;
        }
        discount();
    }

    private void discount() {
        if (settings.isChanging()) {
            onForgotten.accept(
                    "The cluster log in %s was rolled back to an earlier state, so this node no longer votes; the other voters keep running. Clear this node's data directory and rejoin: belay join --instead-of %s"
                            .formatted(settings.folder(), VoterIds.node(settings.node())));
            return;
        }
        repeat(caller.change(VoterDesk.discount(settings.node())), this::readmit, this::discount);
    }

    private void readmit() {
        repeat(
                caller.write(encoded(new Command.Readmits(settings.node()))),
                this::beginAnew,
                this::readmit);
    }

    private void beginAnew() {
        try {
            peer.giveUpLog();
        } catch (IOException e) {
            LOG.error("Cannot discard the rolled-back cluster log", e);
        }
        onFatal.accept(
                "This node's cluster log was rolled back to an earlier state. The other voters have readmitted the node, and it will resync on its next start");
    }

    private void claim() {
        again(
                caller.write(encoded(new Command.TakesPart(settings.node()))),
                this::count,
                this::claim);
    }

    private static byte[] encoded(Command command) {
        return CommandCodec.encode(new CommandCodec.Request(UUID.randomUUID(), command));
    }

    private void count() {
        if (settings.isChanging()) {
            return;
        }
        var address = String.valueOf(settings.voters().get(settings.node()));
        again(caller.change(VoterDesk.count(settings.node(), address)), this::done, this::count);
    }

    private void done() {
        try {
            peer.isCounted();
        } catch (IOException e) {
            LOG.warn("Cannot clear this voter's resync marker", e);
        }
    }

    /** Repeats like {@link #repeat}, but only while this voter takes part. */
    private void again(CompletableFuture<byte[]> asked, Runnable next, Runnable repeat) {
        repeat(
                asked,
                () -> {
                    if (!isSetBack.get()) {
                        next.run();
                    }
                },
                () -> {
                    if (!isSetBack.get()) {
                        repeat.run();
                    }
                });
    }

    private void repeat(CompletableFuture<byte[]> asked, Runnable next, Runnable repeat) {
        var _ =
                asked.whenComplete((_, failure) -> {
                    if (failure == null) {
                        caller.soon(next);
                    } else {
                        caller.later(PAUSE, repeat);
                    }
                });
    }
}
