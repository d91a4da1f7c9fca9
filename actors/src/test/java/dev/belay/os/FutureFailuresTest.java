package dev.belay.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.FileNotFoundException;
import java.io.UncheckedIOException;
import org.junit.jupiter.api.Test;

class FutureFailuresTest {
    @Test
    void descriptionOmitsOnlyWrappersWithoutAMessageOfTheirOwn() {
        var error = new FileNotFoundException("since.json (Input/output error)");

        assertThat(FutureFailures.describe(new UncheckedIOException(error)))
                .isEqualTo("since.json (Input/output error)");
        assertThat(FutureFailures.describe(new UncheckedIOException("cannot start", error)))
                .isEqualTo("cannot start");
    }
}
