package dev.belay.feature.access;

import dev.belay.http.Admitted;
import dev.belay.http.Answers;
import dev.belay.http.ApiContext;
import dev.belay.http.Caller;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.RequestRate;
import dev.belay.http.RouteTable;
import dev.belay.http.RouteTable.Operation;
import dev.belay.input.Fields;
import java.nio.file.Path;
import java.time.Clock;
import java.util.Optional;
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

/** Stands before all routes: a request gets to one only if whoever sent it may call it. */
public final class AccessControl extends AllDirectives implements HttpApi.Guard {
    private static final Logger LOG = LoggerFactory.getLogger(AccessControl.class);

    private final Authenticator callers;
    private final CrossSiteCheck foreign;
    private final RequestRate rate;

    public AccessControl(ApiContext api, AccountStore accounts) {
        var endpoint = api.endpoint();
        callers = new Authenticator(endpoint.gate(), accounts, Clock.systemUTC());
        foreign = new CrossSiteCheck(endpoint, api.reader().nodes(), Path.of("/"));
        rate = new RequestRate(api.limits().rate(), System::nanoTime);
    }

    @Override
    public Route guard(
            HttpRequest request,
            Optional<Operation> operation,
            Function<HttpRequest, Route> handler) {
        if (operation.filter(Operation::isForAnybody).isPresent()) {
            // Only the health is answered by any name.
            return request.method().equals(HttpMethods.GET)
                    ? handler.apply(Admitted.as(request, () -> knows(request)))
                    : foreign(request)
                            .map(problem -> problem(request, problem))
                            .orElseGet(() -> handler.apply(request));
        }
        return callers.of(request)
                .map(caller -> known(request, caller, operation, handler))
                .orElseGet(() ->
                        problem(
                                request,
                                callers.refusal(request),
                                RawHeader.create("WWW-Authenticate", "Bearer")));
    }

    private Route known(
            HttpRequest request,
            Caller caller,
            Optional<Operation> operation,
            Function<HttpRequest, Route> handler) {
        return foreign(request)
                .or(() -> operation.flatMap(asked -> refusal(request, caller, asked)))
                .map(problem -> problem(request, problem))
                .orElseGet(() ->
                        operation.isPresent() || caller.isRoot()
                                ? paced(request, () -> handler.apply(signed(caller, request)))
                                : handler.apply(request));
    }

    private HttpRequest signed(Caller caller, HttpRequest request) {
        if (!request.method().equals(HttpMethods.GET)) {
            LOG.info(
                    "{} from {}{}: {} {}",
                    caller.name(),
                    caller.from().isEmpty() ? "localhost" : caller.from(),
                    caller.with().isEmpty() ? "" : " via " + Fields.shown(caller.with()),
                    request.method().value(),
                    Fields.shown(request.getUri().getPathString()));
        }
        // A login may end while somebody still listens.
        return Admitted.as(
                caller.signed(request),
                () ->
                        callers.of(request)
                                .filter(now -> now.name().equals(caller.name()))
                                .isPresent());
    }

    /** Whether this node answers whoever sent the request more than a stranger. */
    private boolean knows(HttpRequest request) {
        return callers.of(request).isPresent() && foreign(request).isEmpty();
    }

    /** Tells why somebody may not do that; empty: they may. */
    private static Optional<Problem> refusal(
            HttpRequest request, Caller caller, Operation operation) {
        if (caller.isRoot()) {
            return Optional.empty();
        }
        var needed = operation.role().orElseThrow();
        var may = caller.may();
        if (!may.role().includes(needed)) {
            if (caller.isLooking()) {
                return Optional.of(Authenticator.notYet());
            }
            return Optional.of(
                    Caller.forbidden(
                            "This operation requires the role %s, but %s has the role %s"
                                    .formatted(needed.word(), caller.name(), may.inWords())));
        }
        if (operation.isOfOneVm()) {
            return Optional.of(RouteTable.name(request))
                    .filter(vm -> !may.isFor(vm))
                    .map(caller::isNotFor);
        }
        return operation.isOfWholeCluster() && !may.isForAllVms()
                ? Optional.of(
                        Caller.forbidden(
                                "This operation affects all VMs, but %s has the role %s"
                                        .formatted(caller.name(), may.inWords())))
                : Optional.empty();
    }

    /**
     * Limits how many questions are answered. Orders always pass: nobody's loop keeps an operator
     * from giving one.
     */
    private Route paced(HttpRequest request, Supplier<Route> routes) {
        return !request.method().equals(HttpMethods.GET) || rate.admitsOneMore()
                ? routes.get()
                : problem(request, rate.refusal(), RawHeader.create("Retry-After", "1"));
    }

    private Route problem(HttpRequest request, Problem problem, HttpHeader... headers) {
        return complete(Answers.problem(problem, request.getUri().getPathString(), headers));
    }

    /** Tells why a page of another site may have sent the request; empty: none did. */
    private Optional<Problem> foreign(HttpRequest request) {
        return callers.isNoPage(request) ? Optional.empty() : foreign.refusal(request);
    }
}
