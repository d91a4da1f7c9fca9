package dev.belay.qemu.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.belay.model.spec.DiskLocation;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Feeds damaged input to the parsers of paths and of programs' output. */
class StorageParsersTest {
    private static final String NOISE = "0123456789afx=,:/\\@ \t\n-.é";

    private final Random random = new Random(81);

    private String damage(String text) {
        var damaged = new StringBuilder(text);
        for (int edits = random.nextInt(4); edits > 0; edits--) {
            int start = random.nextInt(damaged.length() + 1);
            var insertion =
                    String.valueOf(NOISE.charAt(random.nextInt(NOISE.length())))
                            .repeat(random.nextInt(2) * random.nextInt(30));
            damaged.replace(start, start + random.nextInt(3), insertion);
        }
        return damaged.toString();
    }

    @Test
    void damagedOutputNeverThrows() {
        for (int i = 0; i < 3000; i++) {
            var mounts = damage(NfsMountTest.MOUNTS);
            var keys =
                    damage(
                            "PR generation=0x2, keys:\n 0xbec9385100000005\n Key=0xbec9385100000005");
            var status = damage("size 512\nwatcher 10.0.0.1:0/7\nwriter web 4 10.0.0.1:0/7");

            assertThatCode(() -> NfsMount.find(mounts, "/srv/my vms/a"))
                    .as(mounts)
                    .doesNotThrowAnyException();
            assertThatCode(() -> Reservations.parse(keys, keys))
                    .as(keys)
                    .doesNotThrowAnyException();
            assertThatCode(() -> CephImageStatus.parse(status))
                    .as(status)
                    .doesNotThrowAnyException();
        }
    }

    /** Conflicts between VMs are found by comparing paths, and the parts reach command lines. */
    @Test
    void acceptedPathHasOneSpellingAndNoOptions() {
        for (int i = 0; i < 3000; i++) {
            var path =
                    damage(
                            i % 2 == 0
                                    ? "rbd:vms/team/web-1"
                                    : "lun:3600a0b80000000010000000000000001");

            DiskLocation.parse(path)
                    .filter(_ -> DiskLocation.hasScheme(path))
                    .ifPresent(location -> {
                        assertThat(location).hasToString(path);
                        assertThat(path.substring(4)).doesNotContainPattern("[:,=@\\s]|^-|/-");
                    });
        }
    }
}
