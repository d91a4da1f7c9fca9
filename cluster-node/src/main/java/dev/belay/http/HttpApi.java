package dev.belay.http;

import static org.apache.pekko.http.javadsl.server.PathMatchers.segment;

import dev.belay.admin.Admin;
import dev.belay.feature.access.AccessControl;
import dev.belay.feature.access.AccessResource;
import dev.belay.feature.access.SessionResource;
import dev.belay.feature.backup.BackupPlanResource;
import dev.belay.feature.backup.BackupResource;
import dev.belay.feature.drill.DrillPlanResource;
import dev.belay.feature.encryption.EncryptionResource;
import dev.belay.feature.image.ImageResource;
import dev.belay.feature.membership.MembershipResource;
import dev.belay.feature.server.DisarmResource;
import dev.belay.feature.server.ServerResource;
import dev.belay.feature.status.ChangesResource;
import dev.belay.feature.status.EventResource;
import dev.belay.feature.status.HealthResource;
import dev.belay.feature.status.MetricsResource;
import dev.belay.feature.status.OverviewResource;
import dev.belay.feature.upgrade.VersionResource;
import dev.belay.feature.vm.DiskResource;
import dev.belay.feature.vm.GuestResource;
import dev.belay.feature.vm.VmResource;
import dev.belay.http.Problem.Code;
import java.time.Clock;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.pekko.http.javadsl.model.HttpMethod;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.Allow;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.ExceptionHandler;
import org.apache.pekko.http.javadsl.server.MethodRejection;
import org.apache.pekko.http.javadsl.server.Rejection;
import org.apache.pekko.http.javadsl.server.RejectionHandler;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.http.javadsl.server.UnacceptedResponseContentTypeRejection;

/** The paths of {@code /api/v1}, and what every one of them does with a wrong request. */
public final class HttpApi extends AllDirectives {
    private final Admin admin;
    private final Limits limits;
    private final GuestResource guests;
    private final BackupResource backups;
    private final BackupPlanResource backupPlans;
    private final DiskResource disks;
    private final ImageResource images;
    private final ServerResource servers;
    private final MembershipResource roster;
    private final EventResource events;
    private final HealthResource health;
    private final DisarmResource disarming;
    private final MetricsResource metrics;
    private final VersionResource versions;
    private final EncryptionResource encryption;
    private final DrillPlanResource drills;
    private final OverviewResource overview;
    private final ChangesResource changes;
    private final SessionResource session;
    private final AccessResource access;
    private final ConsoleFiles console = new ConsoleFiles();
    private final OpenApiResource description = new OpenApiResource();
    private final AccessControl entrance;

    private HttpApi(Admin admin, Limits limits, Endpoint endpoint) {
        entrance = new AccessControl(admin, limits, endpoint);
        this.admin = admin;
        this.limits = limits;
        // Whoever comes by the entrance may ask for the VM that the path names.
        var vms = new VmResource(admin, limits, Caller.ROOT);
        guests = new GuestResource(admin, limits.patience(), vms::present);
        backups = new BackupResource(admin, limits.patience(), Clock.systemUTC(), vms::present);
        backupPlans =
                new BackupPlanResource(admin, limits.patience(), Clock.systemUTC(), vms::present);
        disks = new DiskResource(admin, limits.patience());
        images = new ImageResource(admin, limits.patience());
        servers = new ServerResource(admin, limits.patience());
        roster = new MembershipResource(admin, limits.patience(), endpoint.joinPort());
        events = new EventResource(admin.feed(), limits);
        health = new HealthResource(admin);
        disarming = new DisarmResource(admin, limits.patience());
        metrics = new MetricsResource(admin);
        versions = new VersionResource(admin, limits.patience());
        encryption = new EncryptionResource(admin, limits.patience());
        drills = new DrillPlanResource(admin, limits.patience());
        overview = new OverviewResource(admin, Clock.systemUTC());
        changes = new ChangesResource(admin);
        session = new SessionResource(admin, limits.patience(), endpoint);
        access = new AccessResource(admin, limits.patience(), endpoint);
    }

    public static Route create(Admin admin, Limits limits, Endpoint endpoint) {
        var api = new HttpApi(admin, limits, endpoint);
        return api.withBody(() -> api.concat(api.paths(), api.console.route()))
                .seal(api.rejections(), api.exceptions());
    }

    private Route paths() {
        return pathPrefix(
                segment("api").slash("v1"),
                () ->
                        entrance.guard(() ->
                                concat(
                                        healthPaths(),
                                        vmPaths(),
                                        diskPaths(),
                                        imagePaths(),
                                        serverPaths(),
                                        overviewPaths(),
                                        armPaths(),
                                        versionPaths(),
                                        encryptionPaths(),
                                        eventPaths(),
                                        accessPaths(),
                                        nodePaths())));
    }

    private Route vmPaths() {
        return pathPrefix(
                "vms",
                () ->
                        concat(
                                pathEnd(() ->
                                        concat(
                                                get(() ->
                                                        answer(request ->
                                                                vms(request).list(request))),
                                                post(() ->
                                                        answer(request ->
                                                                vms(request).create(request))),
                                                put(() ->
                                                        answer(request ->
                                                                vms(request).change(request))))),
                                pathPrefix(segment(), this::vmPaths)));
    }

    private Route vmPaths(String vm) {
        return concat(
                pathEnd(() ->
                        concat(
                                get(() -> answer(request -> vms(request).show(vm, request))),
                                put(() -> answer(request -> vms(request).change(vm, request))),
                                patch(() -> answer(request -> vms(request).adjust(vm, request))),
                                delete(() -> answer(request -> vms(request).delete(vm, request))))),
                path("start", () -> post(() -> answer(request -> vms(request).start(vm, request)))),
                path("stop", () -> post(() -> answer(request -> vms(request).stop(vm, request)))),
                path(
                        "protect",
                        () -> post(() -> answer(request -> vms(request).protect(vm, request)))),
                path(
                        "switchover",
                        () -> post(() -> answer(request -> vms(request).switchover(vm, request)))),
                path(
                        "reboot",
                        () -> post(() -> answer(request -> vms(request).reboot(vm, request)))),
                path("move", () -> post(() -> answer(request -> vms(request).move(vm, request)))),
                guestPaths(vm),
                pathPrefix(
                        "cdroms",
                        () ->
                                path(
                                        segment(),
                                        (String drive) ->
                                                concat(
                                                        put(() ->
                                                                answer(r ->
                                                                        vms(r).insert(
                                                                                        vm, drive,
                                                                                        r))),
                                                        delete(() ->
                                                                answer(r ->
                                                                        vms(r).eject(
                                                                                        vm, drive,
                                                                                        r)))))),
                path("backup", () -> post(() -> answer(request -> backups.begin(vm, request)))),
                path(
                        segment("backup").slash("plan"),
                        () ->
                                concat(
                                        put(() -> answer(r -> backupPlans.plan(vm, r))),
                                        delete(() -> answer(r -> backupPlans.end(vm, r))))),
                path("failovers", () -> get(() -> answer(r -> vms(r).failovers(vm, r)))));
    }

    private VmResource vms(HttpRequest request) {
        return new VmResource(admin, limits, Caller.of(request));
    }

    private Route guestPaths(String vm) {
        return concat(
                pathPrefix(
                        "console",
                        () ->
                                concat(
                                        pathEnd(() ->
                                                get(() -> answer(r -> vms(r).console(vm, r)))),
                                        path(
                                                "stream",
                                                () ->
                                                        get(() ->
                                                                answer(r ->
                                                                        guests.console(vm, r)))))),
                path("addresses", () -> get(() -> answer(r -> guests.addresses(vm, r)))),
                path("screen", () -> get(() -> answer(r -> guests.screen(vm, r)))),
                path("screenshot", () -> get(() -> answer(r -> guests.screenshot(vm, r)))));
    }

    private Route diskPaths() {
        return path(
                "disks",
                () -> concat(get(() -> answer(disks::list)), delete(() -> answer(disks::remove))));
    }

    private Route imagePaths() {
        return pathPrefix(
                "images",
                () ->
                        concat(
                                pathEnd(() -> get(() -> answer(images::list))),
                                path(
                                        segment(),
                                        (String name) ->
                                                concat(
                                                        put(() -> answer(r -> images.add(name, r))),
                                                        delete(() ->
                                                                answer(r ->
                                                                        images.remove(
                                                                                name, r)))))));
    }

    private Route serverPaths() {
        return pathPrefix(
                "servers",
                () ->
                        concat(
                                pathEnd(() ->
                                        concat(
                                                get(() -> answer(servers::list)),
                                                post(() -> answer(roster::invite)))),
                                pathPrefix(segment(), this::serverPaths)));
    }

    private Route serverPaths(String name) {
        return concat(
                pathEnd(() ->
                        concat(
                                get(() -> answer(request -> servers.show(name, request))),
                                delete(() -> answer(request -> roster.remove(name, request))))),
                path("what-if", () -> get(() -> answer(r -> overview.whatIf(name, r)))),
                path(
                        "drill",
                        () ->
                                concat(
                                        get(() -> answer(r -> servers.lastDrill(name, r))),
                                        post(() -> answer(r -> servers.drill(name, r))))),
                path("release", () -> post(() -> answer(r -> servers.release(name, r)))),
                path("maintenance", () -> post(() -> answer(r -> servers.maintain(name, r)))),
                path("activate", () -> post(() -> answer(r -> servers.activate(name, r)))),
                path("confirm-off", () -> post(() -> answer(r -> servers.confirmOff(name, r)))),
                path("new-key", () -> post(() -> answer(r -> encryption.renew(name, r)))),
                path("readmit", () -> post(() -> answer(r -> servers.readmit(name, r)))));
    }

    private Route overviewPaths() {
        return concat(
                path("overview", () -> get(() -> answer(overview::show))),
                path("concerns", () -> get(() -> answer(overview::concerns))),
                path("backups", () -> get(() -> answer(backupPlans::list))),
                path("changes", () -> get(() -> extractRequest(changes::stream))),
                path(
                        "session",
                        () ->
                                concat(
                                        get(() -> answer(session::show)),
                                        post(() -> answer(session::open)),
                                        delete(() -> answer(session::close)))),
                path(
                        "drills",
                        () ->
                                concat(
                                        get(() -> answer(drills::show)),
                                        post(() -> answer(drills::plan)),
                                        delete(() -> answer(drills::end)))),
                path(
                        segment("alerts").slash("test"),
                        () -> post(() -> answer(overview::testAlerts))));
    }

    private Route armPaths() {
        return concat(
                path(
                        "disarm",
                        () ->
                                concat(
                                        get(() -> answer(disarming::show)),
                                        post(() -> answer(disarming::disarm)))),
                path("arm", () -> post(() -> answer(disarming::arm))));
    }

    private Route versionPaths() {
        return pathPrefix(
                segment("cluster").slash("version"),
                () ->
                        concat(
                                pathEnd(() -> get(() -> answer(versions::show))),
                                path("finish", () -> post(() -> answer(versions::finish)))));
    }

    private Route encryptionPaths() {
        return path(
                segment("cluster").slash("encryption"),
                () ->
                        concat(
                                get(() -> answer(encryption::show)),
                                post(() -> answer(encryption::begin)),
                                delete(() -> answer(encryption::end))));
    }

    private Route eventPaths() {
        return pathPrefix(
                "events",
                () ->
                        concat(
                                pathEnd(() -> get(() -> answer(events::page))),
                                path("stream", () -> get(() -> extractRequest(events::stream)))));
    }

    private Route accessPaths() {
        return concat(
                pathPrefix(
                        "users",
                        () ->
                                concat(
                                        pathEnd(() ->
                                                concat(
                                                        get(() -> answer(access::users)),
                                                        post(() -> answer(access::addUser)))),
                                        path(
                                                segment(),
                                                (String name) ->
                                                        delete(() ->
                                                                answer(r ->
                                                                        access.removeUser(
                                                                                name, r)))))),
                pathPrefix(
                        "tokens",
                        () ->
                                concat(
                                        pathEnd(() ->
                                                concat(
                                                        get(() -> answer(access::tokens)),
                                                        post(() -> answer(access::issueToken)))),
                                        path(
                                                segment(),
                                                (String name) ->
                                                        delete(() ->
                                                                answer(r ->
                                                                        access.removeToken(
                                                                                name, r)))))));
    }

    private Route nodePaths() {
        return concat(
                path("metrics", () -> get(() -> answer(metrics::show))),
                path("openapi.yaml", () -> get(() -> answer(description::show))));
    }

    private Route healthPaths() {
        return pathPrefix(
                "health",
                () ->
                        concat(
                                path("live", () -> get(() -> answer(health::live))),
                                path("ready", () -> get(() -> answer(this::ready)))));
    }

    private CompletionStage<HttpResponse> ready(HttpRequest request) {
        return entrance.knows(request) ? health.ready(request) : health.isReady(request);
    }

    /** Every request's body is read first, so that none is left on the connection. */
    private Route withBody(Supplier<Route> inner) {
        return extractMaterializer(materializer ->
                extractRequest(request ->
                        onSuccess(
                                caught(() -> Bodies.read(request, materializer)),
                                body -> mapRequest(_ -> request.withEntity(body), inner))));
    }

    private Route answer(Function<HttpRequest, CompletionStage<HttpResponse>> handler) {
        return extractRequest(request ->
                completeWithFuture(
                        caught(() -> handler.apply(request))
                                .exceptionally(thrown -> answer(request, thrown))));
    }

    /**
     * Starts something. What it throws at once fails the stage, too, so that there is one way for
     * failures.
     */
    private static <T> CompletionStage<T> caught(Supplier<CompletionStage<T>> start) {
        return CompletableFuture.completedFuture(start).thenCompose(Supplier::get);
    }

    private static HttpResponse answer(HttpRequest request, Throwable thrown) {
        var path = path(request);
        return Answers.problem(Faults.problem(thrown, request.method().name() + " " + path), path);
    }

    private ExceptionHandler exceptions() {
        return ExceptionHandler.newBuilder()
                .matchAny(thrown -> extractRequest(request -> complete(answer(request, thrown))))
                .build();
    }

    private RejectionHandler rejections() {
        return RejectionHandler.newBuilder()
                .handleNotFound(
                        problem(
                                Code.UNKNOWN_PATH,
                                "Path not found",
                                "Available paths: /api/v1/vms, /api/v1/images, /api/v1/disks, /api/v1/backups, /api/v1/servers, /api/v1/overview, /api/v1/concerns, /api/v1/changes, /api/v1/drills, /api/v1/alerts/test, /api/v1/session, /api/v1/users, /api/v1/tokens, /api/v1/disarm, /api/v1/arm, /api/v1/events, /api/v1/metrics, /api/v1/health/live, /api/v1/health/ready, /api/v1/cluster/version, /api/v1/cluster/encryption and /api/v1/openapi.yaml, which describes them. The web console is at /."))
                .handleAll(
                        MethodRejection.class,
                        all -> methods(all.stream().map(MethodRejection::supported).toList()))
                .handle(
                        UnacceptedResponseContentTypeRejection.class,
                        _ ->
                                problem(
                                        Code.NOT_ACCEPTABLE,
                                        "This endpoint returns only text/event-stream",
                                        "Send 'Accept: text/event-stream' or no Accept header."))
                .handle(
                        Rejection.class,
                        rejection ->
                                problem(
                                        Code.MALFORMED_REQUEST,
                                        "The request was rejected: "
                                                + rejection.getClass().getSimpleName(),
                                        "Correct the request. For the API reference, see GET /api/v1/openapi.yaml."))
                .build();
    }

    private Route methods(List<HttpMethod> allowed) {
        var names = allowed.stream().map(HttpMethod::name).collect(Collectors.joining(", "));
        return extractRequest(request ->
                complete(
                        Answers.problem(
                                new Problem(
                                        Code.METHOD_NOT_ALLOWED,
                                        "This endpoint supports %s, but not %s. Nothing was changed."
                                                .formatted(names, request.method().name()),
                                        "Use " + names + "."),
                                path(request),
                                Allow.create(allowed.toArray(HttpMethod[]::new)))));
    }

    private Route problem(Code code, String detail, String hint) {
        return extractRequest(request ->
                complete(Answers.problem(new Problem(code, detail + ".", hint), path(request))));
    }

    private static String path(HttpRequest request) {
        // Still encoded, as it was sent: a problem's instance is a URI reference.
        return request.getUri().getPathString();
    }
}
