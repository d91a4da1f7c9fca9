package dev.belay.foreign;

import static dev.belay.foreign.Samples.SMALL;
import static dev.belay.foreign.Samples.UUID;
import static dev.belay.foreign.Samples.hyperV;
import static dev.belay.foreign.Samples.only;
import static dev.belay.foreign.Samples.refusal;
import static dev.belay.foreign.Samples.warnings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.foreign.ForeignVm.Disk;
import dev.belay.model.Firmware;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

@SuppressWarnings("ByteBufferBackingArray") // Every buffer here covers a whole array.
class HyperVTest {
    private final ForeignVm vm = only(VmcxWriter.write(hyperV()));

    @Test
    void theBinaryFormatAndXmlGiveTheSameVm() {
        assertThat(only(ForeignFiles.hyperVXml(hyperV()))).isEqualTo(vm);
    }

    @Test
    void generationTwoIsUefi() {
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
        assertThat(vm.memoryMiB()).isEqualTo(768);
    }

    @Test
    void controllersFollowTheManifestAndDrivesTheirNumbers() {
        assertThat(vm.disks())
                .extracting(Disk::id)
                .containsExactly("scsi0:2", "scsi0:10", "scsi1:0");
        assertThat(vm.disks().getFirst().origin())
                .isEqualTo(new ForeignVm.File("C:\\VMs\\system_1.avhdx", Optional.empty(), false));
    }

    @Test
    void warningsSayWhatIsLeftBehind() {
        assertThat(warnings(vm))
                .contains("'setup.iso'", "Snapshots", "Dynamic memory")
                .contains("cannot read", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void aStateFileIsRefused() {
        assertThat(refusal(VmcxWriter.write(Map.of("savedstate/type", "Normal"))))
                .contains("Virtual Machines");
    }

    @Test
    void anUnknownVersionIsRefused() {
        assertThat(refusal(small().putInt(10, 0x500).array())).contains("0x500");
    }

    @Test
    void theNewestCopyOfATableIsRead() {
        var old = SMALL.vmcx();
        var settings = SMALL.hyperV();
        settings.put("settings/memory/bank/size", 999);
        var newer = VmcxWriter.write(settings);
        int length = newer.length - VmcxWriter.TABLE;
        var file = ByteBuffer.allocate(old.length + length).order(ByteOrder.LITTLE_ENDIAN);
        file.put(old).put(newer, VmcxWriter.TABLE, length);
        addObjects(file, 1, 2, old.length, length);

        assertThat(only(file.putShort(old.length + 4, (short) 2).array()).memoryMiB())
                .isEqualTo(999);
        assertThat(only(file.putShort(old.length + 4, (short) 0).array()).memoryMiB())
                .isEqualTo(768);
    }

    @Test
    void anObjectListThatNamesItselfIsReadOnce() {
        var file = small();
        addObjects(file, 1, 1, VmcxWriter.LIST, 0x1000);

        assertThat(only(file.array()).disks()).hasSize(1);
    }

    @Test
    void overlappingTablesAreRefused() {
        var file = small();
        addObjects(file, 100, 2, VmcxWriter.TABLE, file.limit() - VmcxWriter.TABLE);

        assertThat(refusal(file.array())).contains("overlap");
    }

    @Test
    void aKeyThatIsItsOwnParentIsRefused() {
        var file = small().putShort(VmcxWriter.FIRST_KEY + 6, (short) 1);

        assertThat(refusal(file.putInt(VmcxWriter.FIRST_KEY + 8, 10).array()))
                .contains("not connected");
    }

    @Test
    void hugeCountsAndOffsetsAreRefused() {
        assertThat(refusal(small().putInt(VmcxWriter.LIST + 4, -1).array()))
                .contains("out of bounds");
        assertThat(refusal(small().putLong(VmcxWriter.LIST + 13, Long.MAX_VALUE).array()))
                .contains("out of bounds");
    }

    private static ByteBuffer small() {
        return ByteBuffer.wrap(SMALL.vmcx()).order(ByteOrder.LITTLE_ENDIAN);
    }

    private static void addObjects(ByteBuffer file, int count, int type, int offset, int length) {
        file.putInt(VmcxWriter.LIST + 4, 1 + count).position(VmcxWriter.LIST + 8 + 18);
        for (int k = 0; k < count; k++) {
            VmcxWriter.addObject(file, type, offset, length);
        }
    }
}
