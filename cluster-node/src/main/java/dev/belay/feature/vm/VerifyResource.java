package dev.belay.feature.vm;

import dev.belay.http.Handlers;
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

    private HttpResponse verify(String name, HttpRequest request) {
        boolean repair = Query.of(request, "repair").flag("repair", true);
        var vm = VmResource.name(name);
        var state = VmResource.find(api, vm);
        var begun = begin(state, repair);
        var lines =
                Carrier.done(
                        begun,
                        Carrier.conflict("Check the VM's status: belay vm show %s.".formatted(vm)));
        return Answers.progress(
                api.tasks().track("verifyVm", "Verify " + vm, Optional.of(vm), lines));
    }

    private Reply<Source<Progress, ?>> begin(VmState.Present vm, boolean repair) {
        var refusal =
                api.reader()
                        .versionRefusal(SINCE)
                        .or(() -> DiskHolds.refusal(vm, api.reader().view()))
                        .or(() -> refusal(vm));
        if (refusal.isPresent()) {
            return Reply.conflict(refusal.get());
        }
        var primary = Rights.right(vm).orElseThrow();
        var prepared = open(Rights.secondary(vm).orElseThrow(), repair);
        if (!(prepared instanceof Reply.Done<Source<Progress, ?>>(var peer))) {
            return prepared;
        }
        var hold = new DiskHold(api.reader(), api.entities());
        return joined(peer, hold.after(open(primary, repair), DiskJob.Kind.VERIFICATION, primary));
    }

    /** The peer's stream is empty, but stays open until somebody reads it. */
    private static Reply<Source<Progress, ?>> joined(
            Source<Progress, ?> peer, Reply<Source<Progress, ?>> begun) {
        return begun.map(lines -> lines.merge(peer));
    }

    private Reply<Source<Progress, ?>> open(RunRight replica, boolean repair) {
        var opened =
                api.servers()
                        .open(
                                replica.server(),
                                replyTo -> new ServerDesk.VerifyDisks(replica, repair, replyTo));
        var reply = namingTheServer(replica, Handlers.withTimeout(opened, api.limits().patience()));
        return reply.map(ProgressLines::decode);
    }

    /** The usual message for a timeout would point to the quorum. */
    static <T> T namingTheServer(RunRight replica, CompletionStage<T> answer) {
        var silent =
                new Problem(
                        Problem.Code.NOT_ANSWERING,
                        "Server %s, which has a copy of the disks of VM '%s', did not respond."
                                .formatted(replica.server(), replica.vm()),
                        "Check it with 'belay server list', and try again when the VM is protected.");
        try {
            return Handlers.await(answer);
        } catch (RuntimeException e) {
            throw Failures.unwrap(e) instanceof TimeoutException ? new ProblemException(silent) : e;
        }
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
