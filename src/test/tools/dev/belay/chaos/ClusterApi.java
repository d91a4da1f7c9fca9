package dev.belay.chaos;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.AuthOptions;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/**
 * An API client for test tools. It takes the same connection options as the CLI. Paths are relative
 * to {@code /api/v1}, and a failed request throws {@link RequestException}.
 */
public final class ClusterApi implements AutoCloseable {
    private final ApiClient client;

    private ClusterApi(ApiClient client) {
        this.client = client;
    }

    /** The command-line options that select a cluster. */
    public static final class Options {
        @Option(
                names = "--api",
                paramLabel = "<url>",
                split = ",",
                description =
                        "API URLs of the cluster's nodes (comma-separated). If one fails, the next is used")
        private List<URI> nodeUris = List.of();

        @Mixin
        private final AuthOptions auth =
                new AuthOptions(name -> Optional.ofNullable(System.getenv(name)));

        public List<URI> nodeUris() {
            return nodeUris;
        }

        /**
         * Connects to the cluster.
         *
         * @throws RequestException if a token or certificate file cannot be read
         */
        public ClusterApi connect() {
            boolean usesHttps =
                    nodeUris.stream().anyMatch(node -> "https".equals(node.getScheme()));
            return translateErrors(() -> {
                var token = auth.token();
                return of(
                        nodeUris,
                        token,
                        usesHttps ? Optional.of(auth.sslContext()) : Optional.empty());
            });
        }
    }

    static ClusterApi of(
            List<URI> nodeUris, Optional<String> token, Optional<SSLContext> sslContext) {
        return new ClusterApi(new ApiClient(nodeUris, token, sslContext));
    }

    /** Thrown when a request is rejected or no node responds. The message includes a remedy. */
    public static final class RequestException extends RuntimeException {
        private RequestException(CliException cause) {
            super((cause.getMessage() + " " + cause.hint()).strip(), cause);
        }
    }

    private interface Request<T> {
        T send() throws InterruptedException;
    }

    /** Returns the resource, or empty if it does not exist. */
    public Optional<JsonNode> get(String path) {
        return translateErrors(() -> client.getIfExists(path).map(ApiClient.Response::body));
    }

    public JsonNode post(String path) {
        return translateErrors(() -> client.sendWithoutBody("POST", path).body());
    }

    public JsonNode post(String path, JsonNode body) {
        return translateErrors(() -> client.post(path, body).body());
    }

    private static <T> T translateErrors(Request<T> request) {
        try {
            return request.send();
        } catch (CliException e) {
            throw new RequestException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new RequestException(new CliException("Interrupted.", ""));
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
