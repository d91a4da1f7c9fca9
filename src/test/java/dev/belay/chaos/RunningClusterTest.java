package dev.belay.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import dev.belay.chaos.RunningCluster.Permission;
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

/** What chaos does to a cluster in use: nothing that it was not allowed. */
class RunningClusterTest {
    private static final Map<String, String> ANSWERS =
            Map.of(
                    "/api/v1/vms/try",
                    "{\"name\":\"try\",\"level\":\"RESTART\",\"address\":\"10.0.0.9\",\"primary\":\"alpha\"}",
                    "/api/v1/vms/homeless",
                    "{\"name\":\"homeless\",\"address\":null}",
                    "/api/v1/vms/shop",
                    "{\"name\":\"shop\",\"level\":\"RESTART\",\"address\":\"10.0.0.8\"}",
                    "/api/v1/servers",
                    "[{\"name\":\"alpha\",\"state\":\"up\"},{\"name\":\"bravo\",\"state\":\"up\"}]",
                    "/api/v1/servers/alpha",
                    "{\"name\":\"alpha\",\"vms\":[\"try\"],\"secondaries\":[]}",
                    "/api/v1/servers/bravo",
                    "{\"name\":\"bravo\",\"vms\":[],\"secondaries\":[\"shop\"]}");

    private final List<String> orders = new CopyOnWriteArrayList<>();
    private HttpServer node;

    @BeforeEach
    void start() throws IOException {
        node = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
        node.createContext("/", this::answer);
        node.start();
    }

    @AfterEach
    void stop() {
        node.stop(0);
    }

    private void answer(HttpExchange request) throws IOException {
        var path = request.getRequestURI().toString();
        if (request.getRequestMethod().equals("POST")) {
            orders.add(path);
        }
        var text =
                request.getRequestMethod().equals("POST")
                        ? Optional.of("{}")
                        : Optional.ofNullable(ANSWERS.get(path));
        var bytes = text.orElse("{\"detail\":\"There is none.\"}").getBytes(UTF_8);
        request.sendResponseHeaders(text.isPresent() ? 200 : 404, bytes.length);
        try (var out = request.getResponseBody()) {
            out.write(bytes);
        }
    }

    private RunningCluster cluster(List<String> vms, List<String> hit, Optional<Reach> reach) {
        var api = URI.create("http://localhost:%d".formatted(node.getAddress().getPort()));
        return RunningCluster.of(
                ClusterApi.of(List.of(api), Optional.of("word"), Optional.empty()),
                new Permission(vms, hit, reach));
    }

    @Test
    void withoutServersOnlyTheNamedVmsGetOrders() {
        var cluster = cluster(List.of("try"), List.of(), Optional.empty());
        var breaker = new Breaker(cluster, Optional.empty());

        for (var kind : cluster.faults()) {
            breaker.begin(kind, "try", breaker.node(Schedule.Role.PRIMARY, "try")).mend();
        }

        assertThat(orders).isNotEmpty().allMatch(order -> order.startsWith("/api/v1/vms/try/"));
        assertThatThrownBy(() -> breaker.begin(FaultKind.MAINTAINED, "try", "alpha"))
                .isInstanceOf(LabException.class)
                .hasMessageContainingAll("alpha", "--hit");
    }

    @Test
    void aServerThatRunsOtherVmsIsSpared() {
        var cluster =
                cluster(
                        List.of("try"),
                        List.of("alpha", "bravo"),
                        Optional.of(Reach.parse("false {}")));
        var breaker = new Breaker(cluster, Optional.empty());

        for (var kind : List.of(FaultKind.MAINTAINED, FaultKind.CUT, FaultKind.QEMU_KILLED)) {
            assertThatThrownBy(() -> breaker.begin(kind, "try", "bravo"))
                    .isInstanceOf(LabException.class)
                    .hasMessageContainingAll("bravo", "runs shop");
        }
        assertThat(orders).isEmpty();

        breaker.begin(FaultKind.MAINTAINED, "try", "alpha").mend();
        assertThat(orders)
                .containsExactly(
                        "/api/v1/servers/alpha/maintenance",
                        "/api/v1/servers/alpha/activate",
                        "/api/v1/servers/alpha/release");
    }

    /** The cluster bears one. What could not be done may have been done, and is undone. */
    @Test
    void oneServerIsHitAtATime() {
        var cluster =
                cluster(
                        List.of("try", "shop"),
                        List.of("alpha", "bravo"),
                        Optional.of(Reach.parse("false {}")));

        assertThatThrownBy(() -> cluster.fail(FaultKind.CUT, "try", "alpha"))
                .isInstanceOfSatisfying(
                        NotDone.class,
                        cut -> {
                            assertThatThrownBy(() -> cluster.fail(FaultKind.CUT, "try", "bravo"))
                                    .hasMessageContainingAll("bravo", "active on alpha");
                            assertThatThrownBy(cut.undoing()::mend)
                                    .hasMessageContaining("'false alpha bash -s' failed");
                        });
    }

    @Test
    void whatCannotBeTestedIsRefusedBeforeAnythingHappens() {
        assertThatThrownBy(() -> cluster(List.of("typo"), List.of(), Optional.empty()))
                .hasMessageContaining("unknown VM 'typo'");
        assertThatThrownBy(() -> cluster(List.of("homeless"), List.of(), Optional.empty()))
                .hasMessageContaining("has no address");
        assertThatThrownBy(() -> cluster(List.of("try"), List.of("typo"), Optional.empty()))
                .hasMessageContaining("unknown server 'typo'");
    }
}
