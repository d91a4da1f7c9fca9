package dev.belay.feature.access;

import dev.belay.cluster.Singletons;
import dev.belay.decision.access.Role;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.Reauthentication;
import dev.belay.http.RequestRateLimiter;
import dev.belay.http.Responses;
import dev.belay.http.RouteTable;
import dev.belay.http.RouteTable.Operation;
import dev.belay.input.FieldReader;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpHeader;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.headers.RawHeader;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.Route;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Guards all routes of the HTTP API. Except for public operations, a request reaches its handler
 * only if it passes authentication, the cross-site check, authorization and, for GET, the rate
 * limit.
 */
public final class AccessControl extends AllDirectives implements HttpApi.Guard {
    private static final Logger LOG = LoggerFactory.getLogger(AccessControl.class);

    /** What a user can do before setting up a second factor that is required. */
    private static final Set<String> SETUP_OPERATIONS =
            Set.of("showSession", "closeSession", "createTotpKey", "enableTotp");

    private final ApiContext api;
    private final Authenticator authenticator;
    private final CrossSiteCheck crossSiteCheck;
    private final RequestRateLimiter rateLimiter;

    public AccessControl(ApiContext api, AccountStore accounts) {
        this.api = api;
        var endpoint = api.endpoint();
        authenticator = new Authenticator(endpoint.tokenAuth(), accounts, Clock.systemUTC());
        crossSiteCheck = new CrossSiteCheck(endpoint, api.reader().nodes(), Path.of("/"));
        rateLimiter = new RequestRateLimiter(api.limits().rate(), System::nanoTime);
    }

    @Override
    public Route authorize(
            HttpRequest request,
            Optional<Operation> operation,
            Function<HttpRequest, Route> handler) {
        if (operation.filter(Operation::isPublic).isPresent()) {
            // Public GET requests, such as health probes, skip the cross-site check so that they
            // work under any host name. The attached callback lets the handler find out whether the
            // caller is authenticated.
            return request.method().equals(HttpMethods.GET)
                    ? handler.apply(
                            Reauthentication.attachCheck(
                                    request, () -> isAuthenticatedAndSameSite(request)))
                    : crossSiteRefusal(request)
                            .map(problem -> completeWithProblem(request, problem))
                            .orElseGet(() -> handler.apply(request));
        }
        return authenticator
                .authenticate(request)
                .map(caller -> authorizeCaller(request, caller, operation, handler))
                .orElseGet(() ->
                        completeWithProblem(
                                request,
                                authenticator.unauthenticatedError(request),
                                RawHeader.create("WWW-Authenticate", "Bearer")));
    }

    private Route authorizeCaller(
            HttpRequest request,
            Caller caller,
            Optional<Operation> operation,
            Function<HttpRequest, Route> handler) {
        return crossSiteRefusal(request)
                .or(() ->
                        operation.flatMap(requestedOperation ->
                                permissionRefusal(request, caller, requestedOperation)))
                .or(() ->
                        operation
                                .map(Operation::id)
                                .filter(id -> !SETUP_OPERATIONS.contains(id))
                                .flatMap(_ -> totpRefusal(caller)))
                .map(problem -> completeWithProblem(request, problem))
                .orElseGet(() ->
                        operation.isPresent() || caller.isUnrestricted()
                                ? withRateLimit(
                                        request, () -> handler.apply(attachCaller(caller, request)))
                                : handler.apply(request));
    }

    private HttpRequest attachCaller(Caller caller, HttpRequest request) {
        if (!request.method().equals(HttpMethods.GET)) {
            LOG.info(
                    "{} from {}{}: {} {}",
                    caller.name(),
                    caller.address().isEmpty() ? "localhost" : caller.address(),
                    caller.authMethod().isEmpty()
                            ? ""
                            : " via " + FieldReader.toDisplayText(caller.authMethod()),
                    request.method().value(),
                    FieldReader.toDisplayText(request.getUri().getPathString()));
        }
        // A session may end, or lose its role, while a response is streaming. The attached callback
        // lets the handler detect that.
        return Reauthentication.attachCheck(
                caller.attachTo(request),
                () ->
                        authenticator
                                .authenticate(request)
                                .filter(current ->
                                        current.name().equals(caller.name())
                                                && current.permissions()
                                                        .equals(caller.permissions())
                                                && totpRefusal(current).isEmpty())
                                .isPresent());
    }

    private boolean isAuthenticatedAndSameSite(HttpRequest request) {
        return authenticator
                        .authenticate(request)
                        .filter(caller ->
                                caller.permissions().role().includes(Role.VIEWER)
                                        && totpRefusal(caller).isEmpty())
                        .isPresent()
                && crossSiteRefusal(request).isEmpty();
    }

    private static Optional<Problem> permissionRefusal(
            HttpRequest request, Caller caller, Operation operation) {
        if (caller.isUnrestricted()) {
            return Optional.empty();
        }
        var requiredRole = operation.role().orElseThrow();
        var permissions = caller.permissions();
        if (!permissions.role().includes(requiredRole)) {
            if (caller.isAnonymousViewer()) {
                return Optional.of(Authenticator.accountsNotLoadedError());
            }
            return Optional.of(
                    Caller.forbidden(
                            "This operation requires the role %s, but %s has the role %s"
                                    .formatted(
                                            requiredRole.label(),
                                            caller.name(),
                                            permissions.describe())));
        }
        if (operation.isVmScoped()) {
            return Optional.of(RouteTable.nameParameter(request))
                    .filter(vm -> !permissions.appliesTo(vm))
                    .map(caller::accessDeniedProblem);
        }
        return operation.isClusterWideChange() && !permissions.isForAllVms()
                ? Optional.of(
                        Caller.forbidden(
                                "This operation affects all VMs, but %s has the role %s"
                                        .formatted(caller.name(), permissions.describe())))
                : Optional.empty();
    }

    /**
     * Limits the rate of GET requests. Other HTTP methods are exempt, so that an operator's
     * commands still work after a polling client has used up the limit.
     */
    private Route withRateLimit(HttpRequest request, Supplier<Route> route) {
        return !request.method().equals(HttpMethods.GET) || rateLimiter.tryAcquire()
                ? route.get()
                : completeWithProblem(
                        request,
                        rateLimiter.tooManyRequestsProblem(),
                        RawHeader.create("Retry-After", "1"));
    }

    private Route completeWithProblem(HttpRequest request, Problem problem, HttpHeader... headers) {
        return complete(Responses.problem(problem, request.getUri().getPathString(), headers));
    }

    /** Returns an error if another site's page may have sent the request, or else empty. */
    private Optional<Problem> crossSiteRefusal(HttpRequest request) {
        return authenticator.hasValidAuthorizationHeader(request)
                ? Optional.empty()
                : crossSiteCheck.findProblem(request);
    }

    private Optional<Problem> totpRefusal(Caller caller) {
        var factors = api.state(Singletons.SECOND_FACTORS);
        return factors.required() && caller.isLocalUser() && factors.find(caller.name()).isEmpty()
                ? Optional.of(
                        new Problem(
                                Problem.Code.TOTP_REQUIRED,
                                "This cluster requires two-factor login. Nothing was changed.",
                                "Set it up: belay user totp"))
                : Optional.empty();
    }
}
