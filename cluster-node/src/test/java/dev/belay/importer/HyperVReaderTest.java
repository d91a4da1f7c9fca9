package dev.belay.importer;

import static dev.belay.importer.SampleDescriptions.MINIMAL_VM;
import static dev.belay.importer.SampleDescriptions.UUID;
import static dev.belay.importer.SampleDescriptions.expectImportError;
import static dev.belay.importer.SampleDescriptions.hyperVSettings;
import static dev.belay.importer.SampleDescriptions.parseSingleVm;
import static dev.belay.importer.SampleDescriptions.warnings;
import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.importer.ForeignVm.Disk;
import dev.belay.model.spec.Firmware;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/**
 * A VMCX file is Hyper-V's binary VM configuration. Its object list points to key tables, which
 * hold the settings.
 */
@SuppressWarnings("ByteBufferBackingArray") // Every buffer here covers a whole array.
class HyperVReaderTest {
    private final ForeignVm vm = parseSingleVm(VmcxWriter.write(hyperVSettings()));

    @Test
    void binaryAndXmlFormatsYieldSameVm() {
        assertThat(parseSingleVm(TestVmDescriptions.hyperVXml(hyperVSettings()))).isEqualTo(vm);
    }

    @Test
    void generation2VmUsesUefi() {
        assertThat(vm.firmware()).isEqualTo(Firmware.UEFI_SECURE);
        assertThat(vm.tpm()).isTrue();
        assertThat(vm.uuid()).contains(UUID);
        assertThat(vm.memoryMiB()).isEqualTo(768);
    }

    @Test
    void ordersControllersByManifestAndDrivesByNumber() {
        assertThat(vm.disks())
                .extracting(Disk::id)
                .containsExactly("scsi0:2", "scsi0:10", "scsi1:0");
        assertThat(vm.disks().getFirst().location())
                .isEqualTo(
                        new ForeignVm.ImageFile(
                                "C:\\VMs\\system_1.avhdx", Optional.empty(), false));
    }

    @Test
    void warnsAboutFeaturesThatAreNotImported() {
        assertThat(warnings(vm))
                .contains("'setup.iso'", "Snapshots", "Dynamic memory")
                .contains("cannot read", "--network SOURCE=BRIDGE:VLAN");
    }

    @Test
    void rejectsSavedStateFile() {
        assertThat(expectImportError(VmcxWriter.write(Map.of("savedstate/type", "Normal"))))
                .contains("Virtual Machines");
    }

    @Test
    void rejectsUnknownFormatVersion() {
        assertThat(expectImportError(minimalVmcx().putInt(10, 0x500).array())).contains("0x500");
    }

    @Test
    void readsNewestVersionOfKeyTable() {
        var oldFile = MINIMAL_VM.vmcx();
        var settings = MINIMAL_VM.hyperVSettings();
        settings.put("settings/memory/bank/size", 999);
        var newFile = VmcxWriter.write(settings);
        int length = newFile.length - VmcxWriter.KEY_TABLE_OFFSET;
        var file = ByteBuffer.allocate(oldFile.length + length).order(ByteOrder.LITTLE_ENDIAN);
        file.put(oldFile).put(newFile, VmcxWriter.KEY_TABLE_OFFSET, length);
        addObjectListEntries(file, 1, 2, oldFile.length, length);

        assertThat(parseSingleVm(file.putShort(oldFile.length + 4, (short) 2).array()).memoryMiB())
                .isEqualTo(999);
        assertThat(parseSingleVm(file.putShort(oldFile.length + 4, (short) 0).array()).memoryMiB())
                .isEqualTo(768);
    }

    @Test
    void readsSelfReferencingObjectListOnce() {
        var file = minimalVmcx();
        addObjectListEntries(file, 1, 1, VmcxWriter.OBJECT_LIST_OFFSET, 0x1000);

        assertThat(parseSingleVm(file.array()).disks()).hasSize(1);
    }

    @Test
    void rejectsOverlappingKeyTables() {
        var file = minimalVmcx();
        addObjectListEntries(
                file,
                100,
                2,
                VmcxWriter.KEY_TABLE_OFFSET,
                file.limit() - VmcxWriter.KEY_TABLE_OFFSET);

        assertThat(expectImportError(file.array())).contains("overlap");
    }

    @Test
    void rejectsKeyThatIsItsOwnParent() {
        var file = minimalVmcx().putShort(VmcxWriter.FIRST_KEY_OFFSET + 6, (short) 1);

        assertThat(expectImportError(file.putInt(VmcxWriter.FIRST_KEY_OFFSET + 8, 10).array()))
                .contains("not connected");
    }

    @Test
    void rejectsOutOfBoundsCountsAndOffsets() {
        assertThat(
                        expectImportError(
                                minimalVmcx()
                                        .putInt(VmcxWriter.OBJECT_LIST_OFFSET + 4, -1)
                                        .array()))
                .contains("out of bounds");
        assertThat(
                        expectImportError(
                                minimalVmcx()
                                        .putLong(VmcxWriter.OBJECT_LIST_OFFSET + 13, Long.MAX_VALUE)
                                        .array()))
                .contains("out of bounds");
    }

    private static ByteBuffer minimalVmcx() {
        return ByteBuffer.wrap(MINIMAL_VM.vmcx()).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Adds {@code count} identical entries. Type 1 is another object list, and type 2 is a key
     * table.
     */
    private static void addObjectListEntries(
            ByteBuffer file, int count, int type, int offset, int length) {
        file.putInt(VmcxWriter.OBJECT_LIST_OFFSET + 4, 1 + count)
                .position(VmcxWriter.OBJECT_LIST_OFFSET + 8 + 18);
        for (int i = 0; i < count; i++) {
            VmcxWriter.writeObjectEntry(file, type, offset, length);
        }
    }
}
