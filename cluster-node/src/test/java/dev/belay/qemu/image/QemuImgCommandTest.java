package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.TestProgram;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.nio.file.Path;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class QemuImgCommandTest {
    private static QemuSettings settingsWithFakeQemuImg(Path directory, String script) {
        var settings = TestSettings.builderIn(directory).build();
        TestProgram.writeScript(settings.qemuImg(), "#!/bin/sh\n" + script + "\n");
        return settings;
    }

    /**
     * An increment of 39 yields the maximum niceness of 19, whatever the test's own niceness is.
     */
    @Test
    void runsAtLowPriorityWithArgumentsInOrder(@TempDir Path directory) {
        var command =
                QemuImgCommand.convert(
                                settingsWithFakeQemuImg(directory, "printf '%s|' \"$@\"; nice"))
                        .withLowPriority("-n", "39")
                        .withoutSmallHoles()
                        .withDirectWrites(true)
                        .withArgs("my disk");
        assertThat(command.toTool().run().output())
                .isEqualTo("convert|-p|-S|1M|-t|none|my disk|19\n");
    }

    @Test
    void streamsExtentsSeparatelyFromWarnings(@TempDir Path directory) {
        var settings =
                settingsWithFakeQemuImg(
                        directory, "echo slow >&2; echo '[{\"start\":0},{\"start\":512}]'");
        var starts = new ArrayList<Integer>();
        var result =
                QemuImgCommand.of(settings, "map")
                        .toExtentReadingTool(extent -> starts.add(extent.path("start").asInt()))
                        .run();
        assertThat(starts).containsExactly(0, 512);
        assertThat(result.output()).isEqualTo("slow\n");
    }
}
