package dev.belay.feature.upgrade;

import dev.belay.decision.status.Concern;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RouteTable;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.server.Route;

/**
 * Refuses changes while the {@link LowestVersionGate} is closed. They would otherwise time out, and
 * might take effect days later.
 *
 * @param access runs first, because the refusal names nodes
 */
public record LowestVersionGuard(HttpApi.Guard access, Supplier<Optional<Concern>> obstacle)
        implements HttpApi.Guard {

    @Override
    public Route authorize(
            HttpRequest request,
            Optional<RouteTable.Operation> operation,
            Function<HttpRequest, Route> handler) {
        boolean isChange =
                !request.method().equals(HttpMethods.GET)
                        && operation
                                .filter(known ->
                                        !known.isPublic()
                                                && !known.id()
                                                        .equals(VersionResource.FINISH_OPERATION))
                                .isPresent();
        return access.authorize(
                request,
                operation,
                authorized -> {
                    var concern = obstacle.get().filter(_ -> isChange);
                    if (concern.isPresent()) {
                        throw new ProblemException(
                                Problem.Code.NOT_READY,
                                concern.get().explanation() + " Nothing was changed.",
                                concern.get().remedy());
                    }
                    return handler.apply(authorized);
                });
    }
}
