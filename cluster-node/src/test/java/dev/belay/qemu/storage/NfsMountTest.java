package dev.belay.qemu.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class NfsMountTest {
    static final String MOUNTS =
            """
            device /dev/vda mounted on / with fstype ext4
            device nas:/vms mounted on /srv/my\\040vms with fstype nfs4 statvers=1.1
            \topts:\trw,%s,proto=tcp
            \tnfsv4:\tbm0=0xfdffbfff,sessions,lease_time=20,lease_expired=0
            device tmpfs mounted on /srv/my\\040vms/local with fstype tmpfs
            """;

    private static NfsMount mount(String options) {
        return NfsMount.find(MOUNTS.formatted(options), "/srv/my vms/web.raw").orElseThrow();
    }

    @Test
    void findsInnermostMountAndItsLease() {
        assertThat(mount("vers=4.2").lockLease()).isEqualTo(Duration.ofSeconds(20));
        assertThat(NfsMount.find(MOUNTS, "/srv/my vms/local/web.raw")).isEmpty();
        assertThat(NfsMount.find(MOUNTS, "/srv/my vms2/web.raw")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"nolock", "local_lock=all", "local_lock=posix", "vers=3", "soft", "softerr"})
    void namesUnsafeOption(String option) {
        assertThat(mount(option).hazard(false).orElseThrow())
                .contains("/srv/my vms", option + ",", "vers=4.2,hard");
    }

    @Test
    void safeMountIsUnsafeOnlyIfLostLocksAreRecovered() {
        var mount = mount("vers=4.2,hard,softreval,local_lock=flock");

        assertThat(mount.hazard(false)).isEmpty();
        assertThat(mount.hazard(true).orElseThrow()).contains("recover_lost_locks");
    }
}
