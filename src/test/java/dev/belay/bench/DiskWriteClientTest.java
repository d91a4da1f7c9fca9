package dev.belay.bench;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.bench.DiskWriteClient.Ledger;
import dev.belay.bench.DiskWriteClient.LineCounts;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

/**
 * {@link DiskWriteClient} appends lines to a file in the guest, and records each append in a
 * ledger. These tests compare the ledger with the file. {@code LineCounts} holds the numbers of
 * acknowledged, lost and duplicated lines.
 */
class DiskWriteClientTest {
    private final Ledger ledger = new Ledger();

    @Test
    void acceptsFileThatContainsEachLineExactlyOnce() {
        acknowledge(1, 2, 3);
        assertThat(ledger.compareWithFile(3, sha256("line 1\nline 2\nline 3\n")))
                .isEqualTo(new LineCounts(3, 0, 0));
    }

    @Test
    void acceptsFileWithOrWithoutUnacknowledgedLine() {
        acknowledge(1);
        ledger.nextLine();
        assertThat(ledger.compareWithFile(1, sha256("line 1\n")))
                .isEqualTo(new LineCounts(1, 0, 0));
        assertThat(ledger.compareWithFile(2, sha256("line 1\nline 2\n")))
                .isEqualTo(new LineCounts(1, 0, 0));
        assertThat(ledger.compareWithFile(2, sha256("line 1\nline 1\n")).lost()).isEqualTo(1);
    }

    @Test
    void countsMissingLinesAsLost() {
        acknowledge(1, 2, 3);
        assertThat(ledger.compareWithFile(1, sha256("line 1\n")))
                .isEqualTo(new LineCounts(3, 2, 0));
    }

    @Test
    void countsExtraLineAsDuplicate() {
        acknowledge(1, 2);
        assertThat(ledger.compareWithFile(3, sha256("line 1\nline 2\nline 2\n")))
                .isEqualTo(new LineCounts(2, 0, 1));
    }

    @Test
    void countsChecksumMismatchAsLoss() {
        acknowledge(1, 2);
        assertThat(ledger.compareWithFile(2, sha256("line 2\nline 2\n")))
                .isEqualTo(new LineCounts(2, 1, 0));
    }

    @Test
    void detectsLossAndDuplicationFromLineNumbersAlone() {
        acknowledge(1, 3, 2);
        assertThat(ledger.lineCounts()).isEqualTo(new LineCounts(3, 2, 1));
        assertThat(ledger.compareWithFile(2, "")).isEqualTo(new LineCounts(3, 2, 1));
    }

    /**
     * Simulates one append per argument. The argument is the line number with which the guest
     * acknowledges the append.
     */
    private void acknowledge(long... lineNumbers) {
        for (long number : lineNumbers) {
            ledger.acknowledge(ledger.nextLine(), number);
        }
    }

    private static String sha256(String text) {
        try {
            return HexFormat.of()
                    .formatHex(
                            MessageDigest.getInstance("SHA-256")
                                    .digest(text.getBytes(StandardCharsets.US_ASCII)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
