package dev.belay.feature.vm;

import dev.belay.cluster.Singletons;
import dev.belay.decision.capacity.CapacityForecast;
import dev.belay.decision.capacity.CapacityPolicy;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /cluster/capacity}, the failover capacity policy. */
record CapacityResource(ApiContext api) implements Resource {
    record CapacityView(boolean enforced, List<ShortfallView> shortfalls) {}

    record ShortfallView(
            VmName vm, Optional<ServerName> failedServer, int missingMiB, String explanation) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showCapacity", this::show);
        routes.on("enforceCapacity", request -> set(request, true));
        routes.on("stopEnforcingCapacity", request -> set(request, false));
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(toView(api.state(Singletons.CAPACITY_POLICY), Caller.of(request)));
    }

    private HttpResponse set(HttpRequest request, boolean enforced) {
        QueryParameters.parseAndValidate(request);
        var policy =
                api.submit(
                        request,
                        "set the failover capacity policy",
                        Singletons.CAPACITY_POLICY,
                        new CapacityPolicy.SetCapacityPolicy(enforced));
        return Responses.json(200, toView(policy, Caller.of(request)));
    }

    private CapacityView toView(CapacityPolicy policy, Caller caller) {
        return new CapacityView(
                policy.enforced(),
                CapacityForecast.shortfalls(api.reader().view(), api.reader().vms()).stream()
                        .filter(entry -> caller.canAccess(entry.vm()))
                        .map(entry ->
                                new ShortfallView(
                                        entry.vm(),
                                        entry.failedServer(),
                                        entry.missingMiB(),
                                        Admission.describe(entry, caller)))
                        .toList());
    }
}
