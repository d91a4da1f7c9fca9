package dev.belay.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Edits backups as someone with access to their storage could (safety rule 50). */
class UntrustedBackupTest {
    private final Path target;
    private final Path elsewhere;
    private final BackupDirectory backup;
    private final Path image;

    UntrustedBackupTest(@TempDir Path target, @TempDir Path elsewhere) throws IOException {
        this.target = target;
        this.elsewhere = elsewhere;
        backup = save("web-1", "manual");
        image = backup.path().resolve("root.qcow2");
    }

    private BackupDirectory save(String name, String series) throws IOException {
        new TestBackups(target).saveAndPrune(name, TestBackups.context("a", "1", series), 0);
        return new BackupDirectory(target.resolve(name));
    }

    private void assertRefused(String reason) {
        var verification = BackupVerification.verify(backup, _ -> {});
        assertThat(verification.result()).isEqualTo(BackupVerification.Integrity.DAMAGED);
        assertThat(String.join("; ", verification.problems())).contains(reason);
        assertThat(new KnownDamage().find(backup)).get().asString().contains(reason);
    }

    @Test
    void foreignBackingFileIsRefusedAndStartsNewChain() throws IOException {
        Files.write(image, TestBackups.headerWithBackingFile("/etc/shadow", "raw").array());
        TestBackups.updateChecksum(image);

        assertRefused("'/etc/shadow', which is not in its chain");
        var next =
                new TestBackups(target).begin("web-2", TestBackups.context("a", "1", "manual"), 0);
        assertThat(next.chooseParent()).get().asString().contains("/etc/shadow", "full backup");
        assertThat(next.backingImage("root")).isEmpty();
    }

    @Test
    void linkInPlaceOfImageIsRefused() throws IOException {
        Files.createSymbolicLink(image, Files.move(image, elsewhere.resolve("root.qcow2")));

        assertRefused("root.qcow2 is a symbolic link");
        assertThatThrownBy(() -> BackupImage.open(image))
                .hasMessageContaining("not a regular file");
    }

    @Test
    void linkInPlaceOfDirectoryIsNeitherReadNorEmptied() throws IOException {
        var moved = Files.move(backup.path(), elsewhere.resolve("web-1"));
        Files.createSymbolicLink(backup.path(), moved);

        assertRefused("symbolic link");
        assertThatThrownBy(() -> BackupImage.open(image))
                .hasMessageContaining("not a real directory");
        assertThatThrownBy(backup::delete).isInstanceOf(IOException.class);
        assertThat(moved.resolve("root.qcow2")).exists();
    }

    @Test
    void parentMustBeInSameSeries() throws IOException {
        save("web-0", "weekly");
        TestBackups.editManifest(backup.path(), manifest -> manifest.put("parent", "web-0"));
        assertRefused("web-0, which is not in its series");

        TestBackups.editManifest(backup.path(), manifest -> manifest.put("parent", "../web-0"));
        assertRefused("backup.json is invalid");
    }

    @Test
    void manifestMustNotListFileOutsideBackup() throws IOException {
        TestBackups.editManifest(
                backup.path(),
                manifest ->
                        manifest.withObjectProperty("files")
                                .putObject("../x")
                                .put("bytes", 1)
                                .put("sha256", "a"));

        assertRefused("backup.json is invalid");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "'kind': 'mirrored', 'image': '/root/.ssh/id_rsa'",
                "'kind': 'mirrored', 'path': '/etc/shadow'",
                "'kind': 'shared', 'path': '/etc/shadow'",
                "'kind': 'local', 'path': '/dev/sda', 'readOnly': false"
            })
    void specificationMustNotTakeSavedDiskFromElsewhere(String fields) throws IOException {
        var spec = backup.path().resolve(BackupDirectory.SPEC_FILE);
        Files.writeString(
                spec,
                "{'name': 'web', 'disks': [{'name': 'x', %s}]}"
                        .formatted(fields)
                        .replace('\'', '"'));
        TestBackups.updateChecksum(spec);

        assertRefused("the disk 'x' from outside the backup");
    }

    @Test
    void restoredImageStaysUntrustedWhenFilesBesideItVanish() throws IOException {
        var savedSpec = backup.specification().orElseThrow();
        savedSpec.withObject("/disks/0").put("format", "raw");
        var disk = backup.specWithImagePaths(savedSpec, backup.path()).at("/disks/0");
        Files.delete(backup.path().resolve(BackupDirectory.MANIFEST_FILE));

        assertThat(disk.path("format").asString()).isEqualTo("qcow2");
        assertThat(Path.of(disk.path("image").asString())).isEqualTo(image);
        assertThat(BackupImage.isInBackup(disk.path("image").asString())).isTrue();
        assertThat(BackupImage.isInBackup("/backup/web-20261223-031500/root.qcow2")).isTrue();
        assertThat(BackupImage.isInBackup(image.toString())).isFalse();
    }
}
