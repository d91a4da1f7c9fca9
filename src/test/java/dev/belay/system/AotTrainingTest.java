package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs {@code aot.sh} with a fake JDK. */
class AotTrainingTest {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    /** The training node leaves one watchdog in its own run directory, and one in another. */
    private static final String FAKE_JAVA =
            """
            #!/bin/bash
            config=${*: -1}
            [[ $config == */training.conf ]] || exit
            leave() {
              bash -c 'echo $$ >"$0"; kill -STOP $$' "$JAVA_HOME/$1" --socket "$2/leash" >/dev/null 2>&1 &
              until [ -s "$JAVA_HOME/$1" ]; do sleep 0.01; done
            }
            leave own "${config%/*}/run-training"
            leave foreign "$JAVA_HOME/run-training"
            """;

    @Test
    void trainingEndsOnlyTheWatchdogsThatItsNodesLeft(@TempDir Path home) throws Exception {
        Script.installFakeProgram(Files.createDirectory(home.resolve("bin")), "java", FAKE_JAVA);
        var lib = Files.createDirectory(home.resolve("lib"));

        Script.run("env", "JAVA_HOME=" + home, "../../deployment/setup/aot.sh", lib.toString());

        var own = process(home.resolve("own"));
        var foreign = process(home.resolve("foreign"));
        try {
            await().atMost(TIMEOUT).until(() -> own.filter(ProcessHandle::isAlive).isEmpty());
            assertThat(foreign.filter(ProcessHandle::isAlive)).isPresent();
        } finally {
            own.ifPresent(ProcessHandle::destroyForcibly);
            foreign.ifPresent(ProcessHandle::destroyForcibly);
        }
    }

    private static Optional<ProcessHandle> process(Path pidFile) throws Exception {
        return ProcessHandle.of(Long.parseLong(Files.readString(pidFile).strip()));
    }
}
