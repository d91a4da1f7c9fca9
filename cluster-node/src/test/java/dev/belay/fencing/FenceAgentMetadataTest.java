package dev.belay.fencing;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.fencing.FenceAgentMetadata.Said;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FenceAgentMetadataTest {
    private static final String CAN =
            "<resource-agent name=\"fence_it\"><actions><action name=\"off\"/><action name=\"reboot\"/></actions></resource-agent>";

    @Test
    void theListOfActionsTells() {
        assertThat(FenceAgentMetadata.read("<?xml version=\"1.0\" ?>\n" + CAN))
                .contains(new Said("fence_it", Set.of("off", "reboot")));
        assertThat(FenceAgentMetadata.read(CAN).orElseThrow().leavesServersRunning()).isFalse();
        assertThat(
                        FenceAgentMetadata.read(CAN.replace("reboot", "on"))
                                .orElseThrow()
                                .leavesServersRunning())
                .isTrue();
    }

    @Test
    void halfAListTellsNothing() {
        assertThat(FenceAgentMetadata.read("")).isEmpty();
        assertThat(FenceAgentMetadata.read("cannot do 'metadata'")).isEmpty();
        assertThat(FenceAgentMetadata.read(CAN.substring(0, CAN.indexOf("reboot")))).isEmpty();
    }

    @Test
    void noFileIsReadForIt(@TempDir Path folder) throws Exception {
        var file = Files.writeString(folder.resolve("actions"), "<action name=\"reboot\"/>");

        assertThat(
                        FenceAgentMetadata.read(
                                "<resource-agent/><!DOCTYPE a [<!ENTITY e SYSTEM \"%s\">]><actions>&e;</actions>"
                                        .formatted(file.toUri())))
                .isEmpty();
    }
}
