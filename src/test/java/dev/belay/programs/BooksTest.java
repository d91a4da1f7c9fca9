package dev.belay.programs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** What a data base must have of three acknowledged transactions. */
class BooksTest {
    private static final List<Long> AGREEING = List.of(7L, 7L, 7L, 7L);

    @Test
    void theLastOneMayBeThereUnacknowledged() {
        assertThat(books(List.of(1L, 2L, 3L), AGREEING).areWhole()).isTrue();
        assertThat(books(List.of(1L, 2L, 3L, 4L), AGREEING).areWhole()).isTrue();
    }

    @Test
    void whatWasAcknowledgedIsThereOnce() {
        assertThat(books(List.of(1L, 3L), AGREEING).missing()).isEqualTo(1);
        assertThat(books(List.of(1L, 3L, 4L), AGREEING).areWhole()).isFalse();
        assertThat(books(List.of(1L, 2L, 2L, 3L), AGREEING).repeated()).isEqualTo(1);
        assertThat(books(List.of(1L, 2L, 2L, 3L), AGREEING).areWhole()).isFalse();
    }

    @Test
    void nothingIsThereThatNobodyAskedFor() {
        assertThat(books(List.of(1L, 2L, 3L, 5L), AGREEING).areWhole()).isFalse();
    }

    @Test
    void allSumsAgree() {
        assertThat(books(List.of(1L, 2L, 3L), List.of(7L, 7L, 8L, 7L)).areWhole()).isFalse();
    }

    private static Books books(List<Long> entries, List<Long> sums) {
        return Books.of(Map.of("one", 3L), Map.of("one", entries), sums);
    }
}
