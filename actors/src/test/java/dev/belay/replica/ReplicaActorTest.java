package dev.belay.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.decision.VmAction;
import dev.belay.decision.VmInput;
import dev.belay.decision.replica.ReplicaInput;
import dev.belay.decision.replica.ReplicaState;
import dev.belay.model.Epoch;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import org.apache.pekko.actor.testkit.typed.javadsl.BehaviorTestKit;
import org.apache.pekko.actor.testkit.typed.javadsl.TestInbox;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReplicaActorTest {
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void failedConversionIsReportedUnlessThePeerWasSilent(
            boolean wasSilent, @TempDir Path directory) {
        var pairs = new FakePairOperations();
        pairs.conversionFailure =
                wasSilent
                        ? new UnreportedFailureException("silent")
                        : new HypervisorException("broken", true);
        var unusedReplicas =
                (Replicas)
                        Proxy.newProxyInstance(
                                getClass().getClassLoader(),
                                new Class<?>[] {Replicas.class},
                                (_, method, _) -> {
                                    throw new AssertionError(method);
                                });
        var reports = new ArrayList<VmInput>();
        var actor =
                BehaviorTestKit.create(
                        ReplicaActor.create(
                                Samples.WEB,
                                Epoch.NONE,
                                unusedReplicas,
                                pairs,
                                new EpochFloorStore(directory),
                                TestInbox.<PairHeartbeats.Message>create().getRef(),
                                () -> true,
                                reports::add));
        actor.run(
                new ReplicaInput.Discovered(
                        Samples.ALPHA_REPLICA,
                        true,
                        "",
                        new ReplicaState.Primary(Samples.BETA_REPLICA)));

        actor.run(
                new ReplicaInput.CommandReceived(
                        new VmAction.StartConversion(
                                Samples.ALPHA_REPLICA,
                                Samples.BETA_REPLICA,
                                new Epoch(9),
                                Samples.MIRROR_ADDRESS)));
        while (actor.selfInbox().hasMessages()) {
            actor.runOne();
        }

        assertThat(reports)
                .filteredOn(VmInput.ConversionFailed.class::isInstance)
                .hasSize(wasSilent ? 0 : 1);
    }
}
