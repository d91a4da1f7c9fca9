package dev.belay.job;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Stream;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(60)
class ProgressJobTest {
    private final CompletableFuture<Boolean> wasTaskInterrupted = new CompletableFuture<>();
    private final CountDownLatch releaseLatch = new CountDownLatch(1);

    @Test
    void encodesEachDistinctUpdateAsOneLine() {
        ProgressJob.Task task =
                job -> {
                    job.reportPercent(0);
                    job.reportPercent(0);
                    job.reportBytes(1, 4);
                    job.reportWaiting("backups");
                    job.send(ProgressLine.ofWarning("slow"));
                    job.send(ProgressLine.succeeded(Map.of("removed", List.of("a"))));
                };

        assertThat(runAndReadLines(task))
                .containsExactly(
                        "{'done':false,'percent':0}\n",
                        "{'done':false,'percent':25,'bytes':1,'totalBytes':4}\n",
                        "{'done':false,'percent':25,'waitingFor':'backups'}\n",
                        "{'done':false,'warning':'slow'}\n",
                        "{'done':true,'removed':['a']}\n");
    }

    @Test
    void reportsExceptionAsLastLine() {
        ProgressJob.Task task =
                _ -> {
                    throw new IOException("full");
                };

        assertThat(runAndReadLines(task)).containsExactly("{'done':false,'error':'full'}\n");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "{'done':false,'percent':7,'bytes':0,'totalBytes':8796093022208,'unknown':1}",
                "{'done':false,'percent':0,'waitingFor':'syncs'}",
                "{'done':false,'error':'full'}",
                "{'done':true,'warning':'old','specification':{'disks':[],'kernel':null}}"
            })
    void relaysLinesFromOtherNodesUnchanged(String line) throws Exception {
        var json = line.replace('\'', '"');

        assertThat(ProgressLine.parse(json).toJson()).isEqualTo(json);
    }

    @Test
    void cancelingStreamInterruptsTask() {
        var job = new ProgressJob("test", this::blockUntilReleased);
        var kit = ActorTestKit.create();
        try {
            job.updates().take(1).to(Sink.ignore()).run(kit.system());

            assertThat(wasTaskInterrupted.join()).isTrue();
            assertThatThrownBy(job::disableCancellation).isInstanceOf(CancellationException.class);
        } finally {
            kit.shutdownTestKit();
        }
    }

    @Test
    void jobSurvivesCloseOnceCancellationIsDisabled() {
        var job = new ProgressJob("test", this::blockUntilReleased);
        assertThat(job.nextUpdate()).isPresent();
        job.disableCancellation();

        job.close();
        releaseLatch.countDown();

        assertThat(job.isCanceled()).isFalse();
        assertThat(wasTaskInterrupted.join()).isFalse();
    }

    @Test
    void closingInvokesCancelHandlerInsteadOfInterrupting() throws InterruptedException {
        var job = new ProgressJob(releaseLatch::countDown).start("test", this::blockUntilReleased);
        assertThat(job.awaitReader(Duration.ZERO)).isFalse();

        job.close();

        assertThat(job.isCanceled()).isTrue();
        assertThat(job.awaitReader(Duration.ZERO)).isTrue();
        assertThat(wasTaskInterrupted.join()).isFalse();
    }

    private void blockUntilReleased(ProgressJob job) {
        job.nonThrowingReporter().reportPercent(1);
        try {
            releaseLatch.await();
            wasTaskInterrupted.complete(Thread.interrupted());
        } catch (InterruptedException _) {
            wasTaskInterrupted.complete(true);
        }
    }

    private static List<String> runAndReadLines(ProgressJob.Task task) {
        try (var channel = new ProgressChannel(new ProgressJob("test", task))) {
            return Stream.generate(channel::read)
                    .takeWhile(line -> line.length > 0)
                    .map(line -> new String(line, StandardCharsets.UTF_8).replace('"', '\''))
                    .toList();
        }
    }
}
