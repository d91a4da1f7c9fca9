package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.Lab;
import dev.belay.lab.TestVm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Fails a power supply and a fan in OpenIPMI's simulator, which only the server alpha has. */
@Tag("alerts")
class ServerHardwareTest {
    private static final Path FILES = Path.of("resources/bmc").toAbsolutePath();
    private static final Path COMMANDS =
            Path.of(String.valueOf(System.getenv("BELAY_RECEIVERS")), "commands");

    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension(
                    "hardware",
                    options ->
                            options.withEnvironment(
                                            Map.of("PATH", COMMANDS + ":" + System.getenv("PATH")))
                                    .withSettings(
                                            "belay.bmc { address = \"ipmi://127.0.0.1\", user = monitor, password-file = \"%s\", interval = 3s }"
                                                    .formatted(FILES.resolve("password"))));

    private final Lab lab = LAB.lab();
    private final ClusterDriver cluster = new ClusterDriver(lab);

    @Test
    void serverThatIsOneFaultFromFailingKeepsItsVmsAndGetsNoMore(@TempDir Path state)
            throws IOException {
        cluster.finishUpdate();
        setSensors(state, 1, 50);
        var simulator =
                Script.processBuilder(
                                "ip",
                                "netns",
                                "exec",
                                lab.namespace("alpha"),
                                COMMANDS.resolve("ipmi_sim").toString(),
                                "-n",
                                "-c",
                                FILES.resolve("lan.conf").toString(),
                                "-f",
                                FILES.resolve("server.emu").toString(),
                                "-s",
                                state.toString())
                        .directory(state.toFile())
                        .redirectOutput(state.resolve("log").toFile())
                        .start();
        try {
            awaitComponents(
                    "alpha",
                    "POWER_SUPPLY PS1 Status HEALTHY",
                    "POWER_SUPPLY PS2 Status HEALTHY",
                    "FAN FAN1 HEALTHY");
            awaitComponents("bravo", "POWER_SUPPLY  UNKNOWN", "FAN  UNKNOWN");
            assertThat(createVmThatPrefersAlpha("old")).isEqualTo("alpha");
            long epoch = cluster.epoch("old");

            setSensors(state, 0b1001, 0);

            awaitComponents("alpha", "POWER_SUPPLY PS2 Status DEGRADED", "FAN FAN1 DEGRADED");
            assertThat(cluster.tryBelay("status").output().replaceAll("\\s+", " "))
                    .contains(
                            "Server alpha has lost redundancy",
                            "Power Supply AC lost",
                            "Check its cable",
                            "Replace the fan");
            assertThat(createVmThatPrefersAlpha("new")).isEqualTo("bravo");

            // Neither a hung controller nor a restart of the node hides the fault.
            Script.run("kill", "-STOP", String.valueOf(simulator.pid()));
            long pid = lab.nodeProcessId("alpha");
            lab.crashNodeProcess("alpha");
            await().atMost(ClusterDriver.TIMEOUT)
                    .ignoreExceptions()
                    .until(() -> lab.nodeProcessId("alpha") != pid);
            awaitComponents("alpha", "POWER_SUPPLY  UNKNOWN", "POWER_SUPPLY PS2 Status DEGRADED");
            Script.run("kill", "-CONT", String.valueOf(simulator.pid()));

            setSensors(state, 1, 50);

            awaitComponents("alpha", "POWER_SUPPLY PS2 Status HEALTHY", "FAN FAN1 HEALTHY");
            assertThat(cluster.tryBelay("status").output()).doesNotContain("redundancy");
            assertThat(cluster.epoch("old")).isEqualTo(epoch);
        } finally {
            simulator.destroyForcibly().onExit().join();
        }
    }

    private String createVmThatPrefersAlpha(String name) {
        lab.createVm(
                name,
                address -> {
                    var spec = TestVm.disklessSpec(name, address, "");
                    spec.putObject("placement").putArray("prefer").add("alpha");
                    return spec;
                });
        cluster.awaitRunning(name);
        return cluster.serverOf(name);
    }

    private static void setSensors(Path directory, int secondSupply, int fan) throws IOException {
        for (var sensor : Map.of("ps1", 1, "ps2", secondSupply, "fan", fan).entrySet()) {
            Files.move(
                    Files.writeString(directory.resolve("next"), sensor.getValue() + "\n"),
                    directory.resolve(sensor.getKey()),
                    StandardCopyOption.ATOMIC_MOVE);
        }
    }

    private void awaitComponents(String server, String... expected) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        cluster.node(server)
                                                .path("components")
                                                .valueStream()
                                                .map(part ->
                                                        "%s %s %s"
                                                                .formatted(
                                                                        part.path("kind")
                                                                                .asString(),
                                                                        part.path("name")
                                                                                .asString(),
                                                                        part.path("health")
                                                                                .asString())))
                                .as("%s", cluster.node(server).path("components"))
                                .contains(expected));
    }
}
