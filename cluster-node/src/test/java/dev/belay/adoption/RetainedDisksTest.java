package dev.belay.adoption;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.decision.DiskHistory;
import dev.belay.decision.OrphanedDisks;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.libvirt.DomainDefinition;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests retained disks, the disk copies that Belay keeps after a libvirt VM has been removed from
 * the cluster. These copies supersede the VM's original disk files.
 */
class RetainedDisksTest {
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

    private final RetainedDisks retainedDisks =
            RetainedDisks.of(
                    WEB,
                    new OrphanedDisks(
                            List.of(mirroredDisk("vda"), mirroredDisk("vdc"), DiskSpec.TPM_STATE),
                            Set.of(new ServerName("alpha")),
                            List.of(new DiskHistory.EpochRange(Epoch.NONE, new Epoch(7))),
                            false),
                    new DomainDefinition(XML.formatted("/root", "/data")));

    private static DiskSpec mirroredDisk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    }

    private static VmSpec specWithFiles(String firstPath, String secondPath) {
        return VmSpec.of(WEB, 64)
                .withDisks(new DomainDefinition(XML.formatted(firstPath, secondPath)).disks());
    }

    @Test
    void supersedesFilesOnlyIfSpecUsesAnOriginalPath() {
        assertThat(retainedDisks.supersedesFilesOf(specWithFiles("/moved", "/data"))).isTrue();
        assertThat(
                        retainedDisks.supersedesFilesOf(
                                specWithFiles("/released-root", "/released-data")))
                .isFalse();
    }

    @Test
    void matchesDisksByPathAfterBusOrSlotChange() {
        assertThat(specWithFiles("/data", "/root").disks())
                .map(disk -> retainedDisks.replacementFor(disk).orElse(disk).name())
                .containsExactly("vdc", "sdb", "vda", "tpm-state");
    }

    @Test
    void rejectsDefinitionThatOmitsRetainedDisk() {
        assertThatThrownBy(() ->
                        retainedDisks.requireMatchingDisksIn(specWithFiles("/root", "/other")))
                .hasMessageContaining("removed.xml");
    }
}
