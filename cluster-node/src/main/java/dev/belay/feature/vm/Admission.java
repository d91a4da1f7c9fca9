package dev.belay.feature.vm;

import static java.util.stream.Collectors.toSet;

import dev.belay.cluster.Singletons;
import dev.belay.decision.VmInput;
import dev.belay.decision.access.Role;
import dev.belay.decision.capacity.CapacityForecast;
import dev.belay.decision.capacity.CapacityForecast.Shortfall;
import dev.belay.decision.status.VmSimulation;
import dev.belay.decision.vm.state.Vm;
import dev.belay.decision.vm.state.VmEvent;
import dev.belay.decision.vm.state.VmEventHandler;
import dev.belay.decision.vm.state.VmState;
import dev.belay.decision.vm.state.VmState.Present;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.model.DesiredState;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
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

    private void requireCapacityAfter(VmState state, VmInput.Request request) {
        if (new VmSimulation(api.reader().view(), Instant.now()).applyInput(state, request)
                instanceof Present expected) {
            requireCapacity(List.of(expected));
        }
    }

    void requireRoomToStart(Present state) {
        requireNoShutdown();
        if (isEnforced()) {
            requireCapacityAfter(state, new VmInput.Start());
        }
    }

    /** Checks new VMs together, so that a batch is refused before any of them exists. */
    void requireRoomToStart(List<VmSpec> specs) {
        var existing = api.reader().vms().stream().map(Present::name).collect(toSet());
        var newVms =
                specs.stream()
                        .filter(spec -> !existing.contains(spec.name()))
                        .<Present>map(spec ->
                                new VmState.Waiting(
                                        Vm.create(spec, DesiredState.RUNNING, Epoch.NONE),
                                        List.of()))
                        .toList();
        if (!newVms.isEmpty()) {
            requireNoShutdown();
        }
        if (isEnforced()) {
            requireCapacity(newVms);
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

    private void requireCapacity(List<Present> changedVms) {
        var view = api.reader().view();
        var before = api.reader().vms().stream().map(Admission::withLargestMemory).toList();
        var after = new HashMap<VmName, Present>();
        Stream.concat(before.stream(), changedVms.stream())
                .forEach(state -> after.put(state.name(), withLargestMemory(state)));
        var shortfalls = CapacityForecast.shortfalls(view, after.values());
        var shortfall =
                CapacityForecast.worsening(CapacityForecast.shortfalls(view, before), shortfalls);
        if (shortfall.isPresent()) {
            throw new ProblemException(
                    Problem.Code.NO_FAILOVER_CAPACITY,
                    "The failover capacity policy refuses this request. "
                            + describe(shortfall.get(), caller)
                            + (shortfalls.size() > 1
                                    ? " In all, %d VMs would lack memory."
                                            .formatted(shortfalls.size())
                                    : "")
                            + VmResource.NOTHING_CHANGED,
                    "Stop or shrink a VM, or add memory. An admin can override the policy (command line: --override-capacity; API: overrideCapacity=true).");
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

    /** A reboot applies a pending change without asking again. */
    private static Present withLargestMemory(Present state) {
        int pendingMiB = state.vm().requestedSpec().memoryMiB();
        return pendingMiB <= state.spec().memoryMiB()
                ? state
                : (Present)
                        VmEventHandler.apply(
                                state,
                                new VmEvent.SpecChanged(
                                        Instant.now(), state.spec().withMemoryMiB(pendingMiB)));
    }
}
