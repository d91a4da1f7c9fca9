package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests how {@link Tool} supervises an external program that runs for a long time. */
@Tag("backup")
@Timeout(60)
class LongRunningToolTest {
    private static Tool shell(String script) {
        return Tool.of(List.of("bash", "-c", script));
    }

    @Test
    void busyProgramWithoutOutputDoesNotTimeOut() {
        var tool = shell("while ((SECONDS < 2)); do echo >/dev/null; done");
        assertThat(tool.withStallTimeout(Duration.ofMillis(700)).run().isSuccess()).isTrue();
    }

    @Test
    void stalledProgramFails() {
        var result = shell("exec sleep 1000").withStallTimeout(Duration.ofMillis(1)).run();
        assertThat(result.errorMessage()).contains("no progress");
    }

    @Test
    void listenerReceivesProgressAndCanKillProgram(@TempDir Path directory) throws IOException {
        var pidFile = directory.resolve("pid");
        var tool =
                shell(
                        "echo -n $$ >"
                                + pidFile
                                + "; printf '    (25.00/100%%)\\r'; exec sleep 1000");
        assertThatThrownBy(() ->
                        tool.run(status -> {
                            if (status.fraction() > 0) {
                                throw new IOException("at " + status.processedBytes(400));
                            }
                        }))
                .hasMessage("at 100");
        assertThat(ProcessHandle.of(Long.parseLong(Files.readString(pidFile)))).isEmpty();
    }

    @Test
    void omitsProgressLinesFromCapturedOutput() {
        var result = shell("echo broken >&2; printf '    (1.00/100%%)\\r'; exit 3").run();
        assertThat(result).isEqualTo(new Tool.Result(3, "broken\n"));
    }

    @Test
    void longOutputIsStreamed() {
        var outputBytes = new AtomicLong();
        var result =
                shell("echo note >&2; exec head -c 5000000 /dev/zero")
                        .withOutputReader(in ->
                                outputBytes.set(in.transferTo(OutputStream.nullOutputStream())))
                        .run();
        assertThat(outputBytes).hasValue(5_000_000);
        assertThat(result).isEqualTo(new Tool.Result(0, "note\n"));
    }

    @Test
    void killsProgramWhenOutputReaderFails() {
        var tool =
                shell("exec yes")
                        .withOutputReader(in -> {
                            in.close();
                            throw new IOException("invalid");
                        });
        assertThatThrownBy(() -> tool.run(_ -> {})).hasMessage("invalid");
    }
}
