package dev.belay.http;

import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.IncomingConnection;
import org.apache.pekko.http.javadsl.ServerBinding;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.http.javadsl.settings.ServerSettings;
import org.apache.pekko.japi.function.Function;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;

/**
 * A bound HTTP or HTTPS listener. It closes when its actor system terminates or {@link #stop} is
 * called.
 */
public final class HttpServer {
    private static final Duration SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(2);

    private static final Path PROC_SELF = Path.of("/proc/self");

    private final ServerBinding binding;
    private final String scheme;

    private HttpServer(ServerBinding binding, String scheme) {
        this.binding = binding;
        this.scheme = scheme;
    }

    public static CompletionStage<HttpServer> start(
            ActorSystem<?> system, Endpoint endpoint, Route api) {
        var builder =
                Http.get(system)
                        .newServerAt(endpoint.address(), endpoint.port())
                        .withSettings(settings(system));
        var materializer = SystemMaterializer.get(system).materializer();
        var handler = api.function(system);
        return endpoint.tls()
                .map(tls ->
                        builder.enableHttps(
                                ConnectionContext.httpsServer(() -> new HttpsRedirect(tls.get()))))
                .orElse(builder)
                .connectionSource()
                .mapAsyncUnordered(
                        settings(system).getMaxConnections(),
                        connection -> serveConnection(connection, handler, materializer))
                .to(Sink.ignore())
                .run(materializer)
                .thenApply(binding ->
                        new HttpServer(
                                binding.addToCoordinatedShutdown(SHUTDOWN_GRACE_PERIOD, system),
                                endpoint.scheme()))
                .exceptionallyCompose(failure ->
                        CompletableFuture.failedFuture(
                                new IllegalStateException(
                                        "The API cannot listen on %s port %d: %s"
                                                .formatted(
                                                        endpoint.address(),
                                                        endpoint.port(),
                                                        ExceptionMapper.summarize(failure)),
                                        failure)));
    }

    /**
     * Completes when the connection closes. The local and remote socket addresses are attached to
     * each request, because Pekko provides only the remote address.
     */
    private static CompletionStage<Done> serveConnection(
            IncomingConnection connection,
            Function<HttpRequest, CompletionStage<HttpResponse>> handler,
            Materializer materializer) {
        var peer = new SocketPeer(connection.remoteAddress(), connection.localAddress(), PROC_SELF);
        return connection
                .flow()
                .joinMat(
                        Flow.of(HttpRequest.class)
                                .watchTermination((_, termination) -> termination)
                                .map(TimeoutResponse::installOn)
                                .mapAsync(
                                        1,
                                        request ->
                                                handler.apply(
                                                        request.addAttribute(
                                                                SocketPeer.KEY, peer))),
                        (_, termination) -> termination)
                .run(materializer)
                // A failed connection must not fail the listener.
                .exceptionally(_ -> Done.done());
    }

    public InetSocketAddress address() {
        return binding.localAddress();
    }

    public URI uri() {
        return URI.create(scheme + "://" + address().getHostString() + ":" + address().getPort());
    }

    public CompletionStage<Void> stop() {
        return binding.terminate(SHUTDOWN_GRACE_PERIOD).thenAccept(_ -> {});
    }

    public static ServerSettings settings(ActorSystem<?> system) {
        return ServerSettings.create(Adapter.toClassic(system))
                .withServerHeader(Optional.empty())
                .withTransparentHeadRequests(true)
                // Authentication needs the remote address.
                .withRemoteAddressAttribute(true)
                .withParsingErrorHandler(MalformedRequestHandler.class.getName());
    }
}
