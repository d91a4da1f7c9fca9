package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.input.Mappers;
import dev.belay.model.VmName;
import dev.belay.model.spec.CloudInit;
import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Reads the cloud-init seed as an ordinary ISO 9660 image, as a guest would. */
class CloudInitSeedIsoTest {
    private static final int BLOCK_BYTES = 2048;
    private static final int VOLUME_DESCRIPTOR_OFFSET = 16 * BLOCK_BYTES;
    private static final String SCRIPT = "#!/bin/sh\n" + "echo ü\n".repeat(1000);

    private static ByteBuffer buildIso(CloudInit cloudInit) {
        return ByteBuffer.wrap(
                        CloudInitSeedIso.build(
                                VmSpec.of(new VmName("web"), 64)
                                        .withCloudInit(Optional.of(cloudInit))))
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    private static String readText(ByteBuffer iso, int offset, int length) {
        var bytes = new byte[length];
        iso.get(offset, bytes);
        return new String(bytes, StandardCharsets.UTF_8);
    }

    /**
     * Returns the contents of the root directory's entries by name. ISO 9660 encodes the names "."
     * and ".." as the bytes 0 and 1.
     */
    private static Map<String, String> readFiles(ByteBuffer iso) {
        var contents = new HashMap<String, String>();
        int entryOffset = iso.getInt(VOLUME_DESCRIPTOR_OFFSET + 156 + 2) * BLOCK_BYTES;
        while (iso.get(entryOffset) != 0) {
            contents.put(
                    readText(iso, entryOffset + 33, iso.get(entryOffset + 32)),
                    readText(
                            iso,
                            iso.getInt(entryOffset + 2) * BLOCK_BYTES,
                            iso.getInt(entryOffset + 10)));
            entryOffset += iso.get(entryOffset);
        }
        return contents;
    }

    @Test
    void isoIsLabeledCidataAndContainsMetaDataAndUserData() throws IOException {
        var cloudInit =
                new CloudInit(
                        Optional.of("shop"),
                        List.of("ssh-ed25519 AAAA \"me\""),
                        Optional.of(SCRIPT),
                        Optional.empty());
        var iso = buildIso(cloudInit);
        var files = readFiles(iso);

        assertThat(readText(iso, VOLUME_DESCRIPTOR_OFFSET, 7)).isEqualTo("\1CD001\1");
        assertThat(readText(iso, VOLUME_DESCRIPTOR_OFFSET + 40, 32))
                .isEqualTo("CIDATA" + " ".repeat(26));
        assertThat(iso.getInt(VOLUME_DESCRIPTOR_OFFSET + 80) * BLOCK_BYTES)
                .isEqualTo(iso.capacity());
        assertThat(files).containsOnlyKeys("\0", "\1", "META-DATA.;1", "USER-DATA.;1");
        assertThat(files).containsEntry("USER-DATA.;1", SCRIPT);
        var metaData = Mappers.PLAIN.readTree(files.get("META-DATA.;1"));
        assertThat(metaData.path("instance-id").asString()).isEqualTo("web");
        assertThat(metaData.path("local-hostname").asString()).isEqualTo("shop");
        assertThat(metaData.path("public-keys").path(0).asString())
                .isEqualTo("ssh-ed25519 AAAA \"me\"");
    }

    @Test
    void contentIsDeterministic() {
        var cloudInit =
                new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty());

        assertThat(buildIso(cloudInit)).isEqualTo(buildIso(cloudInit));
        assertThat(readFiles(buildIso(cloudInit)).get("META-DATA.;1"))
                .contains("\"local-hostname\":\"web\"");
    }

    /**
     * If a VM reuses another VM's disks, a new instance ID would make cloud-init repeat its
     * first-boot setup.
     */
    @Test
    void keepsOriginalInstanceIdWhenDisksAreInherited() {
        var cloudInit =
                new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty())
                        .withDefaultInstanceId(new VmName("old"))
                        .withDefaultInstanceId(new VmName("later"));

        assertThat(readFiles(buildIso(cloudInit)).get("META-DATA.;1"))
                .contains("\"instance-id\":\"old\"", "\"local-hostname\":\"web\"");
    }

    @Test
    void addsNetworkFilesOnlyWhenCloudNetworkIsSet() {
        var cloudInit =
                new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty());
        var spec =
                VmSpec.of(new VmName("web"), 64)
                        .withCloudInit(Optional.of(cloudInit))
                        .withNics(
                                List.of(new NicSpec("br0", "52:54:00:00:00:07", Optional.empty())))
                        .withCloudNetwork(
                                new CloudNetwork(
                                        Optional.of(true),
                                        Optional.empty(),
                                        Optional.of("192.0.2.7/24"),
                                        Optional.of("192.0.2.1"),
                                        List.of()));
        var files =
                readFiles(
                        ByteBuffer.wrap(CloudInitSeedIso.build(spec))
                                .order(ByteOrder.LITTLE_ENDIAN));
        assertThat(files.get("NETWORK-CONFIG.;1"))
                .contains("52:54:00:00:00:07", "192.0.2.7/24", "192.0.2.1");
        assertThat(files.get("VENDOR-DATA.;1")).contains("boot]");
        assertThat(files).containsEntry("USER-DATA.;1", "#cloud-config\n{}\n");
        assertThat(readFiles(buildIso(cloudInit)))
                .containsEntry("USER-DATA.;1", "#cloud-config\n")
                .hasSize(4);
    }
}
