package dev.belay.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.backup.BackupDamage;
import dev.belay.decision.backup.SnapshotRecord;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BackupOwnerTest {
    private static final ServerName ALPHA = new ServerName("alpha");

    @ParameterizedTest
    @CsvSource({"1, 0, true", "1, 1, false", "2, 1, true"})
    void snapshotDoesNotDecideWhetherAllBackupsAreDamaged(
            int damaged, int damagedSnapshots, boolean expected) {
        var owner =
                new BackupOwner(
                        VmSpec.of(new VmName("web"), 64),
                        List.of("1"),
                        Optional.empty(),
                        List.of("/backup"),
                        Map.of("web-1", List.of(), "web-2", List.of()),
                        List.of(
                                new SnapshotRecord(
                                        "a",
                                        "1",
                                        "before",
                                        Instant.EPOCH,
                                        ALPHA,
                                        "/backup/web-2",
                                        "")),
                        List.of(
                                new BackupDamage(
                                        ALPHA,
                                        damaged,
                                        damagedSnapshots,
                                        "/backup/web-1",
                                        "missing")));

        assertThat(owner.hasOnlyDamagedBackups()).isEqualTo(expected);
    }
}
