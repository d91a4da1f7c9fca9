package dev.belay.feature.access;

import dev.belay.http.HandlerGroup;
import dev.belay.http.HttpApi;
import dev.belay.http.ProblemException;
import dev.belay.http.RouteTable;
import dev.belay.os.Await;
import java.time.Duration;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.server.Directives;
import org.apache.pekko.http.javadsl.server.Route;

/**
 * Holds back logins and changes while this node is catching up, because their checks would use old
 * state (safety rule 51).
 */
public record CatchUpGuard(HttpApi.Guard next, BooleanSupplier isCatchingUp)
        implements HttpApi.Guard {
    /** Covers a normal start, and the time until a node knows that it has no quorum. */
    private static final Duration MAX_WAIT = Duration.ofSeconds(7);

    @Override
    public Route authorize(
            HttpRequest request,
            Optional<RouteTable.Operation> operation,
            Function<HttpRequest, Route> handler) {
        if (request.method().equals(HttpMethods.GET) || !isCatchingUp.getAsBoolean()) {
            return next.authorize(request, operation, handler);
        }
        return Directives.onSuccess(
                HandlerGroup.supplyAsync(
                        () -> Await.until(MAX_WAIT, 50, () -> !isCatchingUp.getAsBoolean())),
                hasCaughtUp -> {
                    if (!hasCaughtUp) {
                        throw new ProblemException(Authenticator.accountsNotLoadedError());
                    }
                    return next.authorize(request, operation, handler);
                });
    }
}
