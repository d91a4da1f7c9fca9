package dev.belay.feature.upgrade;

import dev.belay.decision.status.Concern;
import dev.belay.http.HttpApi;
import dev.belay.http.Problem;
import dev.belay.http.ProblemException;
import dev.belay.http.RouteTable;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.server.Route;

/**
 * Refuses requests while the {@link LowestVersionGate} is closed. A change would time out, and
 * might take effect days later. A read would show the other nodes and the VMs as down.
 *
 * @param access runs first, because the refusal names nodes
 */
public record LowestVersionGuard(HttpApi.Guard access, Supplier<Optional<Concern>> obstacle)
        implements HttpApi.Guard {
    private static final Set<String> ALLOWED_OPERATIONS =
            Set.of("showVersions", "finishUpdate", "showSession", "openSession", "closeSession");

    @Override
    public Route authorize(
            HttpRequest request,
            Optional<RouteTable.Operation> operation,
            Function<HttpRequest, Route> handler) {
        boolean needsCluster =
                operation
                        .filter(known ->
                                !known.isPublic() && !ALLOWED_OPERATIONS.contains(known.id()))
                        .isPresent();
        return access.authorize(
                request,
                operation,
                authorized -> {
                    var concern = obstacle.get().filter(_ -> needsCluster);
                    if (concern.isPresent()) {
                        var suffix =
                                request.method().equals(HttpMethods.GET)
                                        ? ""
                                        : " Nothing was changed.";
                        throw new ProblemException(
                                Problem.Code.NOT_READY,
                                concern.get().explanation() + suffix,
                                concern.get().remedy());
                    }
                    return handler.apply(authorized);
                });
    }
}
