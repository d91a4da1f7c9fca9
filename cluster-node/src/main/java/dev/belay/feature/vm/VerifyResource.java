package dev.belay.feature.vm;

import dev.belay.decision.DiskJob;
import dev.belay.decision.vm.lifecycle.DiskJobAdmission;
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
import dev.belay.job.ProgressLine;
import dev.belay.model.ReplicaId;
import dev.belay.os.FutureFailures;
import dev.belay.replica.ComparisonRequest;
import java.util.Comparator;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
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
        var query = QueryParameters.parseAndValidate(request, "repair", "copyOn");
        boolean repair = query.flag("repair", true);
        var copyOn = query.text("copyOn");
        if (copyOn.isPresent() && !repair) {
            throw ProblemException.invalidParameter(
                    "'copyOn' chooses the source of a repair, so it cannot be combined with repair=false."
                            + VmResource.NOTHING_CHANGED,
                    "Specify only one of them.");
        }
        copyOn.ifPresent(_ -> VmResource.requireCopyChecks(api.reader()));
        var vmName = VmResource.parseName(name);
        var state = VmResource.requireVm(api, vmName);
        var startReply = startVerification(state, repair, copyOn);
        var progress =
                ReplyAwaiter.getOrThrow(
                        startReply,
                        ReplyAwaiter.asConflict(
                                "Check the VM's status: belay vm show %s.".formatted(vmName)));
        return api.tasks()
                .trackAndRespond(request, "Verify " + vmName, Optional.of(vmName), progress);
    }

    private Reply<Source<ProgressLine, ?>> startVerification(
            VmState.Present state, boolean repair, Optional<String> copyOn) {
        var refusal =
                DiskJobAdmission.rejectionReason(state, api.reader().view())
                        .or(() -> diskCopyRefusal(state));
        if (refusal.isPresent()) {
            return Reply.conflict(refusal.get());
        }
        var pair = ReplicaIds.syncedPair(state).orElseThrow();
        var health = state.vm().copyHealth();
        // The sort is stable, so the primary wins unless its copy is the less trusted one.
        var winner =
                Stream.of(pair.primary(), pair.peer())
                        .sorted(Comparator.comparing(replica -> health.checkOf(replica).verdict()))
                        .map(ReplicaId::server)
                        .filter(server -> copyOn.map(server.value()::equals).orElse(true))
                        .findFirst();
        if (winner.isEmpty()) {
            return Reply.conflict(
                    "VM '%s' has no copy in use on '%s'. Choose %s or %s"
                            .formatted(
                                    state.name(),
                                    QueryParameters.toDisplayText(copyOn.orElseThrow()),
                                    pair.primary().server(),
                                    pair.peer().server()));
        }
        return new DiskJobRecorder(api.entities())
                .recordIfStarted(
                        new CopyComparer(
                                        api.reader(),
                                        api.entities(),
                                        api.servers(),
                                        api.limits().requestTimeout())
                                .start(pair, ComparisonRequest.whole(winner.filter(_ -> repair))),
                        DiskJob.Kind.VERIFICATION,
                        pair.primary());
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

    /** Returns why the VM lacks two copies to compare. */
    private static Optional<String> diskCopyRefusal(VmState.Present state) {
        var vm = state.vm();
        if (!vm.spec().isMirrored()) {
            return Optional.of(
                    "VM '%s' has no mirrored disks to verify".formatted(vm.spec().name()));
        }
        return ReplicaIds.syncedPair(state).isPresent()
                ? Optional.empty()
                : Optional.of(
                        "VM '%s' must be running, with both disk copies in sync, to be verified"
                                .formatted(vm.spec().name()));
    }
}
