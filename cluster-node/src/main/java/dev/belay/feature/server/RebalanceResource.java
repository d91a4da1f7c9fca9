package dev.belay.feature.server;

import dev.belay.decision.VmInput;
import dev.belay.decision.status.RebalancePlanner;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.state.ReplicaIds;
import dev.belay.decision.vm.state.VmState;
import dev.belay.entity.Reply;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.QueryParameters;
import dev.belay.http.ReplyAwaiter;
import dev.belay.http.RequestBody;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.job.ProgressJob;
import dev.belay.job.ProgressLine;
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

/**
 * Serves {@code /spread}, which proposes live migrations to rebalance the cluster. On request, it
 * runs the migrations one at a time.
 */
record RebalanceResource(ApiContext api) implements Resource {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(250);
    private static final Duration START_TIMEOUT = Duration.ofSeconds(30);

    /**
     * Limits the wait for one migration. Time spent syncing does not count, because a stalled sync
     * fails by itself.
     */
    private static final Duration FINISH_TIMEOUT = Duration.ofHours(12);

    private record Step(String vm, String to) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("proposeSpread", this::propose);
        routes.on("spread", this::rebalance);
    }

    private HttpResponse propose(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var accessibleVms =
                api.reader().vms().stream()
                        .filter(state -> Caller.of(request).canAccess(state.name()))
                        .toList();
        return api.respondWith(
                RebalancePlanner.propose(accessibleVms, api.reader().view(), Instant.now()));
    }

    private HttpResponse rebalance(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var steps =
                RequestBody.read(
                        (HttpEntity.Strict) request.entity(),
                        "moves (vm and to)",
                        fields ->
                                fields.list(
                                        "moves",
                                        RebalancePlanner.MAX_MIGRATIONS,
                                        element ->
                                                fields.object(element)
                                                        .map(stepFields -> {
                                                            var step =
                                                                    new Step(
                                                                            stepFields.required(
                                                                                    "vm",
                                                                                    stepFields.text(
                                                                                            "vm",
                                                                                            40),
                                                                                    "a VM name"),
                                                                            stepFields.required(
                                                                                    "to",
                                                                                    stepFields.text(
                                                                                            "to",
                                                                                            60),
                                                                                    "a server name"));
                                                            stepFields.rejectUnknownFields(
                                                                    Set.of("from", "why"));
                                                            return step;
                                                        })));
        var caller = Caller.of(request);
        var job =
                new ProgressJob(
                        "spread",
                        progress -> {
                            for (int i = 0; i < steps.size(); i++) {
                                progress.reportPercent(100 * i / steps.size());
                                migrate(steps.get(i), caller);
                            }
                            progress.send(ProgressLine.succeeded(Map.of()));
                        });
        return api.tasks().trackAndRespond(request, "Spread VMs", Optional.empty(), job.updates());
    }

    /** Blocks until the VM has reached the target server and is protected again. */
    private void migrate(Step step, Caller caller) throws IOException, InterruptedException {
        var name = new VmName(step.vm());
        var target = new ServerName(step.to());
        var request = new VmInput.Migrate(target);
        if (api.replyAwaiter()
                        .awaitWithTimeout(
                                api.entities().request(name, request, caller.auditRecord(request)))
                instanceof Reply.Refused<VmState>(_, var reason, _)) {
            throw abortError(name, reason);
        }
        var elapsedOutsideSync = Duration.ZERO;
        while (true) {
            var view = api.reader().view();
            var state =
                    api.reader().vms().stream()
                            .filter(candidate -> candidate.name().equals(name))
                            .findFirst()
                            .orElseThrow(() -> abortError(name, "It was deleted"));
            boolean isOnTarget =
                    ReplicaIds.current(state)
                            .filter(replicaId -> replicaId.server().equals(target))
                            .isPresent();
            if (isOnTarget
                    && VmExplanation.protection(state, view)
                            == VmExplanation.Protection.PROTECTED) {
                return;
            }
            // This node's view may not include the migration request yet. A missing request
            // therefore counts as abandoned only after START_TIMEOUT.
            boolean isAbandoned =
                    !state.vm().shouldRun()
                            || (!isOnTarget
                                    && state.vm().migrationTarget().isEmpty()
                                    && elapsedOutsideSync.compareTo(START_TIMEOUT) > 0);
            if (isAbandoned || elapsedOutsideSync.compareTo(FINISH_TIMEOUT) > 0) {
                throw abortError(name, VmExplanation.of(state, view));
            }
            Thread.sleep(POLL_INTERVAL);
            if (!(state instanceof VmState.Syncing)) {
                elapsedOutsideSync = elapsedOutsideSync.plus(POLL_INTERVAL);
            }
        }
    }

    private static IOException abortError(VmName vm, String reason) {
        return new IOException(
                "Stopped at VM '%s', and skipped the remaining migrations. %s"
                        .formatted(vm, ReplyAwaiter.asSentence(reason)));
    }
}
