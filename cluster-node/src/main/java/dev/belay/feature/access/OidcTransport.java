package dev.belay.feature.access;

import com.nimbusds.oauth2.sdk.http.HTTPResponse;
import com.nimbusds.oauth2.sdk.http.ReadOnlyHTTPRequest;
import dev.belay.feature.access.ProviderCall.UnavailableException;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;

/**
 * Sends requests to a provider. The library's own sender would read an answer of any size, for any
 * time.
 */
record OidcTransport(SSLContext tls) {
    private static final int MAX_ANSWER_BYTES = 256 * 1024;
    private static final int TOO_MANY_REQUESTS = 429;

    HTTPResponse send(ReadOnlyHTTPRequest request) throws IOException, UnavailableException {
        var body =
                Optional.ofNullable(request.getBody())
                        .map(HttpRequest.BodyPublishers::ofString)
                        .orElseGet(HttpRequest.BodyPublishers::noBody);
        var builder =
                HttpRequest.newBuilder(request.getURI()).method(request.getMethod().name(), body);
        request.getHeaderMap()
                .forEach((name, values) -> values.forEach(value -> builder.header(name, value)));
        var client =
                HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .sslContext(tls)
                        .build();
        try {
            var answer =
                    client.sendAsync(
                                    builder.build(),
                                    HttpResponse.BodyHandlers.limiting(
                                            HttpResponse.BodyHandlers.ofString(), MAX_ANSWER_BYTES))
                            .get(ProviderCall.STEP_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
            int status = answer.statusCode();
            // A failing or overloaded server has not refused anything, so a retry may succeed.
            if (status >= HTTPResponse.SC_SERVER_ERROR || status == TOO_MANY_REQUESTS) {
                throw new UnavailableException(
                        "ask the server",
                        "HTTP status %d for %s".formatted(status, request.getURI()));
            }
            var response = new HTTPResponse(status);
            answer.headers()
                    .map()
                    .forEach((name, values) ->
                            response.setHeader(name, values.toArray(String[]::new)));
            response.setBody(answer.body());
            return response;
        } catch (ExecutionException e) {
            throw new IOException(e);
        } catch (TimeoutException _) {
            throw new IOException(
                    "the request to %s timed out".formatted(request.getURI().getPath()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException(e);
        } finally {
            client.shutdownNow();
        }
    }
}
