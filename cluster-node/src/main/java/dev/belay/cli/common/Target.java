package dev.belay.cli.common;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import dev.belay.cli.client.CliException;
import dev.belay.tls.Trust;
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

/** The options that every command has: whom to ask, and how to print. */
public final class Target {
    public static final int FAILED = 1;
    private static final String DEFAULT_API = "http://127.0.0.1:7350";

    /** A server of a cluster has this file. */
    private static final String SERVER = "/etc/belay/belay.conf";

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
    private Optional<String> api = Optional.empty();

    @Option(
            names = "--lab",
            paramLabel = "<lab>",
            scope = ScopeType.INHERIT,
            description = "Use the first node of this lab that responds")
    private Optional<String> lab = Optional.empty();

    /** An alias of --lab, unless a command takes it for itself. */
    @Option(names = "--name", scope = ScopeType.INHERIT, hidden = true)
    private Optional<String> name = Optional.empty();

    @Option(
            names = "--json",
            scope = ScopeType.INHERIT,
            description = "Print the API response as JSON")
    private boolean json;

    @Mixin private final Access access;
    private final Logins logins;
    private final boolean isForThisMachine;

    public Target(Environment environment) {
        this(environment, false);
    }

    /**
     * @param isForThisMachine whether a login elsewhere does not matter
     */
    public Target(Environment environment, boolean isForThisMachine) {
        this.environment = environment;
        this.access = new Access(environment);
        this.logins = new Logins(environment);
        this.isForThisMachine = isForThisMachine;
    }

    /** What a command does with the cluster's answer. */
    public interface Work {
        void run(Session session) throws IOException, InterruptedException;
    }

    /** Returns the value of --name, which then does not select a lab. Call before {@link #run}. */
    public Optional<String> takeName() {
        var given = name;
        name = Optional.empty();
        return given;
    }

    private Optional<String> lab() {
        return lab.or(() -> name);
    }

    /** Runs {@code work}; what goes wrong is told on stderr. */
    public int run(Work work) {
        var out = printer(spec.commandLine().getOut());
        var err = printer(spec.commandLine().getErr());
        return run(
                out,
                err,
                () -> {
                    try (var client = client(nodes())) {
                        work.run(new Session(client, json, out, err));
                    }
                });
    }

    /** Runs what needs none of these options; what goes wrong is told on stderr. */
    public static int run(CommandSpec spec, Steps steps) {
        return run(spec.commandLine().getOut(), spec.commandLine().getErr(), steps);
    }

    public interface Steps {
        void run() throws IOException, InterruptedException;
    }

    private static int run(PrintWriter out, PrintWriter err, Steps steps) {
        try {
            steps.run();
            return 0;
        } catch (CliException e) {
            tell(err, String.valueOf(e.getMessage()), e.hint());
        } catch (IOException e) {
            tell(
                    err,
                    "The connection failed: " + e.getMessage(),
                    "Try again, or select another node with --api.");
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            tell(err, "Interrupted.", "The request may still take effect.");
        } finally {
            out.flush();
            err.flush();
        }
        return FAILED;
    }

    private ApiClient client(List<URI> nodes) {
        boolean secure = nodes.stream().anyMatch(node -> node.getScheme().equals("https"));
        // Only a node that the user has named gets this machine's token: neither a lab's, nor what
        // listens here. A lab's nodes have the same accounts.
        var saved = nodes.stream().flatMap(node -> logins.word(node).stream());
        var token =
                named().isPresent()
                        ? access.token(logins.word(nodes.getFirst()))
                        : access.typedToken().or(saved::findFirst);
        return new ApiClient(
                nodes, token, secure ? Optional.of(trust(nodes.getFirst())) : Optional.empty());
    }

    private SSLContext trust(URI node) {
        return logins.certificate(node).map(Trust::only).orElseGet(access::trust);
    }

    /** Forgets the word for the node that was asked. */
    public void forgetLogin() {
        logins.forget(nodes().getFirst());
    }

    private Optional<String> named() {
        return lab().isPresent() ? Optional.empty() : api.or(() -> environment.get("BELAY_API"));
    }

    private PrintWriter printer(PrintWriter writer) {
        var options =
                lab().map(" --lab "::concat).or(() -> api.map(url -> " --api " + url)).orElse("")
                        + access.typed();
        return options.isEmpty() ? writer : new Suggestions(writer, options, json);
    }

    private static void tell(PrintWriter err, String message, String hint) {
        err.println("belay: " + message);
        if (!hint.isBlank()) {
            err.println("       " + hint);
        }
    }

    private List<URI> nodes() {
        if (api.isPresent() && lab().isPresent()) {
            throw new ParameterException(spec.commandLine(), "Use either --api or --lab, not both");
        }
        if (lab().isPresent()) {
            return labNodes(lab().get());
        }
        boolean isLocal = isForThisMachine || isRootOfServer();
        var node = named().map(this::uri).or(() -> isLocal ? Optional.empty() : logins.last());
        return List.of(node.orElse(URI.create(DEFAULT_API)));
    }

    /** Root's scripts go on asking this server, also when root has logged in elsewhere. */
    private boolean isRootOfServer() {
        return environment
                        .get("USER")
                        .or(() -> environment.get("LOGNAME"))
                        .filter("root"::equals)
                        .isPresent()
                && Files.exists(Path.of(SERVER));
    }

    private URI uri(String text) {
        try {
            var uri = URI.create(text);
            if (List.of("http", "https").contains(String.valueOf(uri.getScheme()))
                    && uri.getHost() != null) {
                return uri;
            }
        } catch (IllegalArgumentException e) {
            // The exception below tells it.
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
        var found = new ArrayList<URI>();
        try {
            for (JsonNode node : ApiClient.MAPPER.readTree(Files.readString(file)).path("nodes")) {
                var address = node.path("api").asText();
                if (!address.isEmpty()) {
                    found.add(uri(address.contains("://") ? address : "http://" + address));
                }
            }
        } catch (IOException e) {
            throw new CliException(
                    "There is no lab '%s': %s cannot be read.".formatted(name, file),
                    "Start the lab first, or set BELAY_LAB_HOME to the directory that contains it.");
        }
        if (found.isEmpty()) {
            throw new CliException(
                    "Lab '%s' has no API address in %s.".formatted(name, file),
                    "Recreate the lab.");
        }
        return found;
    }
}
