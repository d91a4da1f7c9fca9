package dev.belay.http;

import static org.apache.pekko.http.javadsl.server.PathMatchers.segment;

import dev.belay.http.Problem.Code;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.pekko.http.javadsl.model.HttpMethod;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;
import org.apache.pekko.http.javadsl.model.headers.Allow;
import org.apache.pekko.http.javadsl.model.headers.Connection;
import org.apache.pekko.http.javadsl.server.AllDirectives;
import org.apache.pekko.http.javadsl.server.ExceptionHandler;
import org.apache.pekko.http.javadsl.server.MethodRejection;
import org.apache.pekko.http.javadsl.server.Rejection;
import org.apache.pekko.http.javadsl.server.RejectionHandler;
import org.apache.pekko.http.javadsl.server.Route;
import org.apache.pekko.http.javadsl.server.UnacceptedResponseContentTypeRejection;

/** Reads each request's body, has a guard check it, dispatches it, and answers what is wrong. */
public final class HttpApi extends AllDirectives {
    /** Decides whether a request reaches its handler. */
    public interface Guard {
        /**
         * @param operation empty if the API has none for the request's path and method
         */
        Route guard(
                HttpRequest request,
                Optional<RouteTable.Operation> operation,
                Function<HttpRequest, Route> handler);
    }

    /** The only operation whose body is not read first. */
    public static final String UPLOAD = "uploadImage";

    private HttpApi() {}

    public static Route create(List<Resource> resources, Guard guard) {
        var api = new HttpApi();
        var routes =
                new RouteTable(
                        Stream.concat(resources.stream(), Stream.of(new OpenApiResource()))
                                .toList());
        var console = new ConsoleFiles();
        return api.withBody(() -> api.concat(api.paths(routes, guard), console.route()))
                .seal(api.rejections(), api.exceptions());
    }

    private Route paths(RouteTable routes, Guard guard) {
        return pathPrefix(
                segment("api").slash("v1"),
                () ->
                        extractRequest(request -> {
                            var operation = RouteTable.find(request);
                            return guard.guard(
                                    request,
                                    operation,
                                    admitted -> routes.dispatch(operation, admitted));
                        }));
    }

    /** Every request's body is read first, so that none is left on the connection. */
    private Route withBody(Supplier<Route> inner) {
        return extractMaterializer(materializer ->
                extractRequest(received -> {
                    var request = received.addAttribute(Tasks.MATERIALIZER, materializer);
                    // An upload is streamed, and a refused one must not be read to its end.
                    return RouteTable.find(request)
                                    .filter(operation -> operation.id().equals(UPLOAD))
                                    .isPresent()
                            ? respondWithHeader(
                                    Connection.create("close"),
                                    () -> mapRequest(_ -> request, inner))
                            : onSuccess(
                                    caught(() -> Bodies.read(request, materializer)),
                                    body -> mapRequest(_ -> request.withEntity(body), inner));
                }));
    }

    /**
     * Starts something. What it throws at once fails the stage, too, so that there is one way for
     * failures.
     */
    private static <T> CompletionStage<T> caught(Supplier<CompletionStage<T>> start) {
        return CompletableFuture.completedFuture(start).thenCompose(Supplier::get);
    }

    static HttpResponse answer(HttpRequest request, Throwable thrown) {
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
                                "Available paths: %s. The OpenAPI document describes them all. The web console is at /."
                                        .formatted(String.join(", ", RouteTable.fixedPaths()))))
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
