package dev.belay.qemu.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.disk.ChangePoint;
import java.io.IOException;
import java.util.BitSet;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BaselineTest {
    @Test
    void damagedTextNeverYieldsAnotherBaseline() throws IOException {
        var random = new Random(79);
        for (int round = 0; round < 500; round++) {
            var baseline =
                    new Baseline(
                            new ChangePoint(random.nextLong(), random.nextInt(1000)),
                            BitSet.valueOf(random.longs(random.nextInt(5)).toArray()));
            var text = new StringBuilder(baseline.encode());
            assertThat(Baseline.decode(text.toString())).contains(baseline);

            text.setCharAt(random.nextInt(text.length()), (char) random.nextInt(' ', '~'));
            assertThat(Baseline.decode(text.toString()))
                    .isIn(Optional.empty(), Optional.of(baseline));
        }
    }
}
