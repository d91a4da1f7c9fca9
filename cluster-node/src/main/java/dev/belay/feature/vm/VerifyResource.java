package dev.belay.feature.vm;

import dev.belay.decision.DiskJob;
import dev.belay.decision.vm.placement.DiskJobConflicts;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.ProgressChannel;
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.os.FutureFailures;
import dev.belay.server.ServerQueryHandler;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/**
 * Serves {@code /vms/{name}/verify}, which compares the two copies of a running VM's disks and
 * streams the progress.
 */
record VerifyResource(ApiContext api) implements Resource {
    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("verifyVm", this::verify);
    }

    private HttpResponse verify(String name, HttpRequest request) {
        boolean repair = QueryParameters.parseAndValidate(request, "repair").flag("repair", true);
        var vmName = VmResource.parseName(name);
        var state = VmResource.requireVm(api, vmName);
        var startReply = startVerification(state, repair);
        var progress =
                ReplyAwaiter.getOrThrow(
                        startReply,
                        ReplyAwaiter.asConflict(
                                "Check the VM's status: belay vm show %s.".formatted(vmName)));
        return api.tasks()
                .trackAndRespond(request, "Verify " + vmName, Optional.of(vmName), progress);
    }

    private Reply<Source<ProgressLine, ?>> startVerification(
            VmState.Present state, boolean repair) {
        var refusal =
                DiskJobConflicts.jobRejectionReason(state, api.reader().view())
                        .or(() -> diskCopyRefusal(state));
        if (refusal.isPresent()) {
            return Reply.conflict(refusal.get());
        }
        var primary = ReplicaIds.current(state).orElseThrow();
        var secondaryReply = startOnServer(ReplicaIds.secondary(state).orElseThrow(), repair);
        if (!(secondaryReply instanceof Reply.Done<Source<ProgressLine, ?>>(var secondaryStream))) {
            return secondaryReply;
        }
        var jobRecorder = new DiskJobRecorder(api.entities());
        return mergeStreams(
                secondaryStream,
                jobRecorder.recordIfStarted(
                        startOnServer(primary, repair), DiskJob.Kind.VERIFICATION, primary));
    }

    /**
     * Merges the secondary's stream into the primary's progress stream. The secondary's stream
     * carries no data, but must be consumed so that it closes.
     */
    private static Reply<Source<ProgressLine, ?>> mergeStreams(
            Source<ProgressLine, ?> secondaryStream, Reply<Source<ProgressLine, ?>> primaryReply) {
        return primaryReply.map(progress -> progress.merge(secondaryStream));
    }

    private Reply<Source<ProgressLine, ?>> startOnServer(ReplicaId replicaId, boolean repair) {
        var pendingReply =
                api.servers()
                        .openStream(
                                replicaId.server(),
                                replyTo ->
                                        new ServerQueryHandler.VerifyDisks(
                                                replicaId, repair, replyTo));
        var reply =
                awaitServerReply(
                        replicaId,
                        HandlerGroup.withTimeout(pendingReply, api.limits().requestTimeout()));
        return reply.map(ProgressChannel::decode);
    }

    /**
     * Waits for a server's reply, and reports a timeout as a failure of that server. The default
     * timeout message would wrongly suggest a loss of quorum.
     */
    static <T> T awaitServerReply(ReplicaId replicaId, CompletionStage<T> reply) {
        var timeoutProblem =
                new Problem(
                        Problem.Code.NOT_RESPONDING,
                        "Server %s, which has a copy of the disks of VM '%s', did not respond."
                                .formatted(replicaId.server(), replicaId.vm()),
                        "Check it with 'belay server list', and try again when the VM is protected.");
        try {
            return HandlerGroup.await(reply);
        } catch (RuntimeException e) {
            throw FutureFailures.unwrap(e) instanceof TimeoutException
                    ? new ProblemException(timeoutProblem)
                    : e;
        }
    }

    /**
     * Returns why the VM lacks two copies to compare. If the VM has a "disk lender", it runs on the
     * disks of its mirror server, and its local copy is outdated.
     */
    private static Optional<String> diskCopyRefusal(VmState.Present state) {
        var vm = state.vm();
        if (!vm.spec().isMirrored()) {
            return Optional.of(
                    "VM '%s' has no mirrored disks to verify".formatted(vm.spec().name()));
        }
        boolean hasTwoSyncedCopies =
                state instanceof VmState.Lockstep
                        || (state instanceof VmState.Running
                                && vm.mirror().isPresent()
                                && vm.diskLender().isEmpty());
        return hasTwoSyncedCopies
                ? Optional.empty()
                : Optional.of(
                        "VM '%s' must be running, with both disk copies in sync, to be verified"
                                .formatted(vm.spec().name()));
    }
}
