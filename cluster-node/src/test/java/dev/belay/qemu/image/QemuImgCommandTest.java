package dev.belay.qemu.image;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.TestProgram;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.TestSettings;
import java.nio.file.Path;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class QemuImgCommandTest {
    private static QemuSettings settingsWithFakeQemuImg(Path directory, String script) {
        var settings = TestSettings.builderIn(directory).build();
        TestProgram.writeScript(settings.qemuImg(), "#!/bin/sh\n" + script + "\n");
        return settings;
    }

    /**
     * The option "-n 39" yields the maximum niceness of 19, whatever the test's own niceness is.
     */
    @Test
    void runsAtLowPriorityWithArgumentsInOrder(@TempDir Path directory) {
        var command =
                QemuImgCommand.convert(
                                settingsWithFakeQemuImg(
                                        directory,
                                        "printf '%s|' \"$@\"; nice; cat /proc/self/oom_score_adj"))
                        .withLowPriority()
                        .withDirectWrites(true)
                        .withArgs("my disk");
        assertThat(command.toTool().run().output())
                .isEqualTo("convert|-p|-t|none|my disk|10\n500\n");
    }

    @ParameterizedTest
    @CsvSource({"10, 100, 100, 1M", "10, 100, 99, 64K", "10, 8000, 160, 1M", "10, 8000, 159, 64K"})
    void fillsSmallHolesOnlyIfFreeSpaceIsSufficient(
            long dataGiB, long diskGiB, long freeGiB, String minHoleSize, @TempDir Path directory) {
        var command =
                QemuImgCommand.of(settingsWithFakeQemuImg(directory, "printf '%s|' \"$@\""))
                        .withoutSmallHoles(dataGiB << 30, diskGiB << 30, freeGiB << 30);
        assertThat(command.toTool().run().output()).isEqualTo("-S|" + minHoleSize + "|");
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
