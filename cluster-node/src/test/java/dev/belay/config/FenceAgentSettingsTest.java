package dev.belay.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.ServerName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FenceAgentSettingsTest {
    @TempDir
    @SuppressWarnings("NullAway.Init")
    Path directory;

    /** The config parser must not normalize values that look like numbers or booleans. */
    @Test
    void preservesOptionValuesVerbatim() throws IOException {
        var agent =
                loadAgent(
                        """
                        program = /usr/sbin/fence_ipmilan
                        options {
                          ip = 10.0.1.11, password = 0123, version = 1.50, big = 1e3, long = 12345678901234567890
                          lanplus = 1, ssl = yes, secure = true, plug = 007 a, "odd.name" = "a = b", id = 0x1F, less = -0
                        }
                        """);

        assertThat(agent.options())
                .containsExactlyInAnyOrderEntriesOf(
                        Map.ofEntries(
                                Map.entry("ip", "10.0.1.11"),
                                Map.entry("password", "0123"),
                                Map.entry("version", "1.50"),
                                Map.entry("big", "1e3"),
                                Map.entry("long", "12345678901234567890"),
                                Map.entry("lanplus", "1"),
                                Map.entry("ssl", "yes"),
                                Map.entry("secure", "true"),
                                Map.entry("plug", "007 a"),
                                Map.entry("odd.name", "a = b"),
                                Map.entry("id", "0x1F"),
                                Map.entry("less", "-0")));
    }

    @Test
    void timeoutDefaultsTo60SecondsAndIsConfigurable() throws IOException {
        assertThat(loadAgent("program = /bin/true").timeout()).isEqualTo(Duration.ofSeconds(60));
        assertThat(loadAgent("program = /bin/true, timeout = 3m").timeout())
                .isEqualTo(Duration.ofMinutes(3));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "timeout = 20s                                  | belay.fencing.agents.alpha.program",
                "program = \"\"                                 | belay.fencing.agents.alpha.program",
                "program = /bin/true, ip = 10.0.0.1             | belay.fencing.agents.alpha.ip",
                "program = /bin/true, timeout = 0s              | belay.fencing.agents.alpha.timeout",
                "program = /bin/true, options { plug = [1, 2] } | belay.fencing.agents.alpha.options.plug"
            })
    void rejectsInvalidSettingAndReportsItsPath(String agentConfig, String settingPath) {
        assertThatThrownBy(() -> loadAgent(agentConfig))
                .isInstanceOf(InvalidConfigException.class)
                .hasMessageContainingAll("node.conf", settingPath);
    }

    private FenceAgentSettings loadAgent(String agentConfig) throws IOException {
        var file = directory.resolve("node.conf");
        Files.writeString(
                file,
                """
                belay.node.name = alpha
                belay.cluster.nodes = [ { name = alpha, address = 127.0.0.1, role = server } ]
                belay.fencing.agents.alpha {
                %s
                }
                """
                        .formatted(agentConfig));
        return Objects.requireNonNull(
                NodeSettings.load(file).fenceAgents().agents().get(new ServerName("alpha")));
    }
}
