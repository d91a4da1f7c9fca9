package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.belay.chaos.ExistingCluster.Scope;
import dev.belay.lab.LabException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Verifies that a chaos run on a user's cluster disrupts only the listed VMs and servers. The
 * remote shell is {@code false}, so every remote command fails. {@code inject} returns the fault's
 * undo action.
 */
class ExistingClusterTest {
    private static final Map<String, String> RESPONSES =
            Map.of(
                    "/api/v1/vms/try",
                    "{\"name\":\"try\",\"level\":\"RESTART\",\"address\":\"10.0.0.9\",\"primary\":\"alpha\"}",
                    "/api/v1/vms/no-address",
                    "{\"name\":\"no-address\",\"address\":null}",
                    "/api/v1/vms/shop",
                    "{\"name\":\"shop\",\"level\":\"RESTART\",\"address\":\"10.0.0.8\"}",
                    "/api/v1/servers",
                    "[{\"name\":\"alpha\",\"state\":\"up\"},{\"name\":\"bravo\",\"state\":\"up\"}]",
                    "/api/v1/servers/alpha",
                    "{\"name\":\"alpha\",\"vms\":[\"try\"],\"secondaries\":[]}",
                    "/api/v1/servers/bravo",
                    "{\"name\":\"bravo\",\"vms\":[],\"secondaries\":[\"shop\"]}");

    private final List<String> postedPaths = new CopyOnWriteArrayList<>();
    private HttpServer fakeApi;

    @BeforeEach
    void start() throws IOException {
        fakeApi = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        fakeApi.createContext("/", this::respond);
        fakeApi.start();
    }

    @AfterEach
    void stop() {
        fakeApi.stop(0);
    }

    private void respond(HttpExchange exchange) throws IOException {
        var path = exchange.getRequestURI().toString();
        if (exchange.getRequestMethod().equals("POST")) {
            postedPaths.add(path);
        }
        var text =
                exchange.getRequestMethod().equals("POST")
                        ? Optional.of("{}")
                        : Optional.ofNullable(RESPONSES.get(path));
        var bytes = text.orElse("{\"detail\":\"Not found.\"}").getBytes(UTF_8);
        exchange.sendResponseHeaders(text.isPresent() ? 200 : 404, bytes.length);
        try (var out = exchange.getResponseBody()) {
            out.write(bytes);
        }
    }

    private ExistingCluster cluster(
            List<String> vms, List<String> servers, Optional<RemoteShell> shell) {
        var api = URI.create("http://localhost:%d".formatted(fakeApi.getAddress().getPort()));
        return ExistingCluster.of(
                ClusterApi.of(List.of(api), Optional.of("token"), Optional.empty()),
                new Scope(vms, servers, shell));
    }

    @Test
    void touchesOnlyListedVmsWhenNoServersAreListed() {
        var cluster = cluster(List.of("try"), List.of(), Optional.empty());
        var injector = new FaultInjector(cluster, Optional.empty());

        for (var kind : cluster.supportedFaults()) {
            injector.inject(kind, "try", injector.nodeWithRole(FaultSchedule.Role.PRIMARY, "try"))
                    .run();
        }

        assertThat(postedPaths).isNotEmpty().allMatch(path -> path.startsWith("/api/v1/vms/try/"));
        assertThatThrownBy(() -> injector.inject(FaultKind.MAINTENANCE, "try", "alpha"))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("alpha", "--hit");
    }

    @Test
    void refusesToDisruptServerWithUnlistedVms() {
        var cluster =
                cluster(
                        List.of("try"),
                        List.of("alpha", "bravo"),
                        Optional.of(RemoteShell.parse("false {}")));
        var injector = new FaultInjector(cluster, Optional.empty());

        for (var kind :
                List.of(FaultKind.MAINTENANCE, FaultKind.PARTITION, FaultKind.QEMU_KILLED)) {
            assertThatThrownBy(() -> injector.inject(kind, "try", "bravo"))
                    .isInstanceOf(LabException.class)
                    .hasMessageContainingAll("bravo", "runs shop");
        }
        assertThat(postedPaths).isEmpty();

        injector.inject(FaultKind.MAINTENANCE, "try", "alpha").run();
        assertThat(postedPaths)
                .containsExactly(
                        "/api/v1/servers/alpha/maintenance",
                        "/api/v1/servers/alpha/activate",
                        "/api/v1/servers/alpha/release");
    }

    /**
     * A failed injection may have taken effect, so it must be undone before another server is
     * disrupted.
     */
    @Test
    void disruptsOneServerAtATime() {
        var cluster =
                cluster(
                        List.of("try", "shop"),
                        List.of("alpha", "bravo"),
                        Optional.of(RemoteShell.parse("false {}")));

        assertThatThrownBy(() -> cluster.inject(FaultKind.PARTITION, "try", "alpha"))
                .isInstanceOfSatisfying(
                        InjectionFailedException.class,
                        failure -> {
                            assertThatThrownBy(() ->
                                            cluster.inject(FaultKind.PARTITION, "try", "bravo"))
                                    .hasMessageContainingAll("bravo", "active on alpha");
                            assertThatThrownBy(failure.undoAction()::run)
                                    .hasMessageContaining("'false alpha bash -s' failed");
                        });
    }

    @Test
    void rejectsUnknownNamesAndVmsWithoutAddress() {
        assertThatThrownBy(() -> cluster(List.of("typo"), List.of(), Optional.empty()))
                .hasMessageContaining("unknown VM 'typo'");
        assertThatThrownBy(() -> cluster(List.of("no-address"), List.of(), Optional.empty()))
                .hasMessageContaining("has no address");
        assertThatThrownBy(() -> cluster(List.of("try"), List.of("typo"), Optional.empty()))
                .hasMessageContaining("unknown server 'typo'");
    }
}
