package dev.belay.chaos;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.chaos.FaultSchedule.Role;
import dev.belay.chaos.FaultSchedule.Round;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests where the schedule of a chaos run puts damage to disk copies. */
class FaultScheduleTest {
    private final FaultSchedule schedule =
            new FaultSchedule(
                    7,
                    List.of("shared", "mirrored"),
                    List.of(FaultKind.values()),
                    (kind, vm) -> kind.damage().isEmpty() || vm.equals("mirrored"));

    private final List<Round> rounds = Stream.generate(schedule::next).limit(500).toList();

    @Test
    void damageOverlapsNoOtherFault() {
        assertThat(rounds)
                .filteredOn(round -> round.faults().size() > 1)
                .isNotEmpty()
                .flatMap(Round::faults)
                .allMatch(fault -> fault.kind().damage().isEmpty());
    }

    @Test
    void everyDamageHitsItsCopyOfOnlyMirroredVm() {
        var faults =
                rounds.stream()
                        .flatMap(round -> round.faults().stream())
                        .filter(fault -> fault.kind().damage().isPresent())
                        .toList();

        assertThat(faults)
                .allMatch(fault -> fault.vmIndex() == 1)
                .allMatch(fault ->
                        (fault.role() == Role.SECONDARY)
                                == fault.kind().label().startsWith("copy-second-"));
        assertThat(faults.stream().map(FaultSchedule.ScheduledFault::kind).distinct())
                .containsExactlyInAnyOrderElementsOf(
                        Arrays.stream(FaultKind.values())
                                .filter(kind -> kind.label().startsWith("copy-"))
                                .toList());
    }
}
