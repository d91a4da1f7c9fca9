package dev.belay.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Verifies that a JVM with the flags from the {@code belay} launcher script exits with status 3
 * when any thread runs out of memory.
 */
class OutOfMemoryExitTest {
    /** Matches two shell arrays in the launcher: the common JVM flags and the node's JVM flags. */
    private static final Pattern LAUNCHER_JVM_FLAGS =
            Pattern.compile("(?s)\n(?:every|node)_java=\\((.*?)\\)");

    private static final int MIB = 1 << 20;

    @ParameterizedTest
    @ValueSource(strings = {"heap", "direct"})
    void exitsImmediatelyWhenOutOfMemory(String memoryKind) throws Exception {
        var command = new ArrayList<String>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(nodeJvmFlags());
        command.addAll(List.of("-cp", classPath(), LeakingProgram.class.getName(), memoryKind));
        var process =
                new ProcessBuilder(command)
                        .redirectErrorStream(true)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .start();
        try {
            assertThat(process.waitFor(60, TimeUnit.SECONDS)).as("process exited").isTrue();
            assertThat(process.exitValue()).isEqualTo(3);
        } finally {
            process.destroyForcibly();
        }
    }

    private static List<String> nodeJvmFlags() throws IOException {
        var flags =
                LAUNCHER_JVM_FLAGS
                        .matcher(Files.readString(Path.of("../belay")))
                        .results()
                        .flatMap(match -> Stream.of(match.group(1).trim().split("\\s+")))
                        .toList();
        assertThat(flags).contains("-Xmx160m");
        return flags;
    }

    private static String classPath() {
        return System.getProperty(
                "surefire.test.class.path", System.getProperty("java.class.path"));
    }

    static final class LeakingProgram {
        private LeakingProgram() {}

        public static void main(String[] args) throws InterruptedException {
            ProcessExit.haltOnOutOfMemory();
            Thread.ofPlatform()
                    .daemon()
                    .start(() -> {
                        var allocations = new ArrayList<Object>();
                        while (true) {
                            allocations.add(
                                    args[0].equals("heap")
                                            ? new byte[MIB]
                                            : ByteBuffer.allocateDirect(MIB));
                        }
                    });
            Thread.sleep(TimeUnit.MINUTES.toMillis(10));
        }
    }
}
