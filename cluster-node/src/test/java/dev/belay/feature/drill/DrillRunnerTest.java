package dev.belay.feature.drill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.drill.Drill;
import dev.belay.entity.Reply;
import dev.belay.http.FakeCluster;
import dev.belay.model.ServerName;
import dev.belay.server.DrillActor;
import dev.belay.server.DrillActor.DrillReply;
import java.time.Clock;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/**
 * A drill tests failover by cutting a server off from the cluster. These tests cover the checks
 * that run beforehand.
 */
class DrillRunnerTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName LOCAL_NODE = new ServerName("gamma");

    private final FakeCluster cluster = new FakeCluster();
    private final FakeServers servers = new FakeServers();
    private boolean hasFenceAgent;
    private final DrillRunner runner =
            new DrillRunner(
                    cluster,
                    new NodeDirectory(
                            LOCAL_NODE,
                            List.of(new Node(LOCAL_NODE, Role.WITNESS, "127.0.0.1", 1, true, ""))),
                    servers,
                    _ -> hasFenceAgent,
                    Clock.systemUTC());

    /** Accepts every drill unless {@code refusal} is set. */
    static final class FakeServers implements DrillRunner.DrillActorGateway {
        final ActorTestKit testKit = ActorTestKit.create();
        final List<String> sentMessages = new CopyOnWriteArrayList<>();
        private Optional<String> refusal = Optional.empty();

        @Override
        public CompletionStage<DrillReply> ask(
                ServerName server,
                Function<ActorRef<DrillReply>, DrillActor.Message> requestFactory) {
            tell(server, requestFactory.apply(testKit.<DrillReply>createTestProbe().ref()));
            return CompletableFuture.completedFuture(new DrillReply(refusal));
        }

        @Override
        public void tell(ServerName server, DrillActor.Message message) {
            sentMessages.add(server + " " + message.getClass().getSimpleName());
        }
    }

    @AfterEach
    void close() {

        servers.testKit.shutdownTestKit();
    }

    /** Returns an empty string if the drill began. */
    private String beginDrillAndGetRefusal(ServerName server, boolean allowPowerOff) {
        return runner.beginDrill(server, allowPowerOff).toCompletableFuture().join()
                        instanceof Reply.Refused<Drill>(var _, var reason, _)
                ? reason
                : "";
    }

    @Test
    void preparesServerBeforeIsolatingIt() {
        assertThat(beginDrillAndGetRefusal(ALPHA, false)).isEmpty();

        assertThat(servers.sentMessages)
                .containsExactly(
                        "alpha " + DrillActor.Prepare.class.getSimpleName(),
                        "alpha " + DrillActor.Isolate.class.getSimpleName());
        assertThat(runner.lastDrill(ALPHA)).isPresent();
    }

    @Test
    void doesNotIsolateServerThatRefuses() {
        servers.refusal = Optional.of("another drill is running");

        assertThat(beginDrillAndGetRefusal(ALPHA, false)).isEqualTo("another drill is running");
        assertThat(servers.sentMessages)
                .containsExactly("alpha " + DrillActor.Prepare.class.getSimpleName());
        assertThat(runner.lastDrill(ALPHA)).isEmpty();
    }

    @Test
    void requiresConfirmationWhenFenceAgentMayCutPower() {
        hasFenceAgent = true;

        assertThat(beginDrillAndGetRefusal(ALPHA, false)).contains("power off", "--switch-off");
        assertThat(servers.sentMessages).isEmpty();
        assertThat(beginDrillAndGetRefusal(ALPHA, true)).isEmpty();
    }

    @Test
    void refusesToIsolateLocalNode() {
        assertThat(beginDrillAndGetRefusal(LOCAL_NODE, false)).contains("another node");
    }
}
