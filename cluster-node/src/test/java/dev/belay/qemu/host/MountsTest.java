package dev.belay.qemu.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class MountsTest {
    @Test
    void unreadableMountTableCountsAsNotMounted() {
        var mounts =
                Mounts.of(
                        List.of("/dev/sda1 / ext4 defaults", "nas:/vms /srv/vms nfs4 hard"),
                        List.of());

        assertThat(mounts.findMissingMount(Path.of("/srv/vms/web"))).contains(Path.of("/srv/vms"));
        assertThat(mounts.findMissingMount(Path.of("/var/lib/belay"))).isEmpty();
    }
}
