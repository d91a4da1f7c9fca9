package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.belay.http.ExceptionMapper;
import dev.belay.http.Problem;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class VerifyResourceTest {
    @Test
    void timeoutErrorMentionsServerRatherThanQuorum() {
        var mirror =
                new ReplicaId(
                        new VmName("web"),
                        new Epoch(2),
                        new ServerName("bravo"),
                        new Incarnation(1));
        var thrown =
                catchThrowable(() ->
                        VerifyResource.awaitServerReply(
                                mirror, CompletableFuture.failedFuture(new TimeoutException())));

        var problem = ExceptionMapper.toProblem(thrown, "verify");

        assertThat(problem.code()).isEqualTo(Problem.Code.NOT_RESPONDING);
        assertThat(problem.toString()).contains("Server bravo", "'web'").doesNotContain("quorum");
    }
}
