package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.node.LocalKvm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Runs real guests under KVM, in a separate process that executes {@link KvmScenarios}. If KVM does
 * not work on this machine, that process runs inside an emulated host that provides KVM.
 */
@Tag("kvm")
@Timeout(value = 40, unit = TimeUnit.MINUTES)
class KvmTest {
    @SuppressWarnings("NullAway.Init")
    private static Process scenarioProcess;

    @BeforeAll
    @Timeout(value = 20, unit = TimeUnit.MINUTES)
    static void start(@TempDir Path dir) throws IOException {
        var kvmFailure = LocalKvm.findFailure();
        System.out.println(
                kvmFailure
                        .map("Using an emulated host: "::concat)
                        .orElse("Using this machine's KVM"));
        var builder =
                new ProcessBuilder(
                        "../src/test/resources/java-with-kvm.sh",
                        kvmFailure.isPresent() ? dir.toString() : "--here",
                        "-Dbelay.deep=" + Boolean.getBoolean("belay.deep"),
                        KvmScenarios.class.getName());
        builder.environment().put("CLASSPATH", System.getProperty("java.class.path"));
        scenarioProcess = builder.redirectErrorStream(true).start();
        // Kill the scenario process if it hangs, because JUnit's timeout cannot interrupt a read
        // from a pipe.
        CompletableFuture.delayedExecutor(90, TimeUnit.MINUTES)
                .execute(scenarioProcess::destroyForcibly);
        assertThat(readResult()).isEqualTo("ready");
    }

    @AfterAll
    static void stop() {
        scenarioProcess.destroyForcibly().onExit().join();
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "VLAN")
    void scenarioPassesOnKvm(KvmScenarios.Scenario scenario) throws IOException {
        assertScenarioPasses(scenario);
    }

    /**
     * This scenario needs a kernel with VLAN support, which the emulated host has but some test
     * machines lack.
     */
    @Test
    void vlanSurvivesMigrationAndTakeoverAndUplinkFailover() throws IOException {
        assertScenarioPasses(KvmScenarios.Scenario.VLAN);
    }

    private static void assertScenarioPasses(KvmScenarios.Scenario scenario) throws IOException {
        System.out.println("Scenario " + scenario);
        scenarioProcess.outputWriter().append(scenario + "\n").flush();

        assertThat(readResult()).as(scenario.name()).isEqualTo("passed");
    }

    private static String readResult() throws IOException {
        var output = scenarioProcess.inputReader();
        for (var line = output.readLine(); line != null; line = output.readLine()) {
            if (line.startsWith(KvmScenarios.RESULT_PREFIX)) {
                return line.substring(KvmScenarios.RESULT_PREFIX.length());
            }
            System.out.println(line);
        }
        return "the scenario process exited";
    }
}
