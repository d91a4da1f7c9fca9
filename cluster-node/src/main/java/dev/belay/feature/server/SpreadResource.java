package dev.belay.feature.server;

import dev.belay.decision.VmInput;
import dev.belay.decision.status.Spread;
import dev.belay.decision.vm.state.Rights;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.words.Explanation;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.Carrier;
import dev.belay.http.Query;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.Progress;
import dev.belay.job.ProgressJob;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.pekko.http.javadsl.model.HttpEntity;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** {@code /spread}: proposes live migrations, and makes them one at a time. */
record SpreadResource(ApiContext api) implements Resource {

    private static final Duration POLL = Duration.ofMillis(250);
    private static final Duration TO_BEGIN = Duration.ofSeconds(30);

    /** Time spent copying does not count: a copy fails by itself if it makes no progress. */
    private static final Duration TO_FINISH = Duration.ofHours(12);

    private record Step(String vm, String to) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("proposeSpread", this::propose);
        routes.on("spread", this::spread);
    }

    private HttpResponse propose(HttpRequest request) {
        Query.of(request);
        var theirs =
                api.reader().vms().stream()
                        .filter(vm -> Caller.of(request).mayAskFor(vm.vm().spec().name()))
                        .toList();
        return api.show(Spread.propose(theirs, api.reader().view(), Instant.now()));
    }

    private HttpResponse spread(HttpRequest request) {
        Query.of(request);
        var steps =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "moves (vm and to)",
                        fields ->
                                fields.list(
                                        "moves",
                                        Spread.MAX_MOVES,
                                        element ->
                                                fields.object(element)
                                                        .map(move -> {
                                                            var step =
                                                                    new Step(
                                                                            move.required(
                                                                                    "vm",
                                                                                    move.text(
                                                                                            "vm",
                                                                                            40),
                                                                                    "a VM name"),
                                                                            move.required(
                                                                                    "to",
                                                                                    move.text(
                                                                                            "to",
                                                                                            60),
                                                                                    "a server name"));
                                                            move.refuseOthers(
                                                                    Set.of("from", "why"));
                                                            return step;
                                                        })));
        var caller = Caller.of(request);
        var job =
                new ProgressJob(
                        "spread",
                        progress -> {
                            for (int k = 0; k < steps.size(); k++) {
                                progress.percent(100 * k / steps.size());
                                move(steps.get(k), caller);
                            }
                            progress.tell(Progress.succeeded(Map.of()));
                        });
        return api.tasks().answer(request, "Spread VMs", Optional.empty(), job.progress());
    }

    /** Returns when the VM is protected on its new server. */
    private void move(Step step, Caller caller) throws IOException, InterruptedException {
        var name = new VmName(step.vm());
        var to = new ServerName(step.to());
        var request = new VmInput.Move(to);
        if (api.carrier().within(api.entities().request(name, request, caller.asks(request)))
                instanceof Reply.Refused<VmState>(_, var why)) {
            throw stopped(name, why);
        }
        var waited = Duration.ZERO;
        while (true) {
            var view = api.reader().view();
            var vm =
                    api.reader().vms().stream()
                            .filter(one -> one.vm().spec().name().equals(name))
                            .findFirst()
                            .orElseThrow(() -> stopped(name, "It was deleted"));
            boolean isThere =
                    Rights.right(vm).filter(right -> right.server().equals(to)).isPresent();
            if (isThere && Explanation.protection(vm, view) == Explanation.Protection.PROTECTED) {
                return;
            }
            // At first, this node may not have read of the request.
            boolean isGivenUp =
                    !vm.vm().isWanted()
                            || (!isThere
                                    && vm.vm().place().isEmpty()
                                    && waited.compareTo(TO_BEGIN) > 0);
            if (isGivenUp || waited.compareTo(TO_FINISH) > 0) {
                throw stopped(name, Explanation.of(vm, view));
            }
            Thread.sleep(POLL);
            if (!(vm instanceof VmState.Copying)) {
                waited = waited.plus(POLL);
            }
        }
    }

    private static IOException stopped(VmName vm, String why) {
        return new IOException(
                "Stopped at VM '%s', and made no further moves. %s"
                        .formatted(vm, Carrier.sentence(why)));
    }
}
