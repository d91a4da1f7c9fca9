package dev.belay.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/**
 * Measures how long Raft log writes and lease renewals stall when the Raft leader fails. Each of
 * the three voters has its own process and network namespace.
 */
public final class ElectionStalls {
    public enum LeaderFault {
        /** The leader's process is dead: connections are reset and refused. */
        KILLED,
        /** The leader's packets are dropped, so only a timeout detects the failure. */
        SILENT
    }

    /**
     * The measurements for one leader failure.
     *
     * @param longestHostWait the longest wait for a CPU or the disk on the host
     * @param isHostResponsive whether the host's fsync latency and longest wait were within the
     *     limits that Belay assumes
     */
    public record Stall(
            LeaderFault fault,
            Duration maxRenewalLatency,
            Duration maxWriteLatency,
            Duration medianFsyncLatency,
            Duration longestHostWait,
            boolean isHostResponsive) {
        public Duration maxLatency() {
            return maxRenewalLatency.compareTo(maxWriteLatency) > 0
                    ? maxRenewalLatency
                    : maxWriteLatency;
        }
    }

    public record Report(List<Stall> stalls, List<String> recentLogLines) {}

    private static final Duration FAULT_DURATION = Duration.ofMillis(4000);

    private ElectionStalls() {}

    /** Injects each kind of fault {@code rounds} times. */
    public static Report measure(
            int rounds, Duration minElectionTimeout, Duration maxElectionTimeout)
            throws IOException {
        var directory = Files.createTempDirectory("belay-stalls");
        var stalls = new ArrayList<Stall>();
        try (var hostMonitor = new HostLatencyMonitor(directory);
                var lab = new VoterLab(directory, 3, minElectionTimeout, maxElectionTimeout)) {
            for (int i = 0; i < 2 * rounds; i++) {
                stalls.add(
                        measureStall(
                                lab,
                                hostMonitor,
                                i % 2 == 0 ? LeaderFault.KILLED : LeaderFault.SILENT));
            }
            return new Report(stalls, lab.recentLogLines());
        }
    }

    private static Stall measureStall(
            VoterLab lab, HostLatencyMonitor hostMonitor, LeaderFault fault) {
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
            case SILENT -> lab.endIsolation(leader);
        }
        var hostLatency = hostMonitor.latencyBetween(startNanos, endNanos);
        return new Stall(
                fault,
                maxLatency(lab, leader, "renewed", startNanos, endNanos),
                maxLatency(lab, leader, "wrote", startNanos, endNanos),
                hostLatency.medianFsync(),
                hostLatency.longestWait(),
                hostLatency.isWithinLimits());
    }

    private static Duration maxLatency(
            VoterLab lab, String failedLeader, String operation, long startNanos, long endNanos) {
        var requestsDuringFault =
                lab.completedRequests().stream()
                        .filter(request -> !request.voter().equals(failedLeader))
                        .filter(request -> request.operation().equals(operation))
                        .filter(request ->
                                request.sentAtNanos() + request.latencyNanos() > startNanos
                                        && request.sentAtNanos() < endNanos)
                        .toList();
        for (var voter : lab.voterNames()) {
            if (!voter.equals(failedLeader)
                    && requestsDuringFault.stream()
                            .noneMatch(request ->
                                    request.voter().equals(voter)
                                            && request.sentAtNanos() > startNanos)) {
                // This voter has not completed any new request since the fault began.
                return FAULT_DURATION;
            }
        }
        return requestsDuringFault.stream()
                .map(request -> Duration.ofNanos(request.latencyNanos()))
                .max(Duration::compareTo)
                .orElse(FAULT_DURATION);
    }

    /**
     * Prints the measurements. The optional arguments are the number of rounds per fault, and the
     * minimum and maximum election timeouts in milliseconds.
     */
    public static void main(String[] arguments) throws IOException {
        int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 10;
        long minTimeoutMillis = arguments.length > 1 ? Long.parseLong(arguments[1]) : 200;
        long maxTimeoutMillis = arguments.length > 2 ? Long.parseLong(arguments[2]) : 400;
        var stalls =
                measure(
                                rounds,
                                Duration.ofMillis(minTimeoutMillis),
                                Duration.ofMillis(maxTimeoutMillis))
                        .stalls();
        System.out.println("fault   renewal ms  write ms  host fsync ms  longest wait ms");
        for (var stall : stalls) {
            System.out.printf(
                    Locale.ROOT,
                    "%-7s %10d %9d %14.1f %16d%n",
                    stall.fault().name().toLowerCase(Locale.ROOT),
                    stall.maxRenewalLatency().toMillis(),
                    stall.maxWriteLatency().toMillis(),
                    stall.medianFsyncLatency().toNanos() / 1e6,
                    stall.longestHostWait().toMillis());
        }
    }
}
