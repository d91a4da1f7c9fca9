package dev.belay.feature.vm;

import dev.belay.cluster.version.ClusterFeature;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.vm.explanation.VmExplanation;
import dev.belay.decision.vm.lifecycle.VmLevels;
import dev.belay.decision.vm.placement.PairEligibility;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.RouteTable;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.replica.LockstepForecast;
import dev.belay.server.ServerQueryHandler;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /vms/{name}/lockstep-forecast}, which the VM's server measures on request. */
record LockstepForecastResource(ApiContext api) implements Resource {
    private static final Duration TIMEOUT = Duration.ofSeconds(8);

    @Override
    public void register(RouteTable routes) {
        routes.onWithPathParameter("forecastLockstep", this::forecast);
    }

    private HttpResponse forecast(String name, HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        var state = VmResource.requireVm(api, VmResource.parseName(name));
        if (!(state instanceof VmState.Running running)) {
            throw conflict(
                    state,
                    state instanceof VmState.Lockstep
                            ? "it already runs in lockstep"
                            : "its state is %s instead of Running"
                                    .formatted(VmExplanation.stateName(state)));
        }
        if (!api.reader().supports(ClusterFeature.LOCKSTEP_FORECASTS)) {
            throw conflict(state, "some nodes run an older release");
        }
        var query = toRequest(running);
        var replies =
                HandlerGroup.await(
                        api.servers()
                                .<ServerQueryHandler.LockstepForecasted>askEach(
                                        List.of(running.replicaId().server()),
                                        replyTo ->
                                                new ServerQueryHandler.ForecastLockstep(
                                                        query, replyTo),
                                        TIMEOUT));
        return api.respondWith(
                replies.values().stream()
                        .flatMap(reply -> reply.forecast().stream())
                        .findFirst()
                        .orElseThrow(() ->
                                conflict(
                                        state,
                                        "its server could not measure the guest or the link to "
                                                + query.server())));
    }

    private LockstepForecast.Request toRequest(VmState.Running state) {
        var vm = state.vm();
        var view = api.reader().view();
        var unsupported = VmLevels.unsupportedReason(vm.withLevel(ProtectionLevel.SYSTEM).spec());
        if (unsupported.isPresent()) {
            throw conflict(state, "it cannot run in lockstep. " + unsupported.get());
        }
        var mirrorServer = vm.mirror().map(ReplicaId::server);
        var server =
                PairEligibility.candidates(
                                vm, PairPurpose.LOCKSTEP, view, state.replicaId(), List.of())
                        .map(ClusterView.ServerView::name)
                        .min(
                                Comparator.comparing(
                                        candidate -> !mirrorServer.equals(Optional.of(candidate))))
                        .orElseThrow(() ->
                                conflict(
                                        state,
                                        "no other server can host its secondary at present"));
        long diskMiB = vm.spec().disks().stream().mapToLong(DiskSpec::sizeMiB).sum();
        return new LockstepForecast.Request(
                state.name(),
                server,
                api.reader().nodes().stream()
                        .filter(node -> node.name().equals(server))
                        .findFirst()
                        .orElseThrow()
                        .address(),
                mirrorServer.equals(Optional.of(server)) ? 0 : diskMiB << 20);
    }

    private static ProblemException conflict(VmState.Present state, String reason) {
        return new ProblemException(
                Problem.Code.CONFLICT,
                "There is no lockstep forecast for VM '%s', because %s."
                        .formatted(state.name(), reason),
                "Check the VM's status: belay vm show %s.".formatted(state.name()));
    }
}
