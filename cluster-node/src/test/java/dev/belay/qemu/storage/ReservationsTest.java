package dev.belay.qemu.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReservationsTest {
    private static final Writer WEB_5 = new Writer("web", 5);

    private static long key(String vm, long epoch) {
        return Reservations.keyOf(new Writer(vm, epoch));
    }

    @Test
    void keyNeverChanges() {
        assertThat(Reservations.format(key("web", 5))).isEqualTo("0xbec9385100000005");
    }

    @ParameterizedTest
    @ValueSource(strings = {"    Key=0xbec9385100000005", "   Key = 0xbec9385100000005"})
    void readsOutputOfBothTools(String holder) {
        var keys =
                "  PR generation=0x2, \t2 registered reservation keys follow:\n    0xbec9385100000005\n    0xbec9385100000005\n";

        var state =
                Reservations.parse(keys, "  PR generation=0x2, Reservation follows:\n" + holder)
                        .orElseThrow();

        assertThat(state.admitsOnly(WEB_5)).isTrue();
        assertThat(
                        Reservations.parse(keys, "PR generation=0x2, there is NO reservation held")
                                .orElseThrow()
                                .admitsOnly(WEB_5))
                .isFalse();
        assertThat(Reservations.parse("PR in: command not supported", "")).isEmpty();
    }

    @Test
    void onlyEarlierInstancesOfSameVmMayBePreempted() {
        for (long other : new long[] {key("web", 6), key("db", 1), 0x77}) {
            var state = new Reservations("0x1", Set.of(key("web", 4), other), Optional.of(other));

            assertThat(state.findForeignKey(WEB_5)).contains(other);
            assertThat(state.earlierKeys(WEB_5)).containsExactly(key("web", 4));
        }
    }

    @Test
    void anyVmMayPreemptIdleKey() {
        long idle = Reservations.IDLE_KEY;
        var state = new Reservations("0x1", Set.of(idle), Optional.of(idle));

        assertThat(state.findActiveKey()).isEmpty();
        assertThat(state.findForeignKey(WEB_5)).isEmpty();
        assertThat(state.earlierKeys(WEB_5)).containsExactly(idle);
    }

    @Test
    void vmOfSameNameInOtherClusterIsForeign() {
        var own = new Writer("web", 5, "one");
        long other = Reservations.keyOf(new Writer("web", 3, "two"));
        long released = Reservations.keyOf(new Writer("web", 4));
        long earlier = Reservations.keyOf(new Writer("web", 4, "one"));
        var state = new Reservations("0x1", Set.of(other, released, earlier), Optional.of(other));

        assertThat(state.findForeignKey(own)).contains(other);
        assertThat(state.earlierKeys(own)).containsExactlyInAnyOrder(released, earlier);
    }
}
