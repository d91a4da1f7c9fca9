package dev.belay.feature.shutdown;

import dev.belay.cluster.Singletons;
import dev.belay.decision.shutdown.ClusterShutdown;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.ApiContext;
import dev.belay.http.HandlerGroup;
import dev.belay.http.QueryParameters;
import dev.belay.http.Resource;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/** Serves {@code /cluster/shutdown}. */
record ShutdownResource(ApiContext api, Consumer<Instant> onRequested) implements Resource {
    private static final long MIN_SECONDS = 60;
    private static final long DEFAULT_SECONDS = 300;
    private static final long MAX_SECONDS = 24 * 60 * 60;

    /**
     * The shutdown as the API shows it.
     *
     * @param vms the VMs that start again afterward
     * @param remaining the VMs that have not stopped yet
     * @param nodes the nodes that take part
     */
    record ShutdownView(
            ClusterShutdown.Phase phase,
            long withinSeconds,
            List<VmName> vms,
            List<VmName> remaining,
            List<ServerName> nodes) {}

    @Override
    public void register(RouteTable routes) {
        routes.on("showShutdown", this::show);
        routes.on("shutDownCluster", this::begin);
        routes.on("cancelShutdown", this::cancel);
    }

    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return api.respondWith(toView(api.state(Singletons.SHUTDOWN)));
    }

    private HttpResponse begin(HttpRequest request) {
        long seconds =
                QueryParameters.parseAndValidate(request, "withinSeconds")
                        .number("withinSeconds", MIN_SECONDS, MAX_SECONDS)
                        .orElse(DEFAULT_SECONDS);
        var shutdown =
                submit(
                        request,
                        "shut down the cluster",
                        state -> state.beginRequest(Duration.ofSeconds(seconds)),
                        ClusterShutdown::isOver);
        onRequested.accept(shutdown.beganAt());
        // A client that polls next must not mistake the earlier state for a cancellation.
        HandlerGroup.pollUntil(
                api.limits().requestTimeout(),
                () -> api.state(Singletons.SHUTDOWN).beganAt().equals(shutdown.beganAt()));
        return Responses.json(200, toView(shutdown));
    }

    private HttpResponse cancel(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.json(
                200,
                toView(
                        submit(
                                request,
                                "cancel the shutdown",
                                state -> new ClusterShutdown.CancelShutdown(state.beganAt()),
                                ClusterShutdown::keepsVmsStopped)));
    }

    /**
     * An input is ignored if this node's copy of the state was outdated. It is then built again
     * from the state in the reply.
     */
    private ClusterShutdown submit(
            HttpRequest request,
            String description,
            Function<ClusterShutdown, ClusterShutdown.Input> input,
            Predicate<ClusterShutdown> wasIgnored) {
        UnaryOperator<ClusterShutdown> send =
                state -> api.submit(request, description, Singletons.SHUTDOWN, input.apply(state));
        var shutdown = send.apply(api.state(Singletons.SHUTDOWN));
        return wasIgnored.test(shutdown) ? send.apply(shutdown) : shutdown;
    }

    private ShutdownView toView(ClusterShutdown shutdown) {
        return new ShutdownView(
                shutdown.phase(),
                shutdown.within().toSeconds(),
                shutdown.vms(),
                api.reader().vms().stream()
                        .filter(vm ->
                                shutdown.keepsVmsStopped() && !(vm instanceof VmState.Stopped))
                        .map(VmState.Present::name)
                        .toList(),
                shutdown.participants().stream().map(ClusterShutdown.Participant::node).toList());
    }
}
