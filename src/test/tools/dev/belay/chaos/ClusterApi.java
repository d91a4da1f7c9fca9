package dev.belay.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.cli.common.Access;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/**
 * A cluster's API for programs beside the command line. They take the same options as a command.
 */
public final class ClusterApi implements AutoCloseable {
    private final ApiClient client;

    private ClusterApi(ApiClient client) {
        this.client = client;
    }

    /** The options by which a program is told of a cluster. */
    public static final class Options {
        @Option(
                names = "--api",
                paramLabel = "<url>",
                split = ",",
                description =
                        "API URLs of the cluster's nodes (comma-separated). If one fails, the next is used")
        private List<URI> nodes = List.of();

        @Mixin
        private final Access access = new Access(name -> Optional.ofNullable(System.getenv(name)));

        public List<URI> nodes() {
            return nodes;
        }

        /**
         * Connects to the cluster.
         *
         * @throws Failure if a file that was named cannot be read
         */
        public ClusterApi open() {
            boolean secure = nodes.stream().anyMatch(node -> "https".equals(node.getScheme()));
            return told(() -> {
                var token = access.token();
                return of(nodes, token, secure ? Optional.of(access.trust()) : Optional.empty());
            });
        }
    }

    static ClusterApi of(List<URI> nodes, Optional<String> token, Optional<SSLContext> trust) {
        return new ClusterApi(new ApiClient(nodes, token, trust));
    }

    /** A request was refused, or nobody answers; the message says what to do about it. */
    public static final class Failure extends RuntimeException {
        private Failure(CliException cause) {
            super((cause.getMessage() + " " + cause.hint()).strip(), cause);
        }
    }

    private interface Request<T> {
        T send() throws InterruptedException;
    }

    /**
     * Reads a resource.
     *
     * @param path below {@code /api/v1}
     * @return empty: there is no such thing
     * @throws Failure if it cannot be told
     */
    public Optional<JsonNode> get(String path) {
        return told(() -> client.find(path).map(ApiClient.Answer::body));
    }

    /**
     * Sends a request without a body.
     *
     * @throws Failure if it is refused, or nobody takes it
     */
    public JsonNode post(String path) {
        return told(() -> client.change("POST", path).body());
    }

    /**
     * Sends a request with a JSON body.
     *
     * @throws Failure if it is refused, or nobody takes it
     */
    public JsonNode post(String path, JsonNode body) {
        return told(() -> client.post(path, body).body());
    }

    private static <T> T told(Request<T> request) {
        try {
            return request.send();
        } catch (CliException e) {
            throw new Failure(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new Failure(new CliException("Interrupted.", ""));
        }
    }

    @Override
    public void close() {
        client.close();
    }
}
