package dev.belay.cluster.liveness;

import static dev.belay.cluster.liveness.RunningReplicaCheck.formatReply;
import static dev.belay.cluster.liveness.RunningReplicaCheck.missingFrom;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.List;
import org.junit.jupiter.api.Test;

class RunningReplicaCheckTest {
    private static final List<ReplicaId> EXPECTED = List.of(replica("web", 1), replica("db", 2));

    @Test
    void findsReplicasThatServerDoesNotRun() {
        var reply = formatReply(List.of(replica("web", 11), replica("db", 2)));

        assertThat(missingFrom(reply, EXPECTED)).containsExactly(replica("web", 1));
        assertThat(missingFrom(formatReply(List.of()), EXPECTED)).hasSameElementsAs(EXPECTED);
    }

    @Test
    void trustsClusterLogIfOlderServerRefuses() {
        assertThat(missingFrom("belay/1 refused expected 'look'", EXPECTED)).isEmpty();
    }

    private static ReplicaId replica(String vm, int epoch) {
        return new ReplicaId(
                new VmName(vm), new Epoch(epoch), new ServerName("alpha"), new Incarnation(1));
    }
}
