package dev.belay.feature.membership;

import dev.belay.http.Handlers;
import dev.belay.http.Answers;
import dev.belay.http.Bodies;
import dev.belay.http.Faults;
import dev.belay.http.HttpServer;
import dev.belay.http.Limits;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestRate;
import dev.belay.tls.SelfSignedCertificate;
import java.time.Duration;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;

/**
 * The port on the cluster's network at which machines join. It answers nothing else, and who has no
 * token learns nothing here.
 */
public final class JoinPort {
    public static final String PATH = "/join";

    private static final Duration LAST_WORDS = Duration.ofSeconds(2);

    /** Somebody joins once in a while. */
    private static final Limits.Rate RATE = new Limits.Rate(5, 20);

    private final MembershipResource roster;
    private final Materializer materializer;
    private final RequestRate rate = new RequestRate(RATE, System::nanoTime);
    private final Handlers handlers = new Handlers();

    private JoinPort(MembershipResource roster, Materializer materializer) {
        this.roster = roster;
        this.materializer = materializer;
    }

    /**
     * Opens the port, which closes with its actor system, and tells which one it is.
     *
     * @param certificate whoever gets a token gets its fingerprint, too: a token that somebody
     *     overhears would let them in
     */
    public static CompletionStage<Integer> open(
            ActorSystem<?> system,
            String address,
            int port,
            MembershipResource members,
            SelfSignedCertificate certificate) {
        var desk = new JoinPort(members, SystemMaterializer.get(system).materializer());
        return Http.get(system)
                .newServerAt(address, port)
                .withSettings(HttpServer.settings(system))
                .enableHttps(ConnectionContext.httpsServer(certificate.tls()))
                .bind(desk::answer)
                .thenApply(binding ->
                        binding.addToCoordinatedShutdown(LAST_WORDS, system)
                                .localAddress()
                                .getPort());
    }

    private CompletionStage<HttpResponse> answer(HttpRequest request) {
        return Bodies.read(request, materializer)
                .thenCompose(body -> {
                    if (!request.method().equals(HttpMethods.POST)
                            || !request.getUri().getPathString().equals(PATH)) {
                        throw new ProblemException(
                                Code.UNKNOWN_PATH,
                                "This port accepts only requests to join the cluster.",
                                "See: belay join --help");
                    }
                    if (!rate.admitsOneMore()) {
                        throw new ProblemException(rate.refusal());
                    }
                    return handlers.submit(() -> roster.join(request.withEntity(body)));
                })
                .exceptionally(
                        thrown -> Answers.problem(Faults.problem(thrown, "join request"), PATH));
    }
}
