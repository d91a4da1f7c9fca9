package dev.belay.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Objects;
import org.apache.pekko.http.javadsl.model.HttpRequest;
import org.apache.pekko.http.javadsl.model.HttpResponse;

/**
 * Serves {@code /openapi.yaml}, the machine-readable description of this API. A test checks the
 * document against the code.
 */
final class OpenApiResource implements Resource {
    private final String document = loadDocument();

    @Override
    public void register(RouteTable routes) {
        routes.on("openApi", this::show);
    }

    /** Returns the document. The query is parsed only to reject unexpected parameters. */
    private HttpResponse show(HttpRequest request) {
        QueryParameters.parseAndValidate(request);
        return Responses.yaml(document);
    }

    private static String loadDocument() {
        try (var in = OpenApiResource.class.getResourceAsStream("openapi.yaml")) {
            return new String(Objects.requireNonNull(in).readAllBytes(), UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
