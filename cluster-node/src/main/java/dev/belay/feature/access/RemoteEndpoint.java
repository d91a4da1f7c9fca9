package dev.belay.feature.access;

import dev.belay.config.HostAddress;
import dev.belay.config.NodeSettings;
import dev.belay.http.Endpoint;
import dev.belay.http.HttpServer;
import dev.belay.os.PeriodicTask;
import dev.belay.tls.SelfSignedCertificate;
import java.io.IOException;
import java.time.Instant;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.server.Route;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Adds an HTTPS listener for remote clients if the node's API is configured to listen only on
 * loopback. The new listener opens when the cluster's first account is created, or immediately if
 * {@code http.remote} is set.
 */
public final class RemoteEndpoint {
    private static final Logger LOG = LoggerFactory.getLogger(RemoteEndpoint.class);

    private final ActorSystem<?> system;
    private final Endpoint endpoint;
    private final Function<Endpoint, Route> routeFactory;
    private final BooleanSupplier remoteLoginAllowed;
    private boolean isOpen;

    private RemoteEndpoint(
            ActorSystem<?> system,
            Endpoint endpoint,
            Function<Endpoint, Route> routeFactory,
            BooleanSupplier remoteLoginAllowed) {
        this.system = system;
        this.endpoint = endpoint;
        this.routeFactory = routeFactory;
        this.remoteLoginAllowed = remoteLoginAllowed;
    }

    /**
     * Returns the API endpoint from the node's settings. If it serves only plain HTTP on loopback,
     * this method adds an address and a certificate for remote login.
     */
    public static Endpoint resolve(NodeSettings settings) {
        var endpoint = settings.httpEndpoint();
        var address = HostAddress.withoutBrackets(settings.self().address());
        // No second listener is needed if the node's own address is loopback, as it may be in a
        // single-node cluster.
        if (!endpoint.isPlainHttpOnLoopback()
                || endpoint.port() == 0
                || address.equals(endpoint.address())) {
            return endpoint;
        }
        try {
            return endpoint.withRemoteAccess(
                    new Endpoint.RemoteAccess(
                            address,
                            SelfSignedCertificate.loadOrCreate(
                                    settings.dataDir(),
                                    settings.self().name().value(),
                                    address,
                                    Instant.now())));
        } catch (IOException e) {
            LOG.warn("remote login is unavailable: {}", e.toString());
            return endpoint;
        }
    }

    /**
     * Returns a task that opens the listener once remote login is allowed. The listener closes with
     * the actor system.
     */
    public static PeriodicTask createTask(
            ActorSystem<?> system,
            Endpoint endpoint,
            Function<Endpoint, Route> routeFactory,
            BooleanSupplier remoteLoginAllowed) {
        return new PeriodicTask(
                "outer-endpoint",
                "enable remote login",
                new RemoteEndpoint(system, endpoint, routeFactory, remoteLoginAllowed)
                        ::openIfAllowed);
    }

    private void openIfAllowed() throws InterruptedException {
        if (isOpen || !remoteLoginAllowed.getAsBoolean()) {
            return;
        }
        try {
            var server =
                    HttpServer.start(system, endpoint, routeFactory.apply(endpoint))
                            .toCompletableFuture()
                            .get();
            isOpen = true;
            LOG.info(
                    "remote login available at {}, certificate fingerprint {}",
                    server.uri(),
                    endpoint.remoteAccess().orElseThrow().certificate().fingerprint());
        } catch (ExecutionException e) {
            throw new IllegalStateException(e.getCause());
        }
    }
}
