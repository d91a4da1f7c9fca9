package dev.belay.judge;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

/**
 * Tests each rule of {@link HistoryChecker} with a history that violates the rule and a similar
 * history that does not.
 *
 * <p>A history line has the form {@code MILLIS SOURCE EVENT name=value ...}. The events are:
 *
 * <ul>
 *   <li>{@code ask}, {@code got}, {@code lost}: a client sent a request, received a reply, or lost
 *       its connection.
 *   <li>{@code begin}, {@code off}: a fault was injected or repaired.
 *   <li>{@code claim}: the API reported a VM's status.
 *   <li>{@code file}, {@code whole}: a dump of a guest's disk started or ended.
 *   <li>{@code had}: the number of lines on the disk before the run.
 * </ul>
 *
 * <p>In the guest, port 7 echoes, port 8 appends a line to the disk, and port 9 returns the boot
 * ID.
 */
class HistoryCheckerTest {

    /** Parses a history, converting its times from milliseconds to nanoseconds. */
    private static Stream<HistoryLine> parseHistory(String text) {
        return text.lines()
                .map(line -> {
                    var parts = line.split(" ", 2);
                    return HistoryLine.parse(parts[0] + "000000 " + parts[1]);
                });
    }

    private static void assertNoViolation(String history) {
        assertThat(HistoryChecker.check(parseHistory(history)).violations()).isEmpty();
    }

    private static void assertViolation(String history, String rule, String description) {
        assertThat(HistoryChecker.check(parseHistory(history)).violations())
                .anySatisfy(violation -> {
                    assertThat(violation.rule()).isEqualTo(rule);
                    assertThat(violation.description()).contains(description);
                });
    }

    @Test
    void historyLineRoundTrips() {
        var line = "180 c4 got id=9 text=177 of  many = lines";
        assertThat(HistoryLine.parse(line).format()).isEqualTo(line);
        assertThatThrownBy(() -> HistoryLine.parse("180 c4"))
                .isInstanceOf(IllegalArgumentException.class);
    }

    @Nested
    class SingleBoot {
        private static final String RULE = "one boot at a time";

        @Test
        void detectsOldBootIdAfterNewBootId() {
            assertViolation(
                    """
                    10 w1 ask id=1 vm=db conn=1 port=9 from=outside text=?
                    12 w1 got id=1 text=aaa 3.1 1
                    20 w1 ask id=2 vm=db conn=2 port=9 from=outside text=?
                    22 w1 got id=2 text=bbb 0.1 1
                    23 w2 ask id=1 vm=db conn=1 port=9 from=alpha text=?
                    30 w2 got id=1 text=aaa 3.2 2\
                    """,
                    RULE,
                    "boot aaa replied on network 'alpha'");
        }

        /**
         * The request was sent before the first reply with the new boot ID, so its reply may still
         * carry the old boot ID.
         */
        @Test
        void allowsOldBootIdInReplyToEarlierRequest() {
            assertNoViolation(
                    """
                    10 w1 ask id=1 vm=db conn=1 port=9 from=outside text=?
                    12 w1 got id=1 text=aaa 3.1 1
                    20 w1 ask id=2 vm=db conn=2 port=9 from=outside text=?
                    21 w2 ask id=1 vm=db conn=1 port=9 from=alpha text=?
                    22 w1 got id=2 text=bbb 0.1 1
                    30 w2 got id=1 text=aaa 3.2 2\
                    """);
        }

        @Test
        void tracksBootIdsPerVm() {
            assertNoViolation(
                    """
                    10 w1 ask id=1 vm=db conn=1 port=9 text=?
                    12 w1 got id=1 text=aaa 3.1 1
                    20 w1 ask id=2 vm=web conn=2 port=9 text=?
                    22 w1 got id=2 text=bbb 0.1 1
                    23 w1 ask id=3 vm=db conn=3 port=9 text=?
                    30 w1 got id=3 text=aaa 3.2 2\
                    """);
        }
    }

    @Nested
    class SingleInstanceOnNetwork {
        private static final String RULE = "one instance on the network";

        @Test
        void detectsDuplicateRepliesToConsecutiveProbes() {
            assertViolation(
                    """
                    10 net who-has vm=db id=1
                    11 net is-at vm=db id=1
                    12 net is-at vm=db id=1
                    20 net who-has vm=db id=2
                    21 net is-at vm=db id=2
                    22 net is-at vm=db id=2\
                    """,
                    RULE,
                    "2 instances replied to two consecutive ARP probes, 10 ms");
        }

        /** Simulates two separate failovers, each of which duplicates one reply. */
        @Test
        void allowsIsolatedDuplicateReplies() {
            assertNoViolation(
                    """
                    10 net who-has vm=db id=1
                    11 net is-at vm=db id=1
                    12 net is-at vm=db id=1
                    20 net who-has vm=db id=2
                    21 net is-at vm=db id=2
                    30 net who-has vm=db id=3
                    31 net is-at vm=db id=3
                    32 net is-at vm=db id=3\
                    """);
        }

        /** Both probes are in flight during the same failover. */
        @Test
        void allowsDuplicateRepliesToOverlappingProbes() {
            assertNoViolation(
                    """
                    10 net who-has vm=db id=1
                    11 net who-has vm=db id=2
                    12 net is-at vm=db id=1
                    12 net is-at vm=db id=2
                    13 net is-at vm=db id=1
                    13 net is-at vm=db id=2\
                    """);
        }
    }

    @Nested
    class RepliesMatch {
        private static final String RULE = "replies match requests";

        @Test
        void detectsDuplicateReply() {
            assertViolation(
                    """
                    1 c1 ask id=1 vm=db conn=1 port=7 text=c1-1
                    2 c1 got id=1 text=1 c1-1
                    3 c1 ask id=2 vm=db conn=1 port=7 text=c1-2
                    4 c1 got id=2 text=1 c1-1\
                    """,
                    RULE,
                    "'1 c1-1', expected '2 c1-2'");
        }

        @Test
        void tracksSequenceNumbersPerConnection() {
            assertNoViolation(
                    """
                    1 c1 ask id=1 vm=db conn=1 port=7 text=c1-1
                    2 c1 got id=1 text=1 c1-1
                    3 c1 ask id=2 vm=db conn=2 port=7 text=c1-2
                    4 c1 got id=2 text=1 c1-2
                    5 c2 ask id=1 vm=db conn=1 port=7 text=c2-1
                    6 c2 got id=1 text=1 c2-1\
                    """);
        }
    }

    @Nested
    class NoLostWrites {
        private static final String RULE = "no acknowledged write is lost";

        /** Two acknowledged writes, and a third with an unknown outcome. */
        private static final String THREE_WRITES =
                """
                1 c1 ask id=1 vm=db conn=1 port=8 text=c1-1
                2 c1 got id=1 text=1
                3 c1 ask id=2 vm=db conn=1 port=8 text=c1-2
                4 c1 got id=2 text=2
                5 c1 ask id=3 vm=db conn=1 port=8 text=c1-3
                9 c1 lost id=3 text=reset
                """;

        private static String historyWithDiskLines(String... lines) {
            var text = new StringBuilder(THREE_WRITES).append("20 disk file vm=db from=alpha\n");
            for (int i = 0; i < lines.length; i++) {
                text.append(
                        "2%d disk line vm=db from=alpha n=%d text=%s\n"
                                .formatted(i, i + 1, lines[i]));
            }
            text.append("29 disk whole vm=db from=alpha\n");
            return text.toString().strip();
        }

        @Test
        void ignoresLinesFromBeforeTheRun() {
            assertViolation(
                    historyWithDiskLines("c1-1", "c1-2", "old"), RULE, "'old', was never sent");
            assertNoViolation(
                    """
                    1 disk had vm=db lines=2
                    2 c1 ask id=1 vm=db conn=1 port=8 text=c1-1
                    3 c1 got id=1 text=3
                    4 disk file vm=db from=alpha
                    5 disk line vm=db from=alpha n=1 text=old
                    6 disk line vm=db from=alpha n=2 text=old
                    7 disk line vm=db from=alpha n=3 text=c1-1
                    8 disk whole vm=db from=alpha\
                    """);
        }

        /** The run was interrupted while the disk was being read. */
        @Test
        void ignoresPartlyReadDisk() {
            assertNoViolation(historyWithDiskLines("c1-1").replaceAll("\n.*whole.*", ""));
        }

        @Test
        void unacknowledgedLineMayBeMissingFromDisk() {
            assertNoViolation(historyWithDiskLines("c1-1", "c1-2"));
            assertNoViolation(historyWithDiskLines("c1-1", "c1-2", "c1-3"));
        }

        @Test
        void detectsLostAcknowledgedLine() {
            assertViolation(
                    historyWithDiskLines("c1-1"),
                    RULE,
                    "line 2 was acknowledged as 'c1-2', but the disk has nothing");
            assertViolation(historyWithDiskLines(), RULE, "line 1 was acknowledged as 'c1-1'");
        }

        @Test
        void detectsDuplicateReorderedAndUnknownLines() {
            assertViolation(
                    historyWithDiskLines("c1-1", "c1-2", "c1-2"),
                    RULE,
                    "line 3, 'c1-2', is duplicated");
            assertViolation(
                    historyWithDiskLines("c1-2", "c1-1"), RULE, "'c1-2' is stored before 'c1-1'");
            assertViolation(
                    historyWithDiskLines("c1-1", "c1-2", "other"), RULE, "'other', was never sent");
        }

        @Test
        void unreadDiskMakesRunInconclusive() {
            assertThat(
                            HistoryChecker.check(parseHistory(THREE_WRITES.strip()))
                                    .inconclusiveReasons())
                    .contains("the disk of db was not read at the end");
        }
    }

    @Nested
    class ConnectionsSurvive {
        private static final String RULE = "connections survive covered failures";

        private static String historyWithLostConnection(String level, String faults) {
            return """
            90 c1 ask id=0 vm=db conn=1 port=7 text=c1-0
            91 c1 got id=0 text=1 c1-0
            100 api claim vm=db level=%s protection=PROTECTED on=alpha
            %s
            210 c1 ask id=1 vm=db conn=1 port=7 text=c1-1
            900 c1 lost id=1 text=reset\
            """
                    .formatted(level, faults);
        }

        private static final String POWER_CUT = "200 chaos begin id=1 kind=power on=alpha";
        private static final String TWO_FAULTS =
                POWER_CUT + "\n205 chaos begin id=2 kind=qemu-killed on=bravo";
        private static final String DISK_FAULT = "200 chaos begin id=1 kind=disk-error on=alpha";

        @Test
        void systemLevelMustSurviveOneServerFailure() {
            assertViolation(
                    historyWithLostConnection("SYSTEM", POWER_CUT), RULE, "power on [alpha]");
            assertNoViolation(historyWithLostConnection("SYSTEM", TWO_FAULTS));
        }

        @Test
        void componentLevelMustSurviveDiskFailure() {
            assertViolation(historyWithLostConnection("COMPONENT", DISK_FAULT), RULE, "disk-error");
            assertNoViolation(historyWithLostConnection("COMPONENT", POWER_CUT));
        }

        @Test
        void restartLevelMayLoseConnectionsOnlyDuringFault() {
            assertNoViolation(historyWithLostConnection("RESTART", DISK_FAULT));
            assertViolation(
                    historyWithLostConnection("RESTART", "101 chaos note"),
                    RULE,
                    "no active fault");
        }

        @Test
        void connectionMustSurviveBeforeItsFirstReply() {
            assertViolation(
                    historyWithLostConnection("SYSTEM", POWER_CUT).replaceAll("(?m)^9.*\\n", ""),
                    RULE,
                    "power");
        }

        @Test
        void everyLevelMustSurviveDamagedCopyUnlessVmIsStoppedForIt() {
            var begin = "200 chaos begin id=1 on=alpha kind=";
            for (var level : List.of("RESTART", "COMPONENT", "SYSTEM")) {
                assertViolation(
                        historyWithLostConnection(level, begin + "copy-own-delete about=db"),
                        RULE,
                        "copy-own-delete");
                assertNoViolation(
                        historyWithLostConnection(level, begin + "copy-stopped-delete vm=db"));
            }
        }

        @Test
        void everyLevelMustSurviveFaultOnAnotherServer() {
            assertViolation(
                    historyWithLostConnection(
                            "RESTART", "200 chaos begin id=1 kind=power on=bravo"),
                    RULE,
                    "bravo");
            assertNoViolation(historyWithLostConnection("RESTART", POWER_CUT));
        }

        /** The fault "maintained" is maintenance mode, and "wire-loses" is packet loss. */
        @Test
        void everyLevelMustSurviveMinorFaults() {
            for (var kind : List.of("node-killed", "maintained", "wire-loses", "uplink-silent")) {
                assertViolation(
                        historyWithLostConnection(
                                "RESTART", "200 chaos begin id=1 kind=%s on=alpha".formatted(kind)),
                        RULE,
                        kind);
            }
        }

        @Test
        void stalledGuestMayTimeOutButNotResetConnection() {
            for (var fault : List.of("switch-off", "node-hung on=alpha", "disk-slow on=alpha")) {
                var history =
                        historyWithLostConnection("RESTART", "200 chaos begin id=1 kind=" + fault);
                assertViolation(history, RULE, "reset");
                assertNoViolation(history.replace("reset", "Read timed out"));
            }
        }

        @Test
        void slowDiskOfAnotherServerMustNotCauseTimeout() {
            var slowDisk = "200 chaos begin id=1 kind=disk-slow on=bravo";
            assertViolation(
                    historyWithLostConnection("SYSTEM", slowDisk).replace("reset", "timed out"),
                    RULE,
                    "disk-slow on [bravo]");
        }

        @Test
        void takeoverIsNotGuaranteedOnBadNetwork() {
            for (var fault : List.of("switch-off", "wire-loses on=alpha")) {
                assertNoViolation(
                        historyWithLostConnection(
                                "SYSTEM", "150 chaos begin id=2 kind=" + fault + "\n" + POWER_CUT));
            }
        }

        @Test
        void cpuLoadAndClockShiftDoNotCountAsFailures() {
            assertViolation(
                    historyWithLostConnection(
                            "SYSTEM",
                            POWER_CUT
                                    + "\n201 chaos begin id=2 kind=load"
                                    + "\n202 chaos begin id=3 kind=clock-ahead on=bravo"),
                    RULE,
                    "power on [alpha]");
        }

        @Test
        void allowsConnectionLossWhenOperatorStopsVm() {
            assertNoViolation(
                    historyWithLostConnection("SYSTEM", "200 chaos begin id=1 kind=stop vm=db"));
        }

        @Test
        void allowsConnectionLossDuringHostStall() {
            assertNoViolation(
                    historyWithLostConnection("SYSTEM", POWER_CUT + "\n800 machine wait ms=1200"));
        }
    }

    @Nested
    class ProtectionRestored {
        private static final String RULE = "protection is restored";

        /**
         * Builds a history with a fault that is repaired at 10 s, followed by one status sample per
         * second.
         */
        private static String historyWithProtection(
                int protectedFromSecond, int protectedUntilSecond, String faultKind) {
            var text =
                    new StringBuilder("9 chaos begin id=1 kind=%s on=alpha\n".formatted(faultKind));
            text.append("10 chaos off id=1\n");
            for (int second = 11; second < 240; second++) {
                text.append(
                        "%d api claim vm=db level=RESTART protection=%s\n"
                                .formatted(
                                        second,
                                        second >= protectedFromSecond
                                                        && second < protectedUntilSecond
                                                ? "PROTECTED"
                                                : "SYNCING"));
            }
            return text.toString().strip().replaceAll("(?m)^(\\d+) ", "$1000 ");
        }

        @Test
        void requiresProtectionWithinOneMinute() {
            assertNoViolation(historyWithProtection(69, 240, "power"));
            assertViolation(
                    historyWithProtection(72, 240, "power"), RULE, "within 60 s after power");
        }

        @Test
        void requiresProtectionForFiveConsecutiveSeconds() {
            assertViolation(historyWithProtection(20, 23, "power"), RULE, "5 consecutive seconds");
        }

        @Test
        void allowsSlowerRecoveryAfterSlowdownOrSwitchOutage() {
            for (var kind : List.of("disk-slow", "wire-loses", "wire-congested", "switch-off")) {
                assertNoViolation(historyWithProtection(155, 240, kind));
                assertViolation(historyWithProtection(165, 240, kind), RULE, "within 150 s");
            }
        }

        @Test
        void allowsSlowerRecoveryAfterNetworkCut() {
            assertNoViolation(historyWithProtection(72, 240, "cut-in"));
            assertViolation(
                    historyWithProtection(165, 240, "cut-in"), RULE, "within 150 s after cut-in");
        }
    }

    @Test
    void reportShowsFaultCountsAndDowntime() {
        var report =
                HistoryChecker.check(
                                parseHistory(
                                        """
                                        1000 api claim vm=db level=RESTART protection=PROTECTED on=alpha
                                        1000 c1 ask id=1 vm=db conn=1 port=7 text=c1-1
                                        1500 c1 got id=1 text=1 c1-1
                                        2000 chaos begin id=1 kind=power on=alpha about=db
                                        3000 chaos off id=1
                                        5000 c1 ask id=2 vm=db conn=2 port=7 text=c1-2
                                        5500 c1 got id=2 text=1 c1-2
                                        5600 c1 ask id=3 vm=db conn=2 port=7 text=c1-3
                                        13000 c1 got id=3 text=2 c1-3\
                                        """))
                        .report();

        assertThat(report).anyMatch(line -> line.matches("power +1 +0 +0"));
        assertThat(report).anyMatch(line -> line.matches("restart +7.50 +7.50 +7.50"));
    }

    @Test
    void timeAfterClientsStoppedIsNotDowntime() {
        var history =
                parseHistory(
                        """
                        1000 api claim vm=db level=RESTART protection=PROTECTED on=alpha
                        2000 chaos begin id=1 kind=power on=alpha about=db
                        3000 chaos off id=1
                        3400 c1 ask id=1 vm=db conn=1 port=7 text=c1-1
                        3500 c1 got id=1 text=1 c1-1
                        20000 api claim vm=db level=RESTART protection=PROTECTED on=alpha\
                        """);

        assertThat(HistoryChecker.check(history).report())
                .anyMatch(line -> line.matches("restart +1.50 +1.50 +1.50"));
    }

    /** Each row of the report has one count per level: restart, component and system. */
    @Test
    void countsFaultAtCurrentLevelOfEachAffectedVm() {
        var report =
                HistoryChecker.check(
                                parseHistory(
                                        """
                                        1000 api claim vm=db level=SYSTEM protection=PROTECTED on=alpha
                                        1000 api claim vm=web level=COMPONENT protection=PROTECTED on=alpha
                                        2000 chaos begin id=1 kind=cut on=witness about=db
                                        2000 chaos begin id=2 kind=qemu-killed on=alpha about=db
                                        2000 chaos begin id=3 kind=stopped on=alpha vm=web
                                        2000 chaos begin id=4 kind=load about=db
                                        2000 chaos begin id=5 kind=frozen on=alpha about=db
                                        2000 chaos refused id=5
                                        3000 api claim vm=db level=RESTART protection=PROTECTED on=alpha
                                        4000 chaos begin id=6 kind=power on=alpha about=db\
                                        """))
                        .report();

        assertThat(report.stream().map(line -> line.replaceAll(" +", " ")))
                .contains(
                        "cut 0 0 0",
                        "qemu-killed 0 0 1",
                        "stopped 0 1 0",
                        "load 0 1 1",
                        "frozen 0 0 0",
                        "power 1 1 0");
    }

    @Test
    void runOverOneHourIsInconclusiveUnlessFaultHitEveryLevel() {
        assertThat(checkRunEndingAt(3_601_000).inconclusiveReasons())
                .contains("power never hit a VM at level system");
        assertThat(checkRunEndingAt(3_600_000).inconclusiveReasons())
                .noneMatch(reason -> reason.contains("never hit"));
    }

    @Test
    void damageCountsOnlyForItsVmAndIsRequiredOnlyAtLevelsWithTwoCopies() {
        var verdict =
                HistoryChecker.check(
                        parseHistory(
                                """
                                1000 api claim vm=web level=RESTART protection=PROTECTED on=alpha
                                1000 api claim vm=db level=COMPONENT protection=PROTECTED on=alpha
                                1000 api claim vm=twin level=SYSTEM protection=PROTECTED on=alpha
                                2000 chaos begin id=1 kind=copy-own-delete on=alpha about=db
                                2000 chaos begin id=2 kind=copy-second-delete on=bravo about=db
                                2000 chaos begin id=3 kind=copy-second-delete on=bravo about=twin
                                2000 chaos begin id=4 kind=copy-stopped-delete on=alpha vm=db
                                2000 chaos begin id=5 kind=copy-stopped-edit on=alpha vm=db
                                2000 chaos refused id=5
                                3601000 chaos note\
                                """));

        assertThat(verdict.report().stream().map(line -> line.replaceAll(" +", " ")))
                .contains(
                        "copy-own-delete 0 1 0",
                        "copy-second-delete 0 1 1",
                        "copy-stopped-delete 0 1 0",
                        "copy-stopped-edit 0 0 0");
        assertThat(verdict.inconclusiveReasons())
                .filteredOn(reason -> reason.contains("never hit"))
                .containsExactly(
                        "copy-own-delete never hit a VM at level system",
                        "copy-stopped-delete never hit a VM at level system",
                        "copy-stopped-edit never hit a VM at level component",
                        "copy-stopped-edit never hit a VM at level system");
    }

    @Test
    void damageMustBeNoticedAndRepaired() {
        var history =
                """
                1000 chaos begin id=1 kind=copy-own-delete on=alpha about=db
                61000 chaos %s vm=db text=the time ran out
                62000 chaos off id=1\
                """;

        assertNoViolation(history.formatted("note"));
        for (var event : List.of("unnoticed", "unrepaired")) {
            assertViolation(history.formatted(event), "damage is noticed and repaired", "ran out");
        }
    }

    private static HistoryChecker.Verdict checkRunEndingAt(int endMillis) {
        return HistoryChecker.check(
                parseHistory(
                        """
                        1000 api claim vm=db level=RESTART protection=PROTECTED on=alpha
                        1000 api claim vm=web level=SYSTEM protection=PROTECTED on=bravo
                        2000 chaos begin id=1 kind=power on=alpha about=db
                        3000 chaos off id=1
                        %d api claim vm=db level=RESTART protection=PROTECTED\
                        """
                                .formatted(endMillis)));
    }

    @Test
    void revertMustDiscardExactlyTheWritesAfterSnapshot() {
        var rule = "no acknowledged write is lost";
        var history =
"""
1 c1 ask id=1 vm=db conn=1 port=8 text=before
2 c1 got id=1 text=1
3 chaos revert vm=db id=s stage=saving
4 chaos revert vm=db id=s stage=saved
5 c1 ask id=2 vm=db conn=1 port=8 text=between
6 c1 got id=2 text=2
7 chaos revert vm=db id=s stage=requested
8 chaos revert vm=db id=s stage=accepted
9 chaos revert vm=db id=s stage=over
10 c1 ask id=3 vm=db conn=2 port=8 text=after
11 c1 got id=3 text=2
20 disk line vm=db from=alpha n=1 text=%s
21 disk line vm=db from=alpha n=2 text=%s
22 disk whole vm=db from=alpha\
""";

        assertNoViolation(history.formatted("before", "after"));
        assertViolation(history.formatted("before", "between"), rule, "survived a revert");
        assertViolation(history.formatted("before", "between"), rule, "acknowledged as 'after'");
        assertViolation(history.formatted("between", "after"), rule, "acknowledged as 'before'");
        assertViolation(
                history.formatted("before", "after").replaceAll("[78] chaos.*\n", ""),
                rule,
                "acknowledged as 'between'");
    }
}
