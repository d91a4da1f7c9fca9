package dev.belay.feature.site;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.decision.access.Secret;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.Sites.Site;
import dev.belay.http.ApiLimits;
import dev.belay.http.ExceptionMapper;
import dev.belay.http.HandlerGroup;
import dev.belay.http.HttpServer;
import dev.belay.http.ProblemException;
import dev.belay.http.RequestRateLimiter;
import dev.belay.os.Await;
import dev.belay.qemu.site.SiteWire;
import java.io.IOException;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.http.javadsl.ConnectionContext;
import org.apache.pekko.http.javadsl.Http;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.Connection;
import org.apache.pekko.stream.Materializer;
import org.apache.pekko.stream.SystemMaterializer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.jdk.javaapi.DurationConverters;

/** The HTTPS port on which other sites call this node. It opens with the first invitation. */
final class SitePort {
    private static final Logger log = LoggerFactory.getLogger(SitePort.class);

    private static final Duration SHUTDOWN_GRACE_PERIOD = Duration.ofSeconds(1);
    private static final Duration BODY_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(50);

    /** Above the largest specification. */
    private static final int MAX_BODY_BYTES = 192 * 1024;

    /** Together with the size of a body, this limits the memory that one site can take. */
    private static final int MAX_CALLS_PER_SITE = 48;

    private static final int MAX_CONNECTIONS = 256;

    /** For the calls that write to the cluster log. */
    private static final ApiLimits.Rate CHANGE_RATE = new ApiLimits.Rate(20, 1000);

    private final SiteContext context;
    private final SiteMonitor monitor;
    private final ActorSystem<?> system;
    private final String address;
    private final Materializer materializer;
    private final SourceCalls sourceCalls;
    private final HandlerGroup handlers = new HandlerGroup();
    private final Map<String, Semaphore> callsBySite = new ConcurrentHashMap<>();
    private final Map<String, RequestRateLimiter> changesBySite = new ConcurrentHashMap<>();
    private boolean isOpen;

    SitePort(SiteContext context, SiteMonitor monitor, ActorSystem<?> system, String address) {
        this.context = context;
        this.monitor = monitor;
        this.system = system;
        this.address = address.isEmpty() ? "0.0.0.0" : address;
        materializer = SystemMaterializer.get(system).materializer();
        sourceCalls = new SourceCalls(context, materializer);
    }

    void openIfNeeded() {
        var certificate = context.certificate();
        if (isOpen || certificate.isEmpty()) {
            return;
        }
        var settings = HttpServer.settings(system).withMaxConnections(MAX_CONNECTIONS);
        Await.result(
                        Http.get(system)
                                .newServerAt(address, context.port())
                                .withSettings(
                                        settings.withTimeouts(
                                                settings.getTimeouts()
                                                        .withRequestTimeout(
                                                                DurationConverters.toScala(
                                                                        REQUEST_TIMEOUT))))
                                .enableHttps(
                                        ConnectionContext.httpsServer(
                                                certificate.get().sslContext()))
                                .bind(this::handle))
                .addToCoordinatedShutdown(SHUTDOWN_GRACE_PERIOD, system);
        isOpen = true;
        log.info("listening for other sites on {} port {}", address, context.port());
    }

    /** Reads no body before it knows the caller. */
    private CompletionStage<HttpResponse> handle(HttpRequest request) {
        var name = request.getUri().getPathString().replace(SiteClient.PATH, "");
        var header =
                request.getHeader("Authorization")
                        .map(HttpHeader::value)
                        .orElse("")
                        .getBytes(UTF_8);
        var site =
                context.sites().all().stream()
                        .filter(each ->
                                tokenOf(each, name)
                                        .filter(token ->
                                                MessageDigest.isEqual(
                                                        header,
                                                        ("Bearer " + token.value())
                                                                .getBytes(UTF_8)))
                                        .isPresent())
                        .findFirst();
        if (!context.reader().isCaughtUp()) {
            return refuse(503, "The node has no quorum, or is starting");
        }
        if (site.isEmpty() || !request.method().equals(HttpMethods.POST)) {
            return refuse(
                    401,
                    name.equals("pair")
                            ? "The invitation has expired, or was used or replaced"
                            : "It is not paired with this site");
        }
        var calls =
                callsBySite.computeIfAbsent(
                        site.get().name(), _ -> new Semaphore(MAX_CALLS_PER_SITE));
        if (!calls.tryAcquire()) {
            return refuse(429, "Too many calls at once");
        }
        return request.entity()
                .toStrict(BODY_TIMEOUT.toMillis(), MAX_BODY_BYTES, materializer)
                .thenCompose(body ->
                        handlers.submit(() -> answer(site.get(), name, body.getData().toArray())))
                .exceptionally(failure -> response(400, ExceptionMapper.summarize(failure)))
                .whenComplete((_, _) -> calls.release());
    }

    private static Optional<Secret> tokenOf(Site site, String call) {
        return call.equals("pair")
                ? site.invitation()
                        .filter(invitation -> invitation.expiresAt().isAfter(Instant.now()))
                        .map(Sites.Invitation::token)
                : site.peer().map(Sites.Peer::token);
    }

    private static CompletionStage<HttpResponse> refuse(int status, String reason) {
        return CompletableFuture.completedFuture(
                response(status, reason).addHeader(Connection.create("close")));
    }

    private static HttpResponse response(int status, String text) {
        return HttpResponse.create().withStatus(status).withEntity(text);
    }

    /** Answers 409 if asking another node would not help. */
    private HttpResponse answer(Site site, String name, byte[] body) {
        if (Set.of("offer", "concede", "release").contains(name)
                && !changesBySite
                        .computeIfAbsent(
                                site.name(),
                                _ -> new RequestRateLimiter(CHANGE_RATE, System::nanoTime))
                        .tryAcquire()) {
            return response(429, "Too many changes at once");
        }
        try {
            return HttpResponse.create()
                    .withEntity(
                            name.equals("read")
                                    ? sourceCalls.read(
                                            site, SiteWire.parse(body, SiteMessages.Read.class))
                                    : SiteWire.pack(dispatch(site, name, body)));
        } catch (ProblemException e) {
            return response(SiteContext.isTransient(e) ? 503 : 409, SiteContext.describe(e));
        } catch (IOException | RuntimeException e) {
            return response(409, SiteContext.describe(e));
        }
    }

    private Object dispatch(Site site, String name, byte[] body) throws IOException {
        return switch (name) {
            case "status" -> monitor.ownStatus(site);
            case "open" -> sourceCalls.open(site, SiteWire.parse(body, SiteMessages.Open.class));
            case "release" ->
                    sourceCalls.release(site, SiteWire.parse(body, SiteMessages.Attempt.class));
            case "concede" ->
                    new StandbyCalls(context)
                            .concede(site, SiteWire.parse(body, SiteMessages.Attempt.class));
            case "offer" -> {
                new StandbyCalls(context)
                        .offer(site, SiteWire.parse(body, SiteMessages.Offer.class));
                yield Map.of();
            }
            case "pair" -> pair(site, SiteWire.parse(body, SiteMessages.Pair.class));
            default ->
                    throw new IOException(
                            "The other site does not know this call, and may need an update");
        };
    }

    /** This site's own mappings come first. */
    private Object pair(Site site, SiteMessages.Pair request) {
        var own = site.settings();
        List<Sites.Mapping> networks =
                own.networks().isEmpty()
                        ? request.networks().stream()
                                .map(mapping -> new Sites.Mapping(mapping.there(), mapping.here()))
                                .toList()
                        : own.networks();
        context.submit(
                new Sites.SetSite(
                        Optional.of(site),
                        new Site(
                                site.name(),
                                new Sites.Settings(
                                        networks, own.files(), own.limitMbit(), own.ownAddresses()),
                                Optional.of(request.contact().toPeer()),
                                Optional.empty())));
        return Map.of();
    }
}
