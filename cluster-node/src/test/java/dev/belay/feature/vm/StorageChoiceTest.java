package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.belay.http.ProblemException;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StorageChoiceTest {
    private static final String LUN = "lun:3600a0b8000000001";

    private static Map<String, String> targets(StorageChoice choice, String originalPath) {
        var disk = new DiskSpec("root", DiskKind.SHARED, Optional.of(originalPath), "raw", 0);
        var original = VmSpec.of(new VmName("web"), 64).withDisks(List.of(disk));
        return choice.targets(
                "copy", List.of("root", "data"), Optional.of(original), Instant.EPOCH);
    }

    @Test
    void diskGoesBesideItsOriginalByDefault() {
        assertThat(targets(StorageChoice.DEFAULT, "/srv/vms/web.qcow2"))
                .isEqualTo(Map.of("root", "/srv/vms/copy-root-19700101-000000.raw"));
        assertThat(targets(StorageChoice.DEFAULT, "rbd:vms/team/web"))
                .isEqualTo(Map.of("root", "rbd:vms/team/copy-root-19700101-000000"));
    }

    @Test
    void originalLunIsNeverTheDefault() {
        assertThatThrownBy(() -> targets(StorageChoice.DEFAULT, LUN))
                .hasMessageContaining("does not overwrite");
        assertThat(targets(StorageChoice.parse("rbd:vms,root=mirrored"), LUN))
                .isEqualTo(Map.of("data", "rbd:vms/copy-data-19700101-000000"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "srv",
                "/dev/vg",
                "rbd:",
                "rbd:a/b/c",
                "rbd:a:conf=x",
                "/a\n",
                "/a,/b",
                "other=/a",
                LUN
            })
    void refusesBadChoice(String text) {
        assertThatThrownBy(() -> targets(StorageChoice.parse(text), "/srv/web.raw"))
                .isInstanceOf(ProblemException.class);
    }

    @Test
    void randomTextIsRefusedOrNamesValidPaths() {
        var random = new Random(81);
        var parts =
                List.of(
                        "root",
                        "data",
                        "=",
                        ",",
                        "/",
                        "rbd:",
                        "vms",
                        "mirrored",
                        LUN,
                        " ",
                        "..",
                        "\0");
        for (int i = 0; i < 3000; i++) {
            var text =
                    String.join(
                            "",
                            random.ints(random.nextInt(6), 0, parts.size())
                                    .mapToObj(parts::get)
                                    .toList());
            try {
                assertThat(targets(StorageChoice.parse(text), "/srv/web.raw").values())
                        .as(text)
                        .allMatch(path -> path.matches("(/|rbd:|lun:)\\P{Cntrl}+"));
            } catch (ProblemException e) {
                assertThat(e.problem().detail()).contains("Nothing was changed");
            }
        }
    }
}
