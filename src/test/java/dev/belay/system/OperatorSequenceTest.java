package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * Runs an operator's actions in a random order, and compares the cluster with a model after each.
 * Every round has each action once. Choose another order with {@code -Dbelay.seed}.
 */
@Tag("backup")
class OperatorSequenceTest {
    @RegisterExtension
    static final LabExtension LAB =
            new LabExtension("operator", options -> options.withFakeClock(true));

    private final ClusterDriver cluster = new ClusterDriver(LAB.lab());

    @Test
    @Timeout(value = 90, unit = TimeUnit.MINUTES)
    void everyVmStaysTheSameVm(@TempDir Path directory) throws IOException {
        long seed = Long.getLong("belay.seed", 107);
        var random = new Random(seed);
        var model = new OperatorModel(random);
        var operator = new OperatorActions(cluster, model, directory);
        cluster.belay("cluster capacity --enforce");
        operator.create();
        for (int round = 0; round < DeepMode.select(3, 15); round++) {
            var actions = new ArrayList<>(operator.all().entrySet());
            Collections.shuffle(actions, random);
            for (var action : actions) {
                var vm = model.pick(model.existing);
                System.out.printf(
                        "=== seed %d, round %d: %s (%s)%n", seed, round, action.getKey(), vm.name);
                action.getValue().run(vm);
                model.existing.forEach(operator::awaitSettled);
                await().atMost(Duration.ofSeconds(30))
                        .untilAsserted(() -> assertClusterMatches(model));
            }
        }
    }

    private void assertClusterMatches(OperatorModel model) throws IOException {
        var lab = cluster.lab();
        assertThat(
                        lab.get("/api/v1/vms")
                                .orElseThrow()
                                .valueStream()
                                .map(vm -> vm.path("name").asString()))
                .containsExactlyInAnyOrderElementsOf(
                        model.existing.stream().map(vm -> vm.name).toList());
        var files = lab.get("/api/v1/disks").orElseThrow().path("disks");
        var ownedFiles = new ArrayList<Path>();
        for (var vm : model.existing) {
            var copies =
                    files.valueStream()
                            .filter(file ->
                                    file.path("explanation")
                                                    .asString()
                                                    .startsWith(
                                                            "In use by VM '%s'".formatted(vm.name))
                                            && file.path("newest").asBoolean())
                            .map(file -> Path.of(file.path("path").asString()))
                            .toList();
            assertThat(copies)
                    .as("the up-to-date copies of %s in %s", vm.name, files)
                    .hasSize(vm.hasDisks ? 2 * (1 + vm.addedDisks) : 0);
            for (var copy : copies.stream().filter(file -> file.endsWith("data.raw")).toList()) {
                assertThat(readData(copy)).as("%s in %s", vm.name, copy).isEqualTo(vm.data);
            }
            ownedFiles.addAll(copies);
            assertBackupsMatch(vm);
        }
        assertThat(ownedFiles).doesNotHaveDuplicates();
    }

    private void assertBackupsMatch(OperatorModel.Machine vm) {
        var listed = cluster.lab().get("/api/v1/vms/" + vm.name + "/backups").orElseThrow();
        assertThat(
                        listed.valueStream()
                                .filter(backup -> backup.path("snapshot").asBoolean())
                                .map(backup -> backup.path("name").asString()))
                .as("the snapshots of " + vm.name)
                .containsExactlyElementsOf(List.copyOf(vm.dataBySnapshot.keySet()).reversed());
        assertThat(
                        listed.valueStream()
                                .filter(backup -> backup.path("series").asString().equals("manual"))
                                .map(backup -> backup.path("folder").asString()))
                .as("the backups of " + vm.name)
                .containsExactlyElementsOf(List.copyOf(vm.dataByBackup.keySet()).reversed());
    }

    private static String readData(Path disk) throws IOException {
        try (var file = new RandomAccessFile(disk.toFile(), "r")) {
            var sector = new byte[512];
            file.seek(OperatorActions.DATA_OFFSET);
            file.readFully(sector);
            return new String(sector, StandardCharsets.US_ASCII).replaceFirst("(?s)[\n\0].*", "");
        }
    }
}
