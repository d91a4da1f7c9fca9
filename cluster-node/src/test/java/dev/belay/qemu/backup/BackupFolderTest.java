package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.model.VmName;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupFolderTest {
    @TempDir private Path around;

    private BackupFolder folder(String vm, int second) {
        return new BackupFolder(
                new VmName(vm), around.resolve("%s-20261223-0000%02d".formatted(vm, second)));
    }

    private void save(String vm, int second) throws IOException {
        var folder = folder(vm, second);
        folder.make();
        Files.writeString(folder.disk("root"), "bytes");
        folder.finish("{}");
    }

    private List<String> there() throws IOException {
        try (var files = Files.list(around)) {
            return files.map(file -> file.getFileName().toString()).sorted().toList();
        }
    }

    @Test
    void onlyTheNewestOfThisVmStayAndThoseThatARestoredOneNeeds() throws IOException {
        for (int second = 1; second <= 4; second++) {
            save("web", second);
            save("web-2", second);
        }
        Files.createDirectory(around.resolve("web-20261223-000000")); // somebody else's, and empty

        folder("web", 4).keepOnly(2, Set.of(around.resolve("web-20261223-000001").toString()));

        assertThat(there())
                .containsExactly(
                        "web-2-20261223-000001",
                        "web-2-20261223-000002",
                        "web-2-20261223-000003",
                        "web-2-20261223-000004",
                        "web-20261223-000000",
                        "web-20261223-000001",
                        "web-20261223-000003",
                        "web-20261223-000004");
    }

    @Test
    void aNeededOneStaysThoughALinkLeadsToIt(@TempDir Path elsewhere) throws IOException {
        for (int second = 1; second <= 4; second++) {
            save("web", second);
        }
        var link = Files.createSymbolicLink(elsewhere.resolve("backup"), around);
        var needed =
                Set.of(
                        around.resolve("web-20261223-000001").toString(),
                        link.resolve("web-20261223-000002").toString(),
                        "/not/on/this/server");

        new BackupFolder(new VmName("web"), link.resolve("web-20261223-000004"))
                .keepOnly(1, needed);

        assertThat(there())
                .containsExactly(
                        "web-20261223-000001", "web-20261223-000002", "web-20261223-000004");
    }

    @Test
    void whatATryLeftWhoseServerDiedGoesWithTheNextOne() throws IOException {
        var first = folder("web", 1);
        first.make();
        Files.writeString(first.disk("root"), "half");
        var longAgo = FileTime.from(Instant.now().minus(Duration.ofDays(1)));
        Files.setLastModifiedTime(first.disk("root"), longAgo);
        Files.setLastModifiedTime(first.unfinished(), longAgo);

        save("web", 2);

        assertThat(there()).containsExactly("web-20261223-000002");
    }

    /** It is that of the VM's other copy. */
    @Test
    void aBackupThatAnotherServerMakesJustNowStays() throws IOException {
        var other = folder("web", 1);
        other.make();

        save("web", 2);

        assertThat(there())
                .containsExactly("web-20261223-000001.unfinished", "web-20261223-000002");
    }

    @Test
    void aBackupThatIsBrokenOffLeavesNothing() throws IOException {
        var folder = folder("web", 1);
        folder.make();
        Files.writeString(folder.disk("root"), "half");

        folder.giveUp();

        assertThat(there()).isEmpty();
    }

    @Test
    void aPlaceThatIsNotThereIsRefused() {
        var nowhere = new BackupFolder(new VmName("web"), around.resolve("mount/web-1"));

        assertThatThrownBy(nowhere::make)
                .isInstanceOf(HypervisorException.class)
                .hasMessageContaining("there is no folder " + around.resolve("mount"));
    }
}
