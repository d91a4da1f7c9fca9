package dev.belay.feature.drill;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cluster.NodeDirectory;
import dev.belay.cluster.NodeDirectory.Node;
import dev.belay.cluster.NodeDirectory.Role;
import dev.belay.decision.drill.Drill;
import dev.belay.entity.Reply;
import dev.belay.http.FakeAdmin;
import dev.belay.model.ServerName;
import dev.belay.server.DrillActor;
import dev.belay.server.DrillActor.Consent;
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

/** When a server is cut off, and what it is asked before. */
class DrillRunnerTest {
    private static final ServerName ALPHA = new ServerName("alpha");
    private static final ServerName GAMMA = new ServerName("gamma");

    private final FakeAdmin admin = new FakeAdmin();
    private final FakeServers servers = new FakeServers();
    private boolean hasAgent;
    private final DrillRunner drills =
            new DrillRunner(
                    admin,
                    new NodeDirectory(
                            GAMMA,
                            List.of(new Node(GAMMA, Role.WITNESS, "127.0.0.1", 1, true, ""))),
                    servers,
                    _ -> hasAgent,
                    Clock.systemUTC());

    /** Says yes, unless told otherwise. */
    static final class FakeServers implements DrillRunner.Servers {
        final ActorTestKit kit = ActorTestKit.create();
        final List<String> told = new CopyOnWriteArrayList<>();
        private Optional<String> refusal = Optional.empty();

        @Override
        public CompletionStage<Consent> ask(
                ServerName server, Function<ActorRef<Consent>, DrillActor.Message> question) {
            tell(server, question.apply(kit.<Consent>createTestProbe().ref()));
            return CompletableFuture.completedFuture(new Consent(refusal));
        }

        @Override
        public void tell(ServerName server, DrillActor.Message order) {
            told.add(server + " " + order.getClass().getSimpleName());
        }
    }

    @AfterEach
    void close() {

        servers.kit.shutdownTestKit();
    }

    private String refusal(ServerName server, boolean mayBeOff) {
        return drills.beginDrill(server, mayBeOff).toCompletableFuture().join()
                        instanceof Reply.Refused<Drill>(var _, var why)
                ? why
                : "";
    }

    @Test
    void aServerGetsReadyBeforeItIsCutOff() {
        assertThat(refusal(ALPHA, false)).isEmpty();

        assertThat(servers.told).containsExactly("alpha " + DrillActor.GetReady.class.getSimpleName(), "alpha " + DrillActor.CutOff.class.getSimpleName());
        assertThat(drills.lastDrill(ALPHA)).isPresent();
    }

    @Test
    void whatIsRefusedIsNotCutOff() {
        servers.refusal = Optional.of("another drill goes on");

        assertThat(refusal(ALPHA, false)).isEqualTo("another drill goes on");
        assertThat(servers.told).containsExactly("alpha " + DrillActor.GetReady.class.getSimpleName());
        assertThat(drills.lastDrill(ALPHA)).isEmpty();
    }

    @Test
    void whoMayBeSwitchedOffForRealIsSaidFirst() {
        hasAgent = true;

        assertThat(refusal(ALPHA, false)).contains("power off", "--switch-off");
        assertThat(servers.told).isEmpty();
        assertThat(refusal(ALPHA, true)).isEmpty();
    }

    @Test
    void aNodeDoesNotWatchItself() {
        assertThat(refusal(GAMMA, false)).contains("another node");
    }
}
