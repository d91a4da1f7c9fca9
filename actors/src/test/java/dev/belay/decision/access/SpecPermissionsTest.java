package dev.belay.decision.access;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Samples;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SpecPermissionsTest {
    @ParameterizedTest
    @ValueSource(strings = {"/srv/db.raw", "/dev/vg/db", "rbd:vms/db", "lun:3600a0b8000000001"})
    void operatorOfSomeVmsCannotAttachAnyStorage(String path) {
        var disk = new DiskSpec("root", DiskKind.SHARED, Optional.of(path), "raw", 0);
        var spec = Samples.SPEC.withDisks(List.of(disk));

        var denial =
                SpecPermissions.check(
                        new Permissions(Role.OPERATOR, List.of("web*")),
                        spec,
                        Optional.empty(),
                        List.of(spec));

        assertThat(denial.orElseThrow().names()).containsExactly(path);
    }
}
