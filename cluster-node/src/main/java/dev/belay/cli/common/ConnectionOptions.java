package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.input.CheckedJson;
import dev.belay.tls.ClientTls;
import java.io.IOException;
import java.io.PrintWriter;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.ScopeType;
import picocli.CommandLine.Spec;
import tools.jackson.databind.JsonNode;

/**
 * The options that select the node and the output format for every API command. The node is
 * specified by its URL or by the name of a lab, which is a local test cluster. This class also runs
 * a command against the selected node.
 */
public final class ConnectionOptions {
    public static final int EXIT_FAILURE = 1;
    private static final String DEFAULT_API = "http://127.0.0.1:7350";

    /** This file exists only on cluster nodes. */
    private static final String NODE_CONFIG_FILE = "/etc/belay/belay.conf";

    private static final String DEFAULT_LAB_HOME = "/var/lib/belay/lab";

    private final Environment environment;

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec;

    @Option(
            names = "--api",
            paramLabel = "<url>",
            scope = ScopeType.INHERIT,
            description =
                    "API URL of any node. Default: $BELAY_API, then the node you last logged in to, then "
                            + DEFAULT_API)
    private Optional<String> apiUrl = Optional.empty();

    @Option(
            names = "--lab",
            paramLabel = "<lab>",
            scope = ScopeType.INHERIT,
            description = "Connect to this lab, using the first node that responds")
    private Optional<String> lab = Optional.empty();

    /** An alias of --lab, unless the command calls {@link #consumeNameOption}. */
    @Option(names = "--name", scope = ScopeType.INHERIT, hidden = true)
    private Optional<String> name = Optional.empty();

    @Option(
            names = "--json",
            scope = ScopeType.INHERIT,
            description = "Print the API response as JSON")
    private boolean json;

    @Mixin private final AuthOptions auth;
    private final LoginStore loginStore;
    private final boolean prefersLocalNode;

    public ConnectionOptions(Environment environment) {
        this(environment, false);
    }

    /**
     * Creates the options.
     *
     * @param prefersLocalNode whether to default to the local node instead of the node of the most
     *     recent login
     */
    public ConnectionOptions(Environment environment, boolean prefersLocalNode) {
        this.environment = environment;
        this.auth = new AuthOptions(environment);
        this.loginStore = new LoginStore(environment);
        this.prefersLocalNode = prefersLocalNode;
    }

    /** The body of a command that uses the API. */
    public interface SessionAction {
        void run(Session session) throws IOException, InterruptedException;
    }

    /**
     * Returns the value of {@code --name}, and clears it so that it is not treated as a lab name.
     * This method must be called before {@link #run}.
     */
    public Optional<String> consumeNameOption() {
        var value = name;
        name = Optional.empty();
        return value;
    }

    private Optional<String> labName() {
        return lab.or(() -> name);
    }

    /** Runs the action in a new session, prints any failure to stderr and returns the exit code. */
    public int run(SessionAction action) {
        var out = withOptionsInSuggestedCommands(spec.commandLine().getOut());
        var err = withOptionsInSuggestedCommands(spec.commandLine().getErr());
        return run(
                out,
                err,
                () -> {
                    try (var client = createClient(nodeUris())) {
                        action.run(new Session(client, json, out, err));
                    }
                });
    }

    /**
     * Runs an action that needs no session, prints any failure to stderr and returns the exit code.
     */
    public static int run(CommandSpec spec, Action action) {
        return run(spec.commandLine().getOut(), spec.commandLine().getErr(), action);
    }

    public interface Action {
        void run() throws IOException, InterruptedException;
    }

    private static int run(PrintWriter out, PrintWriter err, Action action) {
        try {
            action.run();
            return 0;
        } catch (CliException e) {
            printError(err, String.valueOf(e.getMessage()), e.hint());
        } catch (IOException e) {
            printError(
                    err,
                    "The connection failed: " + e.getMessage(),
                    "Try again, or select another node with --api.");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            printError(err, "Interrupted.", "The request may still take effect.");
        } finally {
            out.flush();
            err.flush();
        }
        return EXIT_FAILURE;
    }

    private ApiClient createClient(List<URI> nodes) {
        boolean usesTls = nodes.stream().anyMatch(node -> node.getScheme().equals("https"));
        // Send this machine's configured token only to an explicit API URL, so that it cannot leak
        // to a lab or to an unknown process on the default local port. Without such a URL, fall
        // back to the token of a saved login. A lab's nodes share their accounts, so a login to any
        // lab node works.
        var savedTokens = nodes.stream().flatMap(node -> loginStore.sessionToken(node).stream());
        var token =
                explicitApiUrl().isPresent()
                        ? auth.token(loginStore.sessionToken(nodes.getFirst()))
                        : auth.explicitToken().or(savedTokens::findFirst);
        return new ApiClient(
                nodes,
                token,
                usesTls ? Optional.of(sslContext(nodes.getFirst())) : Optional.empty());
    }

    private SSLContext sslContext(URI node) {
        return loginStore
                .pinnedFingerprint(node)
                .map(ClientTls::pinnedTo)
                .orElseGet(auth::sslContext);
    }

    public void deleteSavedLogin() {
        loginStore.remove(nodeUris().getFirst());
    }

    private Optional<String> explicitApiUrl() {
        return labName().isPresent()
                ? Optional.empty()
                : apiUrl.or(() -> environment.get("BELAY_API"));
    }

    /** Wraps the writer to add these connection options to suggested {@code belay} commands. */
    private PrintWriter withOptionsInSuggestedCommands(PrintWriter writer) {
        var options =
                labName()
                                .map(" --lab "::concat)
                                .or(() -> apiUrl.map(url -> " --api " + url))
                                .orElse("")
                        + auth.toArguments();
        return options.isEmpty() ? writer : new OptionInsertingWriter(writer, options, json);
    }

    private static void printError(PrintWriter err, String message, String hint) {
        err.println("belay: " + message);
        if (!hint.isBlank()) {
            err.println("       " + hint);
        }
    }

    private List<URI> nodeUris() {
        if (apiUrl.isPresent() && labName().isPresent()) {
            throw new ParameterException(spec.commandLine(), "Use either --api or --lab, not both");
        }
        if (labName().isPresent()) {
            return labNodes(labName().get());
        }
        boolean useLocalNode = prefersLocalNode || isRootOnClusterNode();
        var node =
                explicitApiUrl()
                        .map(this::parseUri)
                        .or(() -> useLocalNode ? Optional.empty() : loginStore.mostRecentNode());
        return List.of(node.orElse(URI.create(DEFAULT_API)));
    }

    /**
     * Scripts that run as root on a cluster node must keep using the local node, even after a login
     * to another node.
     */
    private boolean isRootOnClusterNode() {
        return environment
                        .get("USER")
                        .or(() -> environment.get("LOGNAME"))
                        .filter("root"::equals)
                        .isPresent()
                && Files.exists(Path.of(NODE_CONFIG_FILE));
    }

    private URI parseUri(String text) {
        try {
            var uri = URI.create(text);
            if (List.of("http", "https").contains(String.valueOf(uri.getScheme()))
                    && uri.getHost() != null) {
                return uri;
            }
        } catch (IllegalArgumentException e) {
            // Reported by the exception below.
        }
        throw new ParameterException(
                spec.commandLine(),
                "Invalid API URL '%s'. Example: http://10.0.0.1:7350".formatted(text));
    }

    private List<URI> labNodes(String name) {
        if (!name.matches("[A-Za-z0-9][A-Za-z0-9_.-]*")) {
            throw new ParameterException(
                    spec.commandLine(), "Invalid lab name '%s'".formatted(name));
        }
        var home = environment.get("BELAY_LAB_HOME").orElse(DEFAULT_LAB_HOME);
        var file = Path.of(home, name, "lab.json");
        var uris = new ArrayList<URI>();
        try {
            for (JsonNode node :
                    CheckedJson.read(() -> ApiClient.MAPPER.readTree(Files.readString(file)))
                            .path("nodes")) {
                var address = node.path("api").asString("");
                if (!address.isEmpty()) {
                    uris.add(parseUri(address.contains("://") ? address : "http://" + address));
                }
            }
        } catch (IOException e) {
            throw new CliException(
                    "There is no lab '%s': %s cannot be read.".formatted(name, file),
                    "Start the lab first, or set BELAY_LAB_HOME to the directory that contains it.");
        }
        if (uris.isEmpty()) {
            throw new CliException(
                    "Lab '%s' has no API address in %s.".formatted(name, file),
                    "Recreate the lab.");
        }
        return uris;
    }
}
