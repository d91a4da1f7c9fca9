package dev.belay.foreign.libvirt;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.libvirt.Definition;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class EarlierDisksTest {
    private static final VmName WEB = new VmName("web");
    private static final String XML =
            """
            <domain><name>web</name><uuid>be1a9000-0000-4000-8000-000000000004</uuid><devices>
              <disk device='disk'><source file='%s'/><target dev='sda'/></disk>
              <disk device='disk'><source file='/tools'/><target dev='sdb'/><readonly/></disk>
              <disk device='disk'><source file='%s'/><target dev='sdc'/></disk>
              <tpm/>
            </devices></domain>
            """;

    private final EarlierDisks earlier =
            EarlierDisks.of(
                    WEB,
                    new Remains(
                            List.of(mirrored("vda"), mirrored("vdc"), DiskSpec.TPM_STATE),
                            Set.of(new ServerName("alpha")),
                            List.of(new Past.Span(Epoch.NONE, new Epoch(7))),
                            false),
                    new Definition(XML.formatted("/root", "/data")));

    private static DiskSpec mirrored(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    }

    private static VmSpec withFiles(String first, String second) {
        return VmSpec.of(WEB, 64).withDisks(new Definition(XML.formatted(first, second)).disks());
    }

    @Test
    void originalFilesAreOutdatedButReleasedOnesAreNot() {
        assertThat(earlier.supersede(withFiles("/moved", "/data"))).isTrue();
        assertThat(earlier.supersede(withFiles("/released-root", "/released-data"))).isFalse();
    }

    @Test
    void eachDiskFollowsItsFileToAnotherBusOrSlot() {
        assertThat(withFiles("/data", "/root").disks())
                .map(disk -> earlier.replacing(disk).orElse(disk).name())
                .containsExactly("vdc", "sdb", "vda", "tpm-state");
    }

    @Test
    void aDefinitionThatLacksOneOfTheDisksIsRefused() {
        assertThatThrownBy(() -> earlier.requireAllIn(withFiles("/root", "/other")))
                .hasMessageContaining("removed.xml");
    }
}
