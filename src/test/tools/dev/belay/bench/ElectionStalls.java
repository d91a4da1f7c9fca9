package dev.belay.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * How long renewals and writes of the others stall when the journal's leader is lost: three voters,
 * one process and one network namespace each.
 */
public final class ElectionStalls {
    /** How a leader is lost. */
    public enum LeaderFault {
        /** The leader's process is dead: connections are reset and refused. */
        KILLED,
        /** The leader's packets are dropped: nothing tells that it is gone. */
        SILENT
    }

    /**
     * The longest that a renewal and that a write took which met the loss of one leader.
     *
     * @param fsync the median of what a bare fsync took on that disk meanwhile
     * @param longestWait the longest that anybody on this machine had to wait for a processor or
     *     the disk
     * @param isHostResponsive whether these two are as the product takes them to be
     */
    public record Stall(
            LeaderFault fault,
            Duration renewal,
            Duration write,
            Duration fsync,
            Duration longestWait,
            boolean isHostResponsive) {
        public Duration worst() {
            return renewal.compareTo(write) > 0 ? renewal : write;
        }
    }

    /**
     * @param recentLogLines the newest lines of the voters' logs
     */
    public record Report(List<Stall> stalls, List<String> recentLogLines) {}

    private static final Duration FAULT_DURATION = Duration.ofMillis(4000);

    private ElectionStalls() {}

    /**
     * @param rounds of each kind of loss
     */
    public static Report measure(int rounds, Duration minElectionTimeout, Duration maxElectionTimeout)
            throws IOException {
        var directory = Files.createTempDirectory("belay-stalls");
        var stalls = new ArrayList<Stall>();
        try (var hostMonitor = new HostLatencyMonitor(directory);
                var lab = new VoterLab(directory, 3, minElectionTimeout, maxElectionTimeout)) {
            for (int round = 0; round < 2 * rounds; round++) {
                stalls.add(measureStall(lab, hostMonitor, round % 2 == 0 ? LeaderFault.KILLED : LeaderFault.SILENT));
            }
            return new Report(stalls, lab.recentLogLines());
        }
    }

    private static Stall measureStall(VoterLab lab, HostLatencyMonitor hostMonitor, LeaderFault fault) {
        var leader = lab.awaitStableLeader();
        long startNanos = System.nanoTime();
        switch (fault) {
            case KILLED -> lab.kill(leader);
            case SILENT -> lab.isolate(leader);
        }
        VoterLab.sleep(FAULT_DURATION);
        long endNanos = System.nanoTime();
        switch (fault) {
            case KILLED -> lab.start(leader);
            case SILENT -> lab.heal(leader);
        }
        var hostLatency = hostMonitor.latencyBetween(startNanos, endNanos);
        return new Stall(
                fault,
                maxLatency(lab, leader, "renewed", startNanos, endNanos),
                maxLatency(lab, leader, "wrote", startNanos, endNanos),
                hostLatency.fsync(),
                hostLatency.longestWait(),
                hostLatency.isWithinLimits());
    }

    private static Duration maxLatency(VoterLab lab, String failedLeader, String operation, long startNanos, long endNanos) {
        var requestsDuringFault =
                lab.requests().stream()
                        .filter(request -> !request.voter().equals(failedLeader))
                        .filter(request -> request.operation().equals(operation))
                        .filter(request ->
                                request.sentAt() + request.latency() > startNanos && request.sentAt() < endNanos)
                        .toList();
        for (var voter : lab.voterNames()) {
            if (!voter.equals(failedLeader)
                    && requestsDuringFault.stream().noneMatch(request -> request.voter().equals(voter) && request.sentAt() > startNanos)) {
                // No answer of this voter came back at all.
                return FAULT_DURATION;
            }
        }
        return requestsDuringFault.stream()
                .map(request -> Duration.ofNanos(request.latency()))
                .max(Duration::compareTo)
                .orElse(FAULT_DURATION);
    }

    /**
     * @param arguments rounds of each kind (10), shortest and longest election time-out in ms (as
     *     in the defaults)
     */
    public static void main(String[] arguments) throws IOException {
        int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 10;
        long minTimeoutMillis = arguments.length > 1 ? Long.parseLong(arguments[1]) : 200;
        long maxTimeoutMillis = arguments.length > 2 ? Long.parseLong(arguments[2]) : 400;
        var stalls = measure(rounds, Duration.ofMillis(minTimeoutMillis), Duration.ofMillis(maxTimeoutMillis)).stalls();
        System.out.println("loss    renewal ms  write ms  bare fsync ms  longest wait ms");
        for (var stall : stalls) {
            System.out.printf(
                    Locale.ROOT,
                    "%-7s %10d %9d %14.1f %16d%n",
                    stall.fault().name().toLowerCase(Locale.ROOT),
                    stall.renewal().toMillis(),
                    stall.write().toMillis(),
                    stall.fsync().toNanos() / 1e6,
                    stall.longestWait().toMillis());
        }
    }
}
