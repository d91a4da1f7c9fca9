package dev.belay.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Checks what {@code vm backups --remove-damaged} removes. */
class BackupListTest {
    private static ObjectNode intact(String name) {
        var row = JsonNodeFactory.instance.objectNode();
        row.putArray("servers").add("alpha");
        return row.put("vm", "web").put("vmId", "1").put("folder", "/backup/" + name);
    }

    private static ObjectNode damaged(String name) {
        return intact(name).put("problem", "root.qcow2 is missing");
    }

    private static List<String> select(ObjectNode... rows) {
        return BackupList.selectDamaged(List.of(rows)).stream()
                .map(row -> row.path("folder").asString())
                .toList();
    }

    @Test
    void selectsEachDamagedBackupOnce() {
        assertThat(select(damaged("c"), damaged("b"), damaged("b"), intact("a")))
                .containsExactly("/backup/c", "/backup/b");
    }

    @Test
    void keepsBackupThatOneServerCanReadOrWhoseServerIsDown() {
        var unavailable = damaged("b");
        unavailable.putArray("servers");

        assertThat(select(unavailable, damaged("a"), intact("a"))).isEmpty();
    }

    @Test
    void refusesIfSameVmHasNoIntactBackup() {
        assertThatThrownBy(() -> select(damaged("b"), intact("a").put("vmId", "2")))
                .hasMessageContaining("No intact backup of web");
    }
}
