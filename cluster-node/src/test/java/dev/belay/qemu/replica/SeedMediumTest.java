package dev.belay.qemu.replica;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import dev.belay.model.CloudInit;
import dev.belay.model.CloudNetwork;
import dev.belay.model.NicSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The medium for cloud-init, read as a system reads any. */
class SeedMediumTest {
    private static final int BLOCK = 2048;
    private static final int VOLUME = 16 * BLOCK;
    private static final String SCRIPT = "#!/bin/sh\n" + "echo ü\n".repeat(1000);

    private static ByteBuffer medium(CloudInit wish) {
        return ByteBuffer.wrap(
                        SeedMedium.of(
                                VmSpec.of(new VmName("web"), 64).withCloudInit(Optional.of(wish))))
                .order(ByteOrder.LITTLE_ENDIAN);
    }

    private static String text(ByteBuffer medium, int at, int length) {
        var bytes = new byte[length];
        medium.get(at, bytes);
        return new String(bytes, StandardCharsets.UTF_8);
    }

    private static Map<String, String> files(ByteBuffer medium) {
        var found = new HashMap<String, String>();
        int entry = medium.getInt(VOLUME + 156 + 2) * BLOCK;
        while (medium.get(entry) != 0) {
            found.put(
                    text(medium, entry + 33, medium.get(entry + 32)),
                    text(medium, medium.getInt(entry + 2) * BLOCK, medium.getInt(entry + 10)));
            entry += medium.get(entry);
        }
        return found;
    }

    @Test
    void aGuestFindsItByItsNameAndReadsBothFiles() throws IOException {
        var wish =
                new CloudInit(
                        Optional.of("shop"),
                        List.of("ssh-ed25519 AAAA \"me\""),
                        Optional.of(SCRIPT),
                        Optional.empty());
        var medium = medium(wish);
        var files = files(medium);

        assertThat(text(medium, VOLUME, 7)).isEqualTo("\1CD001\1");
        assertThat(text(medium, VOLUME + 40, 32)).isEqualTo("CIDATA" + " ".repeat(26));
        assertThat(medium.getInt(VOLUME + 80) * BLOCK).isEqualTo(medium.capacity());
        assertThat(files).containsOnlyKeys("\0", "\1", "META-DATA.;1", "USER-DATA.;1");
        assertThat(files).containsEntry("USER-DATA.;1", SCRIPT);
        var about = new ObjectMapper().readTree(files.get("META-DATA.;1"));
        assertThat(about.path("instance-id").asText()).isEqualTo("web");
        assertThat(about.path("local-hostname").asText()).isEqualTo("shop");
        assertThat(about.path("public-keys").path(0).asText()).isEqualTo("ssh-ed25519 AAAA \"me\"");
    }

    @Test
    void itsBytesAreTheSameOnEachServer() {
        var wish = new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty());

        assertThat(medium(wish)).isEqualTo(medium(wish));
        assertThat(files(medium(wish)).get("META-DATA.;1")).contains("\"local-hostname\":\"web\"");
    }

    /** Otherwise cloud-init would begin anew on disks that are full of data. */
    @Test
    void aVmThatGoesOnWithDisksIsTheOneThatTheyKnow() {
        var wish =
                new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty())
                        .startedAs(new VmName("old"))
                        .startedAs(new VmName("later"));

        assertThat(files(medium(wish)).get("META-DATA.;1"))
                .contains("\"instance-id\":\"old\"", "\"local-hostname\":\"web\"");
    }

    @Test
    void onlyANewVmGetsNetworkFilesAndTheyFollowItsMac() {
        var wish = new CloudInit(Optional.empty(), List.of(), Optional.empty(), Optional.empty());
        var spec =
                VmSpec.of(new VmName("web"), 64)
                        .withCloudInit(Optional.of(wish))
                        .withNics(
                                List.of(new NicSpec("br0", "52:54:00:00:00:07", Optional.empty())))
                        .withCloudNetwork(
                                new CloudNetwork(
                                        Optional.of(true),
                                        Optional.empty(),
                                        Optional.of("192.0.2.7/24"),
                                        Optional.of("192.0.2.1"),
                                        List.of()));
        var files = files(ByteBuffer.wrap(SeedMedium.of(spec)).order(ByteOrder.LITTLE_ENDIAN));
        assertThat(files.get("NETWORK-CONFIG.;1"))
                .contains("52:54:00:00:00:07", "192.0.2.7/24", "192.0.2.1");
        assertThat(files.get("VENDOR-DATA.;1")).contains("boot]");
        assertThat(files).containsEntry("USER-DATA.;1", "#cloud-config\n{}\n");
        assertThat(files(medium(wish))).containsEntry("USER-DATA.;1", "#cloud-config\n").hasSize(4);
    }
}
