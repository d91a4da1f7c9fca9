package dev.belay.spec;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.vm.lifecycle.VmLevels;
import dev.belay.http.Json;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import java.io.IOException;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Tests the disk options {@code fastPath} and {@code preallocate}, and the NIC option {@code
 * vhost}.
 */
class IoOptionsTest {
    private static SpecParser.Result parse(String diskFields, String nicFields) throws IOException {
        return SpecReader.read(
                Json.MAPPER.readTree(
                        "{'name': 'web', 'memoryMiB': 64, 'disks': [{'name': 'root', 'sizeMiB': 8, %s}], 'nics': [{'bridge': 'br0' %s}]}"
                                .formatted(diskFields, nicFields)
                                .replace('\'', '"')));
    }

    private static VmSpec specWithMirroredDisk(String diskFields, String nicFields)
            throws IOException {
        return ((SpecParser.Parsed) parse("'kind': 'mirrored'" + diskFields, nicFields)).spec();
    }

    @Test
    void serializesOptionsOnlyWhenSet() throws IOException {
        assertThat(SpecFields.toJson(specWithMirroredDisk("", "")).toString())
                .doesNotContain("fastPath", "preallocate", "vhost");
        assertThat(
                        SpecFields.toJson(
                                        specWithMirroredDisk(
                                                ", 'fastPath': true, 'preallocate': true",
                                                ", 'vhost': true"))
                                .toString())
                .contains("\"fastPath\":true", "\"preallocate\":true", "\"vhost\":true");
    }

    @Test
    void rejectsOptionsInUnsupportedConfigurations() throws IOException {
        assertThat(
                        parse(
                                        "'kind': 'ephemeral', 'preallocate': true",
                                        ", 'vhost': true, 'model': 'e1000'")
                                .toString())
                .contains("not allowed for an ephemeral disk", "requires model: virtio");
        Map.of(
                        "fastPath",
                        specWithMirroredDisk(", 'fastPath': true", ""),
                        "vhost",
                        specWithMirroredDisk("", ", 'vhost': true"))
                .forEach((option, spec) -> {
                    assertThat(
                                    VmLevels.unsupportedReason(
                                            spec.withLevel(ProtectionLevel.COMPONENT)))
                            .isEmpty();
                    assertThat(
                                    VmLevels.unsupportedReason(
                                                    spec.withLevel(ProtectionLevel.SYSTEM))
                                            .orElseThrow())
                            .contains(option);
                });
    }
}
