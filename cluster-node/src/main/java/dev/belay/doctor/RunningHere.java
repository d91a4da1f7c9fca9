package dev.belay.doctor;

import com.fasterxml.jackson.databind.JsonNode;
import dev.belay.cli.client.ApiClient;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** What the node that runs here says through its API. */
final class RunningHere implements Check {
    private static final String ABOUT = "node";
    private static final Duration PATIENCE = Duration.ofSeconds(3);
    private static final int UNAUTHORIZED = 401;

    sealed interface Said {
        /** Nobody listens there. */
        record Nothing() implements Said {}

        /** Something listens there, and does not answer as a node. */
        record Nonsense(String why) implements Said {}

        /** The node answers only those who have its token, or trust its certificate. */
        record Guarded() implements Said {}

        /**
         * @param ready whether the node can do its work, or the problem that says why not
         * @param nodes all nodes of the cluster
         */
        record Answer(JsonNode ready, JsonNode nodes) implements Said {}
    }

    private final URI api;
    private final String self;
    private final Duration patience;

    /** Guarded by this. */
    private @Nullable Said said;

    RunningHere(Plan plan) {
        this(plan.api(), plan.settings().self().name().value(), PATIENCE);
    }

    /**
     * @param patience how long the node may take to connect, and to answer
     */
    RunningHere(URI api, String self, Duration patience) {
        this.api = api;
        this.self = self;
        this.patience = patience;
    }

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return judge(ask());
    }

    /** Whether something answers where this node would, be it only to those who have its token. */
    boolean isThere() {
        return !(ask() instanceof Said.Nothing);
    }

    /** How the cluster sees this node, if it runs and answers. */
    Optional<JsonNode> self() {
        return ask() instanceof Said.Answer answer
                ? answer.nodes()
                        .valueStream()
                        .filter(node -> node.path("name").asText().equals(self))
                        .findFirst()
                : Optional.empty();
    }

    /** Asks the node only once, as several checks want to know. */
    private synchronized Said ask() {
        var known = said;
        if (known == null) {
            known = askNow();
            said = known;
        }
        return known;
    }

    private Said askNow() {
        if (api.getScheme().equals("https")) {
            return new Said.Guarded();
        }
        try {
            var client = new ApiClient.Direct(patience, patience);
            var nodes = client.get(api.resolve("servers"));
            if (nodes.status() == UNAUTHORIZED) {
                return new Said.Guarded();
            }
            var ready = client.get(api.resolve("health/ready"));
            return ready.isMalformed() || nodes.isMalformed()
                    ? new Said.Nonsense("the response is not JSON")
                    : new Said.Answer(ready.body(), nodes.body());
        } catch (ConnectException _) {
            return new Said.Nothing();
        } catch (IOException e) {
            return new Said.Nonsense(String.valueOf(e.getMessage()));
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            return new Said.Nonsense("the request timed out");
        }
    }

    static List<Finding> judge(Said said) {
        return switch (said) {
            case Said.Nothing _ ->
                    List.of(
                            Finding.unknown(
                                    ABOUT,
                                    "No node is running on this machine.",
                                    "Start it: systemctl start belay-node. If it exits again, check journalctl -u belay-node."));
            case Said.Guarded _ ->
                    List.of(
                            Finding.unknown(
                                    ABOUT,
                                    "Not checked, because the API requires a token or a trusted certificate.",
                                    "Check it manually: belay server list --api <url> --token-file <file> --ca-file <file>"));
            case Said.Nonsense nonsense ->
                    List.of(
                            Finding.bad(
                                    ABOUT,
                                    "No valid response from the API: %s.".formatted(nonsense.why()),
                                    "Check the log: journalctl -u belay-node"));
            case Said.Answer answer -> judge(answer);
        };
    }

    private static List<Finding> judge(Said.Answer answer) {
        var findings = new ArrayList<Finding>();
        findings.add(ready(answer.ready()));
        answer.nodes()
                .valueStream()
                .filter(node -> node.path("clockAheadSeconds").isNumber())
                .map(RunningHere::clock)
                .forEach(findings::add);
        return findings;
    }

    private static Finding ready(JsonNode ready) {
        if (!ready.path("ready").asBoolean()) {
            return Finding.bad(
                    ABOUT,
                    "Running, but not ready: %s."
                            .formatted(ready.path("why").asText("no reason given")),
                    ready.path("hint").asText("Wait and try again."));
        }
        var disarmed = ready.path("disarmed").textValue();
        return disarmed == null
                ? Finding.good(ABOUT, "Running and ready.")
                : Finding.poor(
                        ABOUT,
                        "Running, but VMs will not fail over: %s.".formatted(disarmed),
                        "To re-enable automatic failover: belay arm");
    }

    private static Finding clock(JsonNode node) {
        long ahead = node.path("clockAheadSeconds").asLong();
        return Finding.poor(
                "clock of " + node.path("name").asText(),
                "%d s %s this machine's clock."
                        .formatted(Math.abs(ahead), ahead < 0 ? "behind" : "ahead of"),
                "Enable NTP on both machines.");
    }
}
