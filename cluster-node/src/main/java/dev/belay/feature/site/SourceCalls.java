package dev.belay.feature.site;

import dev.belay.cluster.Singletons;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.backup.BackupJob;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.site.Claim;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.site.Sites.Site;
import dev.belay.decision.site.TransferSources;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.job.FileTransfer;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.qemu.site.SiteWire;
import dev.belay.qemu.site.TransferRequest;
import dev.belay.server.RemoteStreams;
import dev.belay.server.ServerQueryHandler;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.util.ByteString;

/** Answers a standby's calls for the VMs that this site owns. All methods block. */
final class SourceCalls {
    private static final Duration SERVER_TIMEOUT = Duration.ofSeconds(30);

    /** Each takes a few MiB of the node's small heap. */
    private static final int MAX_READS = 4;

    private final SiteContext context;
    private final Materializer materializer;
    private final Semaphore reads = new Semaphore(MAX_READS, true);

    SourceCalls(SiteContext context, Materializer materializer) {
        this.context = context;
        this.materializer = materializer;
    }

    SiteMessages.Outcome release(Site site, SiteMessages.Attempt request) {
        var state = owned(site, request.subject());
        var released =
                context.send(
                        state.name(),
                        SiteSteps.step(
                                SiteContext.replicationOf(state),
                                new SiteInput.Release(request.attempt())));
        return new SiteMessages.Outcome(released instanceof VmState.Stopped, true);
    }

    SiteMessages.Opened open(Site site, SiteMessages.Open request) throws IOException {
        // Only the entity knows for certain that the VM is stopped for a takeover.
        var state =
                requireOwned(
                        site,
                        request.subject(),
                        Optional.of(
                                context.vms()
                                        .confirmedState(owned(site, request.subject()).name())));
        var own = SiteContext.replicationOf(state);
        var obstacle =
                StandbySpecs.unsupportedReason(state.spec())
                        .or(() ->
                                Optional.of("The source has stopped the replication")
                                        .filter(_ -> own.intervalSeconds() == 0))
                        .or(() ->
                                Optional.of("The VM has to run once at its source first")
                                        .filter(_ -> !Claim.hasDisks(state.vm())));
        if (obstacle.isPresent()) {
            throw new IOException(obstacle.get());
        }
        var refusal = "The VM is starting, stopping or moving at its source";
        for (var disks : TransferSources.of(state, context.reader().view())) {
            try {
                var answer =
                        ask(
                                disks.server(),
                                state.name(),
                                Optional.of(disks),
                                TransferRequest.of(request.session(), TransferRequest.Action.OPEN));
                boolean isReleased = own.role() == Role.RELEASING;
                return new SiteMessages.Opened(
                        disks.server().value(),
                        StandbySpecs.toWire(state.spec()),
                        isReleased && state instanceof VmState.Stopped
                                ? own.takeover().attempt()
                                : 0,
                        (isReleased ? own.takeover().shouldRun() : state.vm().isMeantToRun())
                                || isStoppedForShutdown(state.name()),
                        SiteWire.parse(SiteWire.decompress(answer), TransferRequest.Opened.class)
                                .disks());
            } catch (IOException e) {
                refusal = String.valueOf(e.getMessage());
            }
        }
        throw new IOException(refusal);
    }

    private boolean isStoppedForShutdown(VmName vm) {
        var shutdown = context.api().state(Singletons.SHUTDOWN);
        return shutdown.phase() != ClusterShutdown.Phase.NONE && shutdown.vms().contains(vm);
    }

    /** Returns the server's answer as it is, which is compressed. */
    byte[] read(Site site, SiteMessages.Read request) throws IOException {
        var vm = owned(site, request.subject()).name();
        if (!HandlerGroup.callBlocking(this::awaitTurn)) {
            throw new IOException("The source is busy with other transfers");
        }
        try {
            var server =
                    context.api().servers().reachableServers().stream()
                            .filter(name -> name.value().equals(request.server()))
                            .findFirst();
            return ask(
                    server.orElseThrow(() -> new IOException("The source's server is down")),
                    vm,
                    Optional.empty(),
                    request.request());
        } finally {
            reads.release();
        }
    }

    private boolean awaitTurn() {
        try {
            return reads.tryAcquire(SERVER_TIMEOUT.toSeconds(), TimeUnit.SECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private byte[] ask(
            ServerName server, VmName vm, Optional<BackupJob.Disks> disks, TransferRequest request)
            throws IOException {
        var json = SiteWire.toJson(request);
        var silent = Reply.<RemoteStreams>conflict("it does not respond");
        var servers = context.api().servers();
        Reply<RemoteStreams> reply =
                servers.reachableServers().contains(server)
                        ? HandlerGroup.await(
                                servers.openStream(
                                                server,
                                                replyTo ->
                                                        new ServerQueryHandler.ServeTransfer(
                                                                vm, disks, json, replyTo))
                                        .exceptionally(_ -> silent))
                        : silent;
        List<ByteString> messages =
                reply instanceof Reply.Done<RemoteStreams>(var streams)
                        ? HandlerGroup.await(
                                streams.readOnlySource()
                                        .takeWhile(
                                                message ->
                                                        message.head() != FileTransfer.END
                                                                && message.head()
                                                                        != FileTransfer.FAILURE,
                                                true)
                                        .completionTimeout(SERVER_TIMEOUT)
                                        .runWith(Sink.seq(), materializer)
                                        .exceptionally(_ -> List.of()))
                        : List.<ByteString>of();
        var last = messages.isEmpty() ? ByteString.fromString("?") : messages.getLast();
        if (last.head() != FileTransfer.END) {
            throw new IOException(
                    "On the source's server %s: %s"
                            .formatted(
                                    server,
                                    last.head() == FileTransfer.FAILURE
                                            ? last.drop(1).utf8String()
                                            : "it does not respond"));
        }
        return messages.stream()
                .filter(message -> message.head() == FileTransfer.DATA)
                .map(message -> message.drop(1))
                .reduce(ByteString.emptyByteString(), ByteString::concat)
                .toArray();
    }

    private VmState.Present owned(Site site, SiteMessages.Subject subject) {
        return requireOwned(site, subject, context.find(subject.id()).map(VmState.class::cast));
    }

    private static VmState.Present requireOwned(
            Site site, SiteMessages.Subject subject, Optional<VmState> state) {
        if (state.orElse(VmEventHandler.INITIAL_STATE) instanceof VmState.Present present
                && present.vm()
                        .replication()
                        .filter(own ->
                                SiteMessages.Subject.of(own).equals(subject)
                                        && own.role().isOwner()
                                        && own.site().equals(site.name()))
                        .isPresent()) {
            return present;
        }
        throw ProblemException.conflict(
                "The other site does not have this VM, or does not own it.", "");
    }
}
