package dev.belay.persistence.raft.voter;

import dev.belay.persistence.raft.codec.Command;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.Query;
import dev.belay.persistence.raft.codec.QueryCodec;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import dev.belay.persistence.raft.store.VoterIds;
import dev.belay.persistence.raft.store.VoterTable.Participation;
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
 * Brings this node's voter into the Raft group at each start. This class checks that the voter has
 * not lost data, registers the voter in the journal, and waits for the leader to add the voter to
 * the Raft configuration. Requests to other voters are retried until they succeed.
 *
 * <p>A voter has lost data if its directory was emptied (see {@link EmptyVoterCheck}) or rolled
 * back, for example by restoring a backup. Such a voter must not vote. With static membership, it
 * can be readmitted and then resyncs: it starts with an empty log and copies the leader's log. With
 * dynamic membership, the node must rejoin under a new voter ID.
 */
public final class VoterBootstrap {
    private static final Logger LOG = LoggerFactory.getLogger(VoterBootstrap.class);
    private static final Duration RETRY_DELAY = Duration.ofMillis(500);

    private final JournalSettings settings;
    private final JournalClient client;
    private final VoterPeer localPeer;
    private final Consumer<String> onDataLoss;
    private final Consumer<String> onFatalError;
    private final Runnable onRollback;

    private final AtomicBoolean isRolledBack = new AtomicBoolean();
    private boolean hasLoggedDiskFull;

    /**
     * Creates the bootstrap procedure.
     *
     * @param onDataLoss called with instructions for the operator if the voter must not start
     *     because it has lost data
     * @param onFatalError called if the node process must exit
     * @param onRollback called if the voter's directory was rolled back; retried until it succeeds
     */
    public VoterBootstrap(
            JournalSettings settings,
            JournalClient client,
            VoterPeer localPeer,
            Consumer<String> onDataLoss,
            Consumer<String> onFatalError,
            Runnable onRollback) {
        this.settings = settings;
        this.client = client;
        this.localPeer = localPeer;
        this.onDataLoss = onDataLoss;
        this.onFatalError = onFatalError;
        this.onRollback = onRollback;
    }

    public void start() {
        if (!localPeer.isOpen()) {
            openWhenSpaceAvailable();
            return;
        }
        if (localPeer.wasRolledBack()) {
            handleRollback();
            return;
        }
        if (settings.hasDynamicVoters()) {
            startWithDynamicVoters();
            return;
        }
        if (localPeer.hasLocalGroup()) {
            registerAfterRollbackCheck(localPeer.isResyncing());
            return;
        }
        var _ =
                new EmptyVoterCheck(client, settings.node())
                        .start()
                        .thenAcceptAsync(this::startWithEmptyLog, client::execute);
    }

    /**
     * Starts the voter in a cluster with dynamic membership, which never reuses a voter ID. If the
     * directory is empty but the ID is already registered, the data has been lost and the node
     * needs a new ID.
     */
    private void startWithDynamicVoters() {
        if (localPeer.hasLocalGroup() && !localPeer.isResyncing()) {
            registerAfterRollbackCheck(false);
        } else if (localPeer.hasLocalGroup()) {
            localPeer.enableVoting();
            awaitMembership();
        } else if (settings.bootstrapMode() == JournalSettings.BootstrapMode.CREATE) {
            startWithEmptyLog(Participation.NONE);
        } else if (localPeer.isResyncing()) {
            registerAndJoin();
        } else {
            var _ =
                    client.read(QueryCodec.encode(new Query.VoterRegistration(settings.node())))
                            .whenCompleteAsync(this::onRegistrationReply, client::execute);
        }
    }

    private void onRegistrationReply(byte[] reply, @Nullable Throwable failure) {
        if (failure != null) {
            client.schedule(RETRY_DELAY, this::startWithDynamicVoters);
        } else if (ReplyCodec.decode(reply)
                        instanceof JournalReply.VoterRegistration(var registration)
                && registration.participation() != Participation.NONE) {
            onDataLoss.accept(rejoinRequiredMessage());
        } else {
            registerAndJoin();
        }
    }

    private String rejoinRequiredMessage() {
        return "The cluster log of voter %s is missing: %s is empty. This node cannot vote without its data; the other voters keep running. If the data still exists, for example on an unmounted disk, put it back. If it is lost, clear this node's data directory and rejoin: belay join --instead-of %s"
                .formatted(
                        settings.node(), settings.directory(), VoterIds.nodeName(settings.node()));
    }

    /** Registers this voter, and starts it with an empty log for the leader to fill. */
    private void registerAndJoin() {
        try {
            localPeer.markResyncing();
        } catch (IOException e) {
            onFatalError.accept("Cannot use the cluster log directory: " + e);
            return;
        }
        continueOrRetry(
                client.write(encode(new Command.RegisterVoter(settings.node()))),
                () -> {
                    try {
                        localPeer.joinWithEmptyLog(true);
                        awaitMembership();
                    } catch (IOException | RuntimeException e) {
                        LOG.error("Cannot start the Raft peer", e);
                        onFatalError.accept("Cannot start the Raft peer: " + e);
                    }
                },
                this::registerAndJoin);
    }

    /**
     * Polls until the leader has added this voter, which happens once the voter has caught up. See
     * {@link VoterChangePlanner}.
     */
    private void awaitMembership() {
        if (isInRaftConfiguration()) {
            clearResyncMarker();
            registerAfterRollbackCheck(true);
        } else {
            client.schedule(RETRY_DELAY, this::awaitMembership);
        }
    }

    private boolean isInRaftConfiguration() {
        try {
            return localPeer.voterIds().contains(settings.node());
        } catch (IOException _) {
            return false;
        }
    }

    private void openWhenSpaceAvailable() {
        var problem = localPeer.diskSpace().startupProblem();
        if (problem.isPresent()) {
            if (!hasLoggedDiskFull) {
                LOG.error("Voter cannot start because {}; waiting for free space", problem.get());
                hasLoggedDiskFull = true;
            }
            client.schedule(RETRY_DELAY, this::openWhenSpaceAvailable);
            return;
        }
        try {
            localPeer.open();
            if (!localPeer.isOpen()) {
                return;
            }
            LOG.info("Voter is starting: {} has enough free space again", settings.directory());
        } catch (UnreadableLogException e) {
            onDataLoss.accept(String.valueOf(e.getMessage()));
            return;
        } catch (IOException | RuntimeException e) {
            LOG.error("Cannot start the Raft peer", e);
            onFatalError.accept("Cannot start the Raft peer: " + e);
            return;
        }
        start();
    }

    /**
     * Starts this voter with an empty log. If the voter has been part of the Raft group before, it
     * has lost its data, and starts only if it has been readmitted.
     */
    private void startWithEmptyLog(Participation participation) {
        if (participation == Participation.PARTICIPATED) {
            onDataLoss.accept(readmitRequiredMessage());
            return;
        }
        try {
            LOG.info(
                    "Cluster log directory {} is empty; previous participation according to the other voters: {}",
                    settings.directory(),
                    participation);
            localPeer.joinWithEmptyLog(participation == Participation.READMITTED);
            registerAfterRollbackCheck(true);
        } catch (IOException | RuntimeException e) {
            LOG.error("Cannot start the Raft peer", e);
            onFatalError.accept("Cannot start the Raft peer: " + e);
        }
    }

    private String readmitRequiredMessage() {
        return "The cluster log of voter %1$s is missing: %2$s is empty, but the other voters report that %1$s has voted before. This node will not vote without its data, because committed entries could be lost; the other voters keep running. If another node has the same name, give this node a unique name. If the data still exists, for example on an unmounted disk, put it back. If it is lost, run 'belay server readmit %1$s' against another node. Then start this node again."
                .formatted(settings.node(), settings.directory());
    }

    /**
     * Waits for the rollback check (see {@link FreshnessCounters}) to pass, then enables voting and
     * registers this voter.
     */
    private void registerAfterRollbackCheck(boolean startedEmpty) {
        if (settings.hasDynamicVoters()) {
            loadLocalConfiguration();
        }
        var _ =
                new VoterRollbackDetector(
                                client,
                                localPeer.freshnessCounters(),
                                settings.node(),
                                startedEmpty,
                                settings.hasDynamicVoters(),
                                this::handleRollback)
                        .start()
                        .whenComplete((_, failure) -> {
                            if (failure == null) {
                                localPeer.enableVoting();
                                register();
                            } else {
                                LOG.error("Cannot read this voter's freshness counter", failure);
                                onFatalError.accept(
                                        "Cannot read this voter's freshness counter: " + failure);
                            }
                        });
    }

    private void loadLocalConfiguration() {
        try {
            client.updateConfiguration(localPeer.configuration());
        } catch (IOException e) {
            LOG.warn("Cannot read the voter list locally; querying the other voters", e);
        }
    }

    /**
     * Stops voting because this voter's log was rolled back to an earlier state. With static
     * membership, the voter then asks the leader to readmit it with an empty log. This readmission
     * needs no operator approval. The old log already proves that this node is the original voter,
     * and not another node with the same name.
     */
    private void handleRollback() {
        if (!isRolledBack.compareAndSet(false, true)) {
            return;
        }
        LOG.error(
                "Cluster log in {} was rolled back and is missing entries that this voter acknowledged. This node has stopped voting and is asking the other voters to readmit it",
                settings.directory());
        try {
            localPeer.disableVotingAfterRollback();
        } catch (IOException e) {
            LOG.warn("Cannot record that the cluster log was rolled back", e);
        }
        notifyRollback();
    }

    private void notifyRollback() {
        try {
            onRollback.run();
        } catch (RuntimeException e) {
            LOG.error("Cannot notify the rest of this node of the rollback; retrying", e);
            client.schedule(RETRY_DELAY, this::notifyRollback);
            return;
        }
        requestRemovalOrReportDataLoss();
    }

    private void requestRemovalOrReportDataLoss() {
        if (settings.hasDynamicVoters()) {
            onDataLoss.accept(
                    "The cluster log in %s was rolled back to an earlier state, so this node no longer votes; the other voters keep running. Clear this node's data directory and rejoin: belay join --instead-of %s"
                            .formatted(settings.directory(), VoterIds.nodeName(settings.node())));
            return;
        }
        continueOrRetry(
                client.sendToLeader(VoterRequestHandler.encodeRemoveVoter(settings.node())),
                this::requestReadmission,
                this::requestRemovalOrReportDataLoss);
    }

    private void requestReadmission() {
        continueOrRetry(
                client.write(encode(new Command.ReadmitVoter(settings.node()))),
                this::discardLogAndExit,
                this::requestReadmission);
    }

    private void discardLogAndExit() {
        try {
            localPeer.markLogObsolete();
        } catch (IOException e) {
            LOG.error("Cannot discard the rolled-back cluster log", e);
        }
        onFatalError.accept(
                "This node's cluster log was rolled back to an earlier state. The other voters have readmitted the node, and it will resync on its next start");
    }

    private void register() {
        continueUnlessRolledBack(
                client.write(encode(new Command.RegisterVoter(settings.node()))),
                this::requestMembership,
                this::register);
    }

    private static byte[] encode(Command command) {
        return CommandCodec.encode(new CommandCodec.Request(UUID.randomUUID(), command));
    }

    private void requestMembership() {
        if (settings.hasDynamicVoters()) {
            return;
        }
        var address = String.valueOf(settings.voters().get(settings.node()));
        continueUnlessRolledBack(
                client.sendToLeader(VoterRequestHandler.encodeAddVoter(settings.node(), address)),
                this::clearResyncMarker,
                this::requestMembership);
    }

    private void clearResyncMarker() {
        try {
            localPeer.onMembershipConfirmed();
        } catch (IOException e) {
            LOG.warn("Cannot clear this voter's resync marker", e);
        }
    }

    private void continueUnlessRolledBack(
            CompletableFuture<byte[]> request, Runnable nextStep, Runnable retry) {
        continueOrRetry(
                request,
                () -> {
                    if (!isRolledBack.get()) {
                        nextStep.run();
                    }
                },
                () -> {
                    if (!isRolledBack.get()) {
                        retry.run();
                    }
                });
    }

    private void continueOrRetry(
            CompletableFuture<byte[]> request, Runnable nextStep, Runnable retry) {
        var _ =
                request.whenComplete((_, failure) -> {
                    if (failure == null) {
                        client.execute(nextStep);
                    } else {
                        client.schedule(RETRY_DELAY, retry);
                    }
                });
    }
}
