package dev.belay.feature.membership;

import dev.belay.config.RecoveryNotices;
import dev.belay.http.ApiLimits;
import dev.belay.http.BodyReader;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.HttpServer;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestRateLimiter;
import dev.belay.http.Responses;
import dev.belay.model.ServerName;
import dev.belay.tls.SelfSignedCertificate;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;

/**
 * The HTTPS port through which new nodes join the cluster. It listens on the cluster network and
 * serves join requests, which require a join token, and the notices for former nodes.
 */
public final class JoinPort {
    public static final String PATH = "/join";

    private static final Duration SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(2);

    /** A low limit suffices, because joins are rare. */
    private static final ApiLimits.Rate RATE_LIMIT = new ApiLimits.Rate(5, 20);

    private final MembershipResource membership;
    private final Materializer materializer;
    private final Function<ServerName, Optional<String>> recoveryNotices;
    private final RequestRateLimiter rateLimiter =
            new RequestRateLimiter(RATE_LIMIT, System::nanoTime);
    private final HandlerGroup handlers = new HandlerGroup();

    private JoinPort(
            MembershipResource membership,
            Function<ServerName, Optional<String>> recoveryNotices,
            Materializer materializer) {
        this.membership = membership;
        this.recoveryNotices = recoveryNotices;
        this.materializer = materializer;
    }

    /**
     * Opens the port and returns its number. The port is closed when the actor system shuts down.
     *
     * @param certificate the TLS certificate, which protects join tokens from eavesdroppers. Each
     *     token includes the certificate's fingerprint, so that the joining machine can verify the
     *     certificate.
     */
    public static CompletionStage<Integer> open(
            ActorSystem<?> system,
            String address,
            int port,
            MembershipResource membership,
            Function<ServerName, Optional<String>> recoveryNotices,
            SelfSignedCertificate certificate) {
        var joinPort =
                new JoinPort(
                        membership, recoveryNotices, SystemMaterializer.get(system).materializer());
        return Http.get(system)
                .newServerAt(address, port)
                .withSettings(HttpServer.settings(system))
                .enableHttps(ConnectionContext.httpsServer(certificate.sslContext()))
                .bind(joinPort::handle)
                .thenApply(binding ->
                        binding.addToCoordinatedShutdown(SHUTDOWN_GRACE_PERIOD, system)
                                .localAddress()
                                .getPort());
    }

    private CompletionStage<HttpResponse> handle(HttpRequest request) {
        return BodyReader.read(request, materializer)
                .thenCompose(body -> {
                    var path = request.getUri().getPathString();
                    if (path.startsWith(RecoveryNotices.PATH)) {
                        return handlers.submit(() ->
                                recoveryNotice(path.substring(RecoveryNotices.PATH.length())));
                    }
                    if (!request.method().equals(HttpMethods.POST)
                            || !request.getUri().getPathString().equals(PATH)) {
                        throw new ProblemException(
                                Code.UNKNOWN_PATH,
                                "This port accepts only requests to join the cluster.",
                                "See: belay join --help");
                    }
                    if (!rateLimiter.tryAcquire()) {
                        throw new ProblemException(rateLimiter.tooManyRequestsProblem());
                    }
                    return handlers.submit(() -> membership.join(request.withEntity(body)));
                })
                .exceptionally(failure ->
                        Responses.problem(
                                ExceptionMapper.toProblem(failure, "join request"), PATH));
    }

    private HttpResponse recoveryNotice(String name) {
        try {
            return recoveryNotices
                    .apply(new ServerName(name))
                    .map(notice -> HttpResponse.create().withEntity(notice))
                    .orElse(HttpResponse.create().withStatus(404));
        } catch (IllegalArgumentException _) {
            return HttpResponse.create().withStatus(404);
        }
    }
}
