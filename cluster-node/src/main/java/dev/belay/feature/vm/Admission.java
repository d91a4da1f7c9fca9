package dev.belay.feature.vm;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Role;
import dev.belay.decision.capacity.CapacityForecast.Shortfall;
import dev.belay.decision.status.VmSimulation;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.pekko.http.javadsl.model.HttpRequest;

/**
 * Refuses a user's request that conflicts with a cluster shutdown or the failover capacity policy.
 * Failovers and evacuations never pass through here.
 *
 * @param overridesCapacity whether an admin has waived the policy for this request
 */
record Admission(ApiContext api, Caller caller, boolean overridesCapacity) {
    static final String OVERRIDE_PARAMETER = "overrideCapacity";

    private static final Duration MODEL_TIMEOUT = Duration.ofSeconds(2);

    /** Makes this node's concurrent requests see each other's effects. */
    private static final Semaphore ONE_AT_A_TIME = new Semaphore(1, true);

    static Admission of(ApiContext api, HttpRequest request) {
        var caller = Caller.of(request);
        boolean overrides =
                new QueryParameters(request.getUri().query().toMultiMap())
                        .flag(OVERRIDE_PARAMETER, false);
        if (overrides && caller.permissions().role() != Role.ADMIN) {
            throw new ProblemException(
                    Caller.forbidden("Only an admin can override the failover capacity policy"));
        }
        return new Admission(api, caller, overrides);
    }

    VmState admitAndSend(
            VmName vm, VmInput.Request request, VmCreationHandler.RequestSender sender) {
        if (startsVm(request)) {
            requireNoShutdown();
        }
        if (!isEnforced() || !(startsVm(request) || changesVm(request))) {
            return sender.send(vm, request);
        }
        if (!HandlerGroup.callBlocking(this::awaitTurn)) {
            throw new ProblemException(ExceptionMapper.notResponding(new TimeoutException()));
        }
        try {
            var before =
                    api.replyAwaiter().awaitOrThrowNotResponding(api.entities().lookUp(vm)).state();
            requireCapacityAfter(before, request);
            var after = sender.send(vm, request);
            HandlerGroup.pollUntil(MODEL_TIMEOUT, () -> isVisibleLocally(after));
            return after;
        } finally {
            ONE_AT_A_TIME.release();
        }
    }

    /** Leaves any other refusal to the VM's entity. */
    private void requireCapacityAfter(VmState state, VmInput.Request request) {
        if (new VmSimulation(api.reader().view(), Instant.now()).applyInput(state, request)
                instanceof Present expected) {
            rehearsal().requireCapacity(List.of(expected));
        }
    }

    Rehearsal rehearsal() {
        var rule = isEnforced() ? Rehearsal.CapacityRule.FAILOVER : Rehearsal.CapacityRule.RESTART;
        return new Rehearsal(
                api.reader(), caller, overridesCapacity ? Rehearsal.CapacityRule.NONE : rule);
    }

    /** Throws whatever any of the requests would meet, before the first one is sent. */
    void rehearse(Rehearsal rehearsal, VmName vm, VmState state, List<VmInput.Request> requests) {
        if (requests.stream().anyMatch(Admission::startsVm)) {
            requireNoShutdown();
        }
        rehearsal.run(vm, state, requests);
    }

    void rehearse(Present state, List<VmInput.Request> requests) {
        rehearse(rehearsal(), state.name(), state, requests);
    }

    /** Checks new VMs together, so that a batch is refused before any of them exists. */
    void rehearseStarts(List<VmSpec> specs) {
        var rehearsal = rehearsal();
        if (isEnforced() || api.state(Singletons.SHUTDOWN).keepsVmsStopped()) {
            specs.stream()
                    .filter(spec -> rehearsal.stateOf(spec.name()) instanceof VmState.Absent)
                    .forEach(spec ->
                            rehearse(
                                    rehearsal,
                                    spec.name(),
                                    VmEventHandler.INITIAL_STATE,
                                    List.of(new VmInput.Create(spec, true))));
        }
    }

    private boolean isEnforced() {
        return !overridesCapacity && api.state(Singletons.CAPACITY_POLICY).enforced();
    }

    private static boolean startsVm(VmInput.Request request) {
        return switch (request) {
            case VmInput.Create create -> create.start();
            case VmInput.CreateWithDisks create -> create.start();
            case VmInput.Start _, VmInput.StartFromCd _, VmInput.StartFromOutdatedCopy _ -> true;
            default -> false;
        };
    }

    private static boolean changesVm(VmInput.Request request) {
        return request instanceof VmInput.ChangeSpec
                || request instanceof VmInput.ChangeOrDefer
                || request instanceof VmInput.SetProtectionLevel
                || request instanceof VmInput.Migrate;
    }

    private boolean awaitTurn() {
        try {
            return ONE_AT_A_TIME.tryAcquire(
                    api.limits().requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return false;
        }
    }

    private boolean isVisibleLocally(VmState state) {
        return !(state instanceof Present sent)
                || api.reader().vms().stream()
                        .anyMatch(local -> local.vm().intent().equals(sent.vm().intent()));
    }

    private void requireNoShutdown() {
        if (api.state(Singletons.SHUTDOWN).keepsVmsStopped()) {
            throw ProblemException.conflict(
                    "VMs cannot start during a cluster shutdown." + VmResource.NOTHING_CHANGED,
                    "An admin can end it: belay cluster shutdown --cancel");
        }
    }

    static String describe(Shortfall shortfall, Caller caller) {
        var vm = caller.describeVm(shortfall.vm());
        return shortfall
                .failedServer()
                .map(server ->
                        "If %s failed, %s would stay down, because it would lack %d MiB of memory."
                                .formatted(server, vm, shortfall.missingMiB()))
                .orElse(
                        "No server has room for %s, which lacks %d MiB of memory."
                                .formatted(vm, shortfall.missingMiB()));
    }
}
