package dev.belay.http;

import dev.belay.decision.access.Role;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpMethod;
import org.apache.pekko.http.javadsl.model.HttpMethods;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.Rejections;
import org.apache.pekko.http.javadsl.server.Route;
import tools.jackson.databind.JsonNode;
import tools.jackson.dataformat.yaml.YAMLMapper;

/**
 * All routes of the API. {@code openapi.yaml} defines each route's method, path and required role
 * ({@code x-role}), and a {@link Resource} supplies the handler. A node starts only if operations
 * and handlers match one to one, so no route is undocumented or unprotected.
 */
public final class RouteTable extends AllDirectives {
    private static final String BASE_PATH = "/api/v1";
    private static final String PUBLIC_ROLE = "anybody";

    /**
     * A change to these resources is not cluster-wide: it affects only the caller, or only VMs that
     * the caller may access.
     */
    private static final Set<String> CALLER_SCOPED_RESOURCES = Set.of("vms", "session", "tasks");

    private static final List<Operation> OPERATIONS = loadOperations();

    private final Map<String, Function<HttpRequest, Route>> handlers = new HashMap<>();
    private final HandlerGroup readGroup = new HandlerGroup();
    private final HandlerGroup writeGroup = new HandlerGroup();
    private final HandlerGroup publicGroup = new HandlerGroup();

    /**
     * One operation of the OpenAPI document.
     *
     * @param path the path segments; a segment in braces matches any value
     * @param role the minimum role required; empty if no authentication is required
     * @param isVmScoped whether the path contains the name of the target VM
     */
    public record Operation(
            String id,
            HttpMethod method,
            List<String> path,
            Optional<Role> role,
            boolean isVmScoped) {
        private boolean matchesPath(List<String> requestPath) {
            if (path.size() != requestPath.size()) {
                return false;
            }
            for (int i = 0; i < path.size(); i++) {
                if (!path.get(i).startsWith("{") && !path.get(i).equals(requestPath.get(i))) {
                    return false;
                }
            }
            return true;
        }

        public boolean isClusterWideChange() {
            return !method.equals(HttpMethods.GET)
                    && !CALLER_SCOPED_RESOURCES.contains(path.get(2));
        }

        public boolean isPublic() {
            return role.isEmpty();
        }
    }

    RouteTable(List<Resource> resources) {
        resources.forEach(resource -> resource.register(this));
        var missing =
                OPERATIONS.stream()
                        .map(Operation::id)
                        .filter(id -> !handlers.containsKey(id))
                        .toList();
        if (!missing.isEmpty()) {
            throw new IllegalStateException(
                    "These operations of openapi.yaml have no handler: " + missing);
        }
    }

    /**
     * Adds a handler that may block. Public, read and write operations run in separate {@link
     * HandlerGroup}s, each with its own concurrency limit.
     */
    public void on(String operationId, Function<HttpRequest, HttpResponse> handler) {
        var operation = operation(operationId);
        var group =
                operation.isPublic()
                        ? publicGroup
                        : operation.method().equals(HttpMethods.GET) ? readGroup : writeGroup;
        onAsync(operationId, request -> group.submit(() -> handler.apply(request)));
    }

    /** Like {@link #onWithPathParameter}, but the handler is exempt from the concurrency limit. */
    public void onWithoutConcurrencyLimit(
            String operationId, BiFunction<String, HttpRequest, HttpResponse> handler) {
        onAsync(
                operationId,
                request ->
                        HandlerGroup.supplyAsync(
                                () -> handler.apply(nameParameter(request), request)));
    }

    private void onAsync(
            String operationId, Function<HttpRequest, CompletionStage<HttpResponse>> handler) {
        onRoute(
                operationId,
                request ->
                        completeWithFuture(
                                handler.apply(request)
                                        .exceptionally(failure ->
                                                HttpApi.errorResponse(request, failure))));
    }

    /**
     * Adds a handler that runs immediately, even if all handler groups are busy. The handler must
     * not block.
     */
    public void onNonBlocking(String operationId, Function<HttpRequest, HttpResponse> handler) {
        onRoute(operationId, request -> complete(handler.apply(request)));
    }

    /** Adds a handler whose first argument is the {@code {name}} path parameter. */
    public void onWithPathParameter(
            String operationId, BiFunction<String, HttpRequest, HttpResponse> handler) {
        on(operationId, request -> handler.apply(nameParameter(request), request));
    }

    /**
     * Adds a handler that returns a route, for example to negotiate the content type. The handler
     * must not block.
     */
    public void onRoute(String operationId, Function<HttpRequest, Route> handler) {
        if (handlers.put(operation(operationId).id(), handler) != null) {
            throw new IllegalStateException("Operation " + operationId + " has two handlers");
        }
    }

    /**
     * Calls the request's handler. Rejects the request if no operation matches its path and method.
     */
    Route dispatch(Optional<Operation> operation, HttpRequest request) {
        var path = request.getUri().getPathString();
        if (path.endsWith("/") || path.contains("//")) {
            return reject();
        }
        return operation
                .map(matched -> handlers.get(matched.id()))
                .map(handler -> handler.apply(request))
                .orElseGet(() ->
                        operationsAtPath(request)
                                .map(alternative -> reject(Rejections.method(alternative.method())))
                                .reduce(
                                        reject(),
                                        (combined, alternative) -> concat(combined, alternative)));
    }

    static Optional<Operation> findOperation(HttpRequest request) {
        return operationsAtPath(request)
                .filter(operation -> operation.method().equals(request.method()))
                .findFirst();
    }

    static List<String> pathsWithoutParameters() {
        return OPERATIONS.stream()
                .map(operation -> "/" + String.join("/", operation.path()))
                .filter(path -> !path.contains("{"))
                .distinct()
                .toList();
    }

    private static Stream<Operation> operationsAtPath(HttpRequest request) {
        var path = pathSegments(request);
        return OPERATIONS.stream().filter(operation -> operation.matchesPath(path));
    }

    private static List<Operation> loadOperations() {
        try (var document = RouteTable.class.getResourceAsStream("openapi.yaml")) {
            return new YAMLMapper()
                    .readTree(Objects.requireNonNull(document))
                    .path("paths")
                    .propertyStream()
                    .flatMap(path ->
                            path.getValue()
                                    .propertyStream()
                                    .filter(method -> method.getValue().has("x-role"))
                                    .map(method ->
                                            parseOperation(
                                                    path.getKey(),
                                                    method.getKey(),
                                                    method.getValue())))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static Operation operation(String id) {
        return OPERATIONS.stream()
                .filter(operation -> operation.id().equals(id))
                .findFirst()
                .orElseThrow(() ->
                        new IllegalStateException(
                                "openapi.yaml has no operation " + id + " with an x-role"));
    }

    private static Operation parseOperation(String path, String method, JsonNode definition) {
        var role = definition.path("x-role").asString("");
        return new Operation(
                definition.path("operationId").asString(""),
                HttpMethods.lookup(method.toUpperCase(Locale.ROOT)).orElseThrow(),
                nonEmptySegments(List.of((BASE_PATH + path).split("/"))),
                role.equals(PUBLIC_ROLE)
                        ? Optional.empty()
                        : Optional.of(Role.valueOf(role.toUpperCase(Locale.ROOT))),
                path.startsWith("/vms/{name}"));
    }

    /**
     * Returns the decoded backup from a path such as {@code /api/v1/vms/{name}/backups/{backup}}.
     */
    public static String backupParameter(HttpRequest request) {
        return pathSegments(request).get(5);
    }

    public static String lastSegment(HttpRequest request) {
        return pathSegments(request).getLast();
    }

    private static List<String> nonEmptySegments(Iterable<String> path) {
        var segments = new ArrayList<String>();
        path.forEach(segment -> {
            if (!segment.isEmpty()) {
                segments.add(segment);
            }
        });
        return List.copyOf(segments);
    }

    /** Returns the decoded name from a path such as {@code /api/v1/vms/{name}}. */
    public static String nameParameter(HttpRequest request) {
        return pathSegments(request).get(3);
    }

    private static List<String> pathSegments(HttpRequest request) {
        return nonEmptySegments(request.getUri().pathSegments());
    }
}
