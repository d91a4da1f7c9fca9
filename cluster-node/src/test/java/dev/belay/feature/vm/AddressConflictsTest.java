package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.http.Caller;
import dev.belay.model.VmName;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.VmSpec;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class AddressConflictsTest {
    private static final VmSpec WEB = vm("web", "br0", "52:54:00:00:00:01", "192.0.2.7");

    @Test
    void warnsAboutConflictsOnlyOnSameBridge() {
        assertThat(conflictsWithWeb(vm("two", "br0", "52:54:00:00:00:02", "192.0.2.7")))
                .singleElement()
                .asString()
                .contains("VM 'web'", "192.0.2.7");
        assertThat(conflictsWithWeb(vm("two", "br1", "52:54:00:00:00:01", "192.0.2.7"))).isEmpty();
        assertThat(conflictsWithWeb(vm("two", "br0", "52:54:00:00:00:02", "192.0.2.8"))).isEmpty();
        assertThat(conflictsWithWeb(WEB)).as("a VM does not conflict with itself").isEmpty();
    }

    private static List<String> conflictsWithWeb(VmSpec spec) {
        return AddressConflicts.warnings(spec, Stream.of(WEB), Caller.ROOT);
    }

    private static VmSpec vm(String name, String bridge, String mac, String address) {
        return VmSpec.of(new VmName(name), 64)
                .withNics(List.of(new NicSpec(bridge, mac, Optional.of(address))))
                .withPriority(0);
    }
}
