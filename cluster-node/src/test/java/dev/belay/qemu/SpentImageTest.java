package dev.belay.qemu;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.qemu.disk.LegFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An image that is gone keeps a VM only from where its disk is not. */
class SpentImageTest {
    @TempDir private Path folder;

    @Test
    void whoHasTheDiskNeedsNoImage() throws IOException {
        var settings = NoQemu.in(folder, Optional.empty());
        var legs = new LegFiles(settings);
        var check = new SpecCheck(new Installation(settings));
        var image = folder.resolve("gone.raw").toString();
        var spec =
                VmSpec.of(new VmName("web"), 128)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.MIRRORED,
                                                Optional.of(image),
                                                "raw",
                                                0)))
                        .withPriority(0);
        assertThat(check.problems(legs.withoutSpentImages(spec)))
                .singleElement()
                .asString()
                .contains(image);

        var own = Files.createDirectories(legs.paths().root().resolve("web"));
        Files.writeString(own.resolve("root.raw"), "its bytes");
        assertThat(check.problems(legs.withoutSpentImages(spec))).isEmpty();

        Files.writeString(
                own.resolve("mark.json"),
                "{\"kind\":\"UNUSED\",\"epoch\":{\"value\":1},\"disks\":[\"root\"]}");
        assertThat(check.problems(legs.withoutSpentImages(spec)))
                .as("it is made anew for a guest that has not run")
                .isNotEmpty();
    }
}
