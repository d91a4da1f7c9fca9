package dev.belay.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.fencing.FenceAgentMetadata.Descriptor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FenceAgentMetadataTest {
    private static final String POWER_AGENT_METADATA =
            "<resource-agent name=\"fence_it\"><actions><action name=\"off\"/><action name=\"reboot\"/></actions></resource-agent>";

    /** An agent that cannot reboot cuts off storage access instead of power. */
    @Test
    void agentWithoutRebootActionIsAssumedToLeaveServersRunning() {
        assertThat(FenceAgentMetadata.parse("<?xml version=\"1.0\" ?>\n" + POWER_AGENT_METADATA))
                .contains(new Descriptor("fence_it", Set.of("off", "reboot")));
        assertThat(
                        FenceAgentMetadata.parse(POWER_AGENT_METADATA)
                                .orElseThrow()
                                .leavesServersRunning())
                .isFalse();
        assertThat(
                        FenceAgentMetadata.parse(POWER_AGENT_METADATA.replace("reboot", "on"))
                                .orElseThrow()
                                .leavesServersRunning())
                .isTrue();
    }

    @Test
    void ignoresMissingOrTruncatedMetadata() {
        assertThat(FenceAgentMetadata.parse("")).isEmpty();
        assertThat(FenceAgentMetadata.parse("cannot do 'metadata'")).isEmpty();
        assertThat(
                        FenceAgentMetadata.parse(
                                POWER_AGENT_METADATA.substring(
                                        0, POWER_AGENT_METADATA.indexOf("reboot"))))
                .isEmpty();
    }

    @Test
    void doesNotResolveExternalEntities(@TempDir Path directory) throws Exception {
        var file = Files.writeString(directory.resolve("actions"), "<action name=\"reboot\"/>");

        assertThat(
                        FenceAgentMetadata.parse(
                                "<resource-agent/><!DOCTYPE a [<!ENTITY e SYSTEM \"%s\">]><actions>&e;</actions>"
                                        .formatted(file.toUri())))
                .isEmpty();
    }
}
