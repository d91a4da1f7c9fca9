package dev.belay.feature.vm;

import dev.belay.decision.DiskJob;
import dev.belay.decision.vm.fit.DiskHolds;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Carrier;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.Progress;
import dev.belay.job.ProgressLines;
import dev.belay.model.RunRight;
import dev.belay.os.Failures;
import dev.belay.server.ServerDesk;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.javadsl.Source;

/** {@code /vms/{name}/verify}: compares a running VM's disk copies, and streams the progress. */
record VerifyResource(ApiContext api) implements Resource {
    private static final int SINCE = 3;

    @Override
    public void register(RouteTable routes) {
        routes.onNamed("verifyVm", this::verify);
    }

    private CompletionStage<HttpResponse> verify(String name, HttpRequest request) {
        boolean repair = Query.of(request, "repair").flag("repair", true);
        var vm = VmResource.name(name);
        return VmResource.finder(api)
                .apply(vm)
                .thenCompose(state -> begin(state, repair))
                .thenApply(begun ->
                        Carrier.done(
                                begun,
                                Carrier.conflict(
                                        "Check the VM's status: belay vm show %s.".formatted(vm))))
                .thenApply(lines ->
                        Answers.progress(
                                api.tasks()
                                        .track(
                                                "verifyVm",
                                                "Verify " + vm,
                                                Optional.of(vm),
                                                lines)));
    }

    private CompletionStage<Reply<Source<Progress, ?>>> begin(VmState.Present vm, boolean repair) {
        var refusal =
                api.reader()
                        .versionRefusal(SINCE)
                        .or(() -> DiskHolds.refusal(vm, api.reader().view()))
                        .or(() -> refusal(vm));
        if (refusal.isPresent()) {
            return CompletableFuture.completedFuture(Reply.conflict(refusal.get()));
        }
        var primary = Rights.right(vm).orElseThrow();
        var hold = new DiskHold(api.reader(), api.entities());
        return open(Rights.secondary(vm).orElseThrow(), repair)
                .thenCompose(prepared ->
                        prepared instanceof Reply.Done<Source<Progress, ?>>(var peer)
                                ? open(primary, repair)
                                        .thenCompose(begun ->
                                                hold.after(
                                                        begun, DiskJob.Kind.VERIFICATION, primary))
                                        .thenApply(begun -> joined(peer, begun))
                                : CompletableFuture.completedFuture(prepared));
    }

    /** The peer's stream is empty, but stays open until somebody reads it. */
    private static Reply<Source<Progress, ?>> joined(
            Source<Progress, ?> peer, Reply<Source<Progress, ?>> begun) {
        return begun.map(lines -> lines.merge(peer));
    }

    private CompletionStage<Reply<Source<Progress, ?>>> open(RunRight replica, boolean repair) {
        var opened =
                api.servers()
                        .open(
                                replica.server(),
                                replyTo -> new ServerDesk.VerifyDisks(replica, repair, replyTo));
        return namingTheServer(replica, api.carrier().within(opened))
                .thenApply(reply -> reply.map(ProgressLines::decode));
    }

    /** The usual message for a timeout would point to the quorum. */
    static <T> CompletionStage<T> namingTheServer(RunRight replica, CompletionStage<T> answer) {
        var silent =
                new Problem(
                        Problem.Code.NOT_ANSWERING,
                        "Server %s, which has a copy of the disks of VM '%s', did not respond."
                                .formatted(replica.server(), replica.vm()),
                        "Check it with 'belay server list', and try again when the VM is protected.");
        return answer.exceptionallyCompose(thrown ->
                CompletableFuture.failedFuture(
                        Failures.unwrap(thrown) instanceof TimeoutException
                                ? new ProblemException(silent)
                                : thrown));
    }

    private static Optional<String> refusal(VmState.Present state) {
        var vm = state.vm();
        if (!vm.spec().isMirrored()) {
            return Optional.of(
                    "VM '%s' has no mirrored disks to verify".formatted(vm.spec().name()));
        }
        boolean hasTwo =
                state instanceof VmState.Lockstep
                        || (state instanceof VmState.Running
                                && vm.mirror().isPresent()
                                && vm.lender().isEmpty());
        return hasTwo
                ? Optional.empty()
                : Optional.of(
                        "VM '%s' must be running, with both disk copies in sync, to be verified"
                                .formatted(vm.spec().name()));
    }
}
