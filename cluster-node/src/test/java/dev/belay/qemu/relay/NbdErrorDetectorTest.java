package dev.belay.qemu.relay;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class NbdErrorDetectorTest {
    private static final String COOKIE = "0000000000000001";
    static final String SIMPLE_ERROR = "67446698" + "0000001c" + COOKIE;

    /** Each payload looks like an error reply. */
    private static final List<String> SUCCESSES =
            List.of(
                    "4e42444d41474943" + "49484156454f5054" + "0003",
                    "0003e889045565a9" + "00000007" + "80000001" + "00000010" + SIMPLE_ERROR,
                    "67446698" + "00000000" + COOKIE,
                    "668e33ef" + "00010001" + COOKIE + "00000010" + SIMPLE_ERROR,
                    "6e8a278c" + "00010001" + COOKIE + COOKIE + "0000000000000010" + SIMPLE_ERROR);

    private static final List<String> ERRORS =
            List.of(
                    SIMPLE_ERROR,
                    "668e33ef" + "00018001" + COOKIE + "00000006",
                    "6e8a278c" + "00018001" + COOKIE + COOKIE + "0000000000000006",
                    COOKIE + COOKIE);

    @Test
    void findsExactlyTheErrorHoweverTheStreamIsSplit() {
        var random = new Random(1);
        for (int round = 0; round < 500; round++) {
            var hex = new StringBuilder();
            random.ints(6, 0, SUCCESSES.size()).mapToObj(SUCCESSES::get).forEach(hex::append);
            var stream = HexFormat.of().parseHex(hex.append(ERRORS.get(round % ERRORS.size())));
            var detector = new NbdErrorDetector();
            int offset = 0;
            while (offset < stream.length) {
                int count = Math.min(stream.length - offset, random.nextInt(1, 50));
                assertThat(detector.containsError(ByteBuffer.wrap(stream, offset, count)))
                        .as("round %d", round)
                        .isEqualTo(offset + count == stream.length);
                offset += count;
            }
        }
    }
}
