package dev.belay.programs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/**
 * Each test audits one database client whose transactions 1 to 3 were acknowledged. A consistent
 * database contains each acknowledged transaction exactly once, and has the same total in every
 * table.
 */
class TransactionAuditTest {
    private static final List<Long> EQUAL_TOTALS = List.of(7L, 7L, 7L, 7L);

    @Test
    void allowsOneUnacknowledgedTransaction() {
        assertThat(audit(List.of(1L, 2L, 3L), EQUAL_TOTALS).isConsistent()).isTrue();
        assertThat(audit(List.of(1L, 2L, 3L, 4L), EQUAL_TOTALS).isConsistent()).isTrue();
    }

    @Test
    void detectsMissingAndDuplicatedTransactions() {
        assertThat(audit(List.of(1L, 3L), EQUAL_TOTALS).missing()).isEqualTo(1);
        assertThat(audit(List.of(1L, 3L, 4L), EQUAL_TOTALS).isConsistent()).isFalse();
        assertThat(audit(List.of(1L, 2L, 2L, 3L), EQUAL_TOTALS).duplicated()).isEqualTo(1);
        assertThat(audit(List.of(1L, 2L, 2L, 3L), EQUAL_TOTALS).isConsistent()).isFalse();
    }

    @Test
    void detectsTransactionThatWasNeverSent() {
        assertThat(audit(List.of(1L, 2L, 3L, 5L), EQUAL_TOTALS).isConsistent()).isFalse();
    }

    @Test
    void detectsUnequalTotals() {
        assertThat(audit(List.of(1L, 2L, 3L), List.of(7L, 7L, 8L, 7L)).isConsistent()).isFalse();
    }

    private static TransactionAudit audit(List<Long> storedTransactions, List<Long> totals) {
        return TransactionAudit.of(
                Map.of("writer", 3L), Map.of("writer", storedTransactions), totals);
    }
}
