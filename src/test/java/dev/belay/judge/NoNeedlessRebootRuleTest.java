package dev.belay.judge;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Pairs each history that has a needless reboot with a nearly identical valid one. Times are in
 * seconds. {@link HistoryCheckerTest} explains the events.
 */
class NoNeedlessRebootRuleTest {
    /** The VM db runs on alpha until 100 s, and replies with a new boot ID at 200 s. */
    private static String reboot(String level) {
        return """
        1 api claim vm=web level=RESTART protection=PROTECTED on=bravo
        99 api claim vm=db level=%s protection=PROTECTED on=alpha
        100 w ask id=1 vm=db conn=1 port=9 text=?
        100 w got id=1 text=aaa 50.0 1
        200 w ask id=2 vm=db conn=2 port=9 text=?
        200 w got id=2 text=bbb 0.1 1
        """
                .formatted(level);
    }

    private static String fault(int from, int to, String fields) {
        return "%1$d chaos begin id=%1$d kind=%3$s\n%2$d chaos off id=%1$d\n"
                .formatted(from, to, fields);
    }

    private static String overlappingFaults(String list) {
        var text = new StringBuilder();
        int from = 101;
        for (var fields : list.split(" \\+ ", -1)) {
            text.append(fault(from++, 109, fields));
        }
        return text.toString();
    }

    private static List<Violation> check(String history) {
        return HistoryChecker.check(
                        history.lines()
                                .map(line -> line.replaceFirst(" ", "000000000 "))
                                .map(HistoryLine::parse)
                                .sorted(Comparator.comparingLong(HistoryLine::at)))
                .violations()
                .stream()
                // These histories have too few status samples to show a recovery.
                .filter(violation -> !violation.rule().equals("protection is restored"))
                .toList();
    }

    private static void assertOnlyFirstViolates(String needless, String valid) {
        assertThat(check(needless))
                .extracting(Violation::rule)
                .containsExactly("no needless reboot");
        assertThat(check(valid)).isEmpty();
    }

    @Test
    void refusedDiskFaultIsNoCause() {
        var history = reboot("RESTART") + fault(101, 109, "disk-error on=alpha");
        assertOnlyFirstViolates(history + "102 chaos refused id=101 text=busy\n", history);
    }

    @ParameterizedTest
    @CsvSource({
        "RESTART, power on=bravo, power on=alpha",
        "RESTART, node-killed on=alpha, processes-killed on=alpha",
        "RESTART, node-hung on=alpha, frozen on=alpha",
        "RESTART, switch-off, cut on=alpha",
        "RESTART, wire-loses on=alpha, cut-in on=alpha",
        "RESTART, wire-congested on=alpha, cut-out on=alpha",
        "RESTART, disk-slow on=alpha, disk-error on=alpha",
        "RESTART, qemu-killed on=alpha about=web, qemu-killed on=alpha about=db",
        "RESTART, stopped on=alpha vm=web, stopped on=alpha vm=db",
        "RESTART, switched-over on=alpha vm=db, revert on=alpha vm=db",
        "RESTART, power on=witness + power on=bravo, power on=witness + power on=alpha",
        "RESTART, node-killed on=alpha + node-killed on=bravo, power on=alpha",
        "RESTART, maintained on=alpha + power on=witness, maintained on=alpha + power on=bravo",
        "RESTART, cut-between on=bravo, cut-between on=bravo + wire-loses on=alpha",
        "COMPONENT, disk-error on=alpha, disk-error on=alpha + disk-slow on=bravo",
        "RESTART, copy-own-truncate on=alpha about=db, disk-error on=alpha",
        "COMPONENT, copy-own-delete on=alpha about=db, copy-stopped-delete on=alpha vm=db",
        "COMPONENT, copy-stopped-edit on=alpha vm=web, copy-stopped-edit on=alpha vm=db",
        "SYSTEM, copy-second-corrupt on=bravo about=web + power on=alpha, copy-second-corrupt on=bravo about=db + power on=alpha",
        "SYSTEM, load + power on=alpha, wire-loses on=alpha + power on=alpha",
        "SYSTEM, backup vm=db + power on=alpha, grow vm=db + power on=alpha",
        "SYSTEM, switch-off + node-hung on=alpha, switch-off + power on=alpha",
    })
    void rebootRequiresCause(String level, String harmlessFaults, String fatalFaults) {
        assertOnlyFirstViolates(
                reboot(level) + overlappingFaults(harmlessFaults),
                reboot(level) + overlappingFaults(fatalFaults));
    }

    @Test
    void guestMayPauseButNotReboot() {
        var history = reboot("RESTART") + fault(101, 141, "switch-off");
        assertOnlyFirstViolates(history, history.replace("bbb", "aaa"));
        assertThat(check(history).getFirst().description())
                .isEqualTo("ran on alpha at level RESTART, and rebooted after switch-off");
    }

    @ParameterizedTest
    @CsvSource({"node-hung on=alpha, 15", "switch-off, 90"})
    void longOutageJustifiesReboot(String fields, int seconds) {
        assertOnlyFirstViolates(
                reboot("RESTART") + fault(101, 100 + seconds, fields),
                reboot("RESTART") + fault(101, 101 + seconds, fields));
    }

    @Test
    void faultAfterRebootIsNoCause() {
        assertOnlyFirstViolates(
                reboot("RESTART") + fault(201, 205, "power on=alpha"),
                reboot("RESTART") + fault(101, 105, "power on=alpha"));
    }

    /** A VM with one up-to-date copy replies until its fenced server rejoins. */
    @Test
    void earlierFaultCountsUntilVmIsProtectedAgain() {
        var earlierCut =
                "9 api claim vm=db level=RESTART protection=PROTECTED on=alpha\n"
                        + fault(10, 20, "cut on=alpha");
        assertOnlyFirstViolates(
                earlierCut + reboot("RESTART"),
                earlierCut + reboot("RESTART").replace("PROTECTED", "DEGRADED"));
    }

    @Test
    void lockstepVmMayRebootOnlyIfItHadNoSecondary() {
        var history = reboot("SYSTEM") + fault(101, 105, "power on=alpha");
        assertOnlyFirstViolates(
                history, history + "100 api claim vm=db level=SYSTEM protection=SYNCING on=alpha");
    }

    @Test
    void hungDiskRebootsOnlyVmOnFastPath() {
        var hang = fault(101, 109, "disk-hang on=alpha");
        assertOnlyFirstViolates(reboot("COMPONENT") + hang, reboot("COMPONENT fast=true") + hang);
    }

    @Test
    void ignoresRebootAfterTestHostStalled() {
        assertOnlyFirstViolates(reboot("RESTART"), reboot("RESTART") + "105 machine wait ms=4000");
    }
}
