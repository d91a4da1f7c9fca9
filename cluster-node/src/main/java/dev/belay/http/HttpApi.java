package dev.belay.http;

import static java.util.stream.Collectors.joining;
import static org.apache.pekko.http.javadsl.server.PathMatchers.segment;

import dev.belay.http.Problem.Code;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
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

/**
 * Builds the top-level HTTP route. The route reads each request's body, applies access control,
 * dispatches to a handler, and converts failures into error responses.
 */
public final class HttpApi extends AllDirectives {
    /** Decides whether a request reaches its handler. */
    public interface Guard {
        /**
         * Returns a route that either calls the handler or rejects the request.
         *
         * @param operation empty if no API operation matches the request's path and method
         */
        Route authorize(
                HttpRequest request,
                Optional<RouteTable.Operation> operation,
                Function<HttpRequest, Route> handler);
    }

    /** The only operation whose body is streamed instead of being read before dispatch. */
    public static final String UPLOAD_OPERATION_ID = "uploadImage";

    private HttpApi() {}

    public static Route create(List<Resource> resources, Guard guard) {
        var api = new HttpApi();
        var routes =
                new RouteTable(
                        Stream.concat(resources.stream(), Stream.of(new OpenApiResource()))
                                .toList());
        var console = WebConsoleFiles.INSTANCE;
        return api.readBodyThen(() -> api.concat(api.apiRoutes(routes, guard), console.route()))
                .seal(api.rejectionHandler(), api.exceptionHandler());
    }

    private Route apiRoutes(RouteTable routes, Guard guard) {
        return pathPrefix(
                segment("api").slash("v1"),
                () ->
                        extractRequest(request -> {
                            var operation = RouteTable.findOperation(request);
                            return guard.authorize(
                                    request,
                                    operation,
                                    authorizedRequest ->
                                            routes.dispatch(operation, authorizedRequest));
                        }));
    }

    /** Reads the body before routing, so that no unconsumed data remains on the connection. */
    private Route readBodyThen(Supplier<Route> inner) {
        return extractMaterializer(materializer ->
                extractRequest(originalRequest -> {
                    var request =
                            originalRequest.addAttribute(TaskRegistry.MATERIALIZER, materializer);
                    var operationId =
                            RouteTable.findOperation(request)
                                    .map(operation -> operation.id())
                                    .orElse("");
                    int maxBytes =
                            operationId.equals("planVms")
                                    ? BodyReader.MAX_PLAN_BYTES
                                    : BodyReader.MAX_BODY_BYTES;
                    // An upload is streamed. Closing the connection avoids having to drain a
                    // rejected upload.
                    return operationId.equals(UPLOAD_OPERATION_ID)
                            ? respondWithHeader(
                                    Connection.create("close"),
                                    () -> mapRequest(_ -> request, inner))
                            : onSuccess(
                                    callCatching(
                                            () -> BodyReader.read(request, materializer, maxBytes)),
                                    body -> mapRequest(_ -> request.withEntity(body), inner));
                }));
    }

    /** Runs an asynchronous action, and converts a synchronous exception into a failed stage. */
    private static <T> CompletionStage<T> callCatching(Supplier<CompletionStage<T>> action) {
        return CompletableFuture.completedFuture(action).thenCompose(Supplier::get);
    }

    static HttpResponse errorResponse(HttpRequest request, Throwable failure) {
        var path = encodedPath(request);
        return Responses.problem(
                ExceptionMapper.toProblem(failure, request.method().name() + " " + path), path);
    }

    private ExceptionHandler exceptionHandler() {
        return ExceptionHandler.newBuilder()
                .matchAny(failure ->
                        extractRequest(request -> complete(errorResponse(request, failure))))
                .build();
    }

    private RejectionHandler rejectionHandler() {
        return RejectionHandler.newBuilder()
                .handleNotFound(
                        completeWithProblem(
                                Code.UNKNOWN_PATH,
                                "Path not found",
                                "Available paths: %s. The OpenAPI document describes them all. The web console is at /."
                                        .formatted(
                                                String.join(
                                                        ", ",
                                                        RouteTable.pathsWithoutParameters()))))
                .handleAll(
                        MethodRejection.class,
                        rejections ->
                                methodNotAllowed(
                                        rejections.stream()
                                                .map(MethodRejection::supported)
                                                .toList()))
                .handle(
                        UnacceptedResponseContentTypeRejection.class,
                        _ ->
                                completeWithProblem(
                                        Code.NOT_ACCEPTABLE,
                                        "This endpoint returns only text/event-stream",
                                        "Send 'Accept: text/event-stream' or no Accept header."))
                .handle(
                        Rejection.class,
                        rejection ->
                                completeWithProblem(
                                        Code.MALFORMED_REQUEST,
                                        "The request was rejected: "
                                                + rejection.getClass().getSimpleName(),
                                        "Correct the request. For the API reference, see GET /api/v1/openapi.yaml."))
                .build();
    }

    private Route methodNotAllowed(List<HttpMethod> allowed) {
        var names = allowed.stream().map(HttpMethod::name).collect(joining(", "));
        return extractRequest(request ->
                complete(
                        Responses.problem(
                                new Problem(
                                        Code.METHOD_NOT_ALLOWED,
                                        "This endpoint supports %s, but not %s. Nothing was changed."
                                                .formatted(names, request.method().name()),
                                        "Use " + names + "."),
                                encodedPath(request),
                                Allow.create(allowed.toArray(HttpMethod[]::new)))));
    }

    private Route completeWithProblem(Code code, String detail, String hint) {
        return extractRequest(request ->
                complete(
                        Responses.problem(
                                new Problem(code, detail + ".", hint), encodedPath(request))));
    }

    private static String encodedPath(HttpRequest request) {
        // The path stays percent-encoded, because the "instance" field of an error response must be
        // a URI reference.
        return request.getUri().getPathString();
    }
}
