package dev.belay.judge;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The parsed record of a chaos test run, in which faults are injected while clients use the VMs.
 * Some clients append lines of text to the VMs' disks. Times are in nanoseconds on one monotonic
 * clock.
 *
 * @param requests the client requests, in the order sent
 * @param samples each VM's reported status, in chronological order
 * @param diskDumps the final contents of each disk copy, keyed by line number; partly read copies
 *     are omitted
 * @param initialLineCounts the number of lines on each VM's disk before the run
 * @param unprobedVms the VMs for which no ARP probes could be sent
 * @param stalls the periods in which the machine that ran the test was unresponsive
 * @param reverts the attempts to revert a VM to a snapshot
 * @param unhandledDamage the damage to disk copies that was not noticed or not repaired in time
 */
record ChaosHistory(
        List<ClientRequest> requests,
        List<RecordedFault> faults,
        Map<String, List<VmStatusSample>> samples,
        Map<VmDiskCopy, Map<Long, String>> diskDumps,
        Map<String, List<ArpProbe>> arpProbes,
        Map<String, Long> initialLineCounts,
        Set<String> unprobedVms,
        List<Span> stalls,
        List<RecordedRevert> reverts,
        List<UnhandledDamage> unhandledDamage,
        List<HistoryLine> alerts,
        long startedAt,
        long endedAt) {

    /** An ARP request for a VM's address. Each active instance of the VM replies once. */
    record ArpProbe(long sentAt, List<Long> replyTimes) {}

    record UnhandledDamage(long at, String vm, String description) {}

    record VmDiskCopy(String vm, String server) {}

    record Span(long from, long to) {
        long length() {
            return to - from;
        }

        boolean overlaps(long begin, long end) {
            return from <= end && to >= begin;
        }
    }

    /**
     * Reads a history file. Ignores an unterminated last line, which occurs if the run was killed.
     */
    static ChaosHistory read(Path file) throws IOException {
        var parser = new Parser();
        try (var in = Files.newBufferedReader(file)) {
            var line = new StringBuilder();
            for (int nextChar = in.read(); nextChar >= 0; nextChar = in.read()) {
                if (nextChar != '\n') {
                    line.append((char) nextChar);
                } else {
                    parser.accept(HistoryLine.parse(line.toString()));
                    line.setLength(0);
                }
            }
        }
        return parser.build();
    }

    static ChaosHistory of(Stream<HistoryLine> lines) {
        var parser = new Parser();
        lines.forEach(parser::accept);
        return parser.build();
    }

    /** Returns the VM's last reported status at or before the given time. */
    Optional<VmStatusSample> latestSample(String vm, long at) {
        var samples = samplesOf(vm);
        int low = 0;
        int high = samples.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (samples.get(middle).at() <= at) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low == 0 ? Optional.empty() : Optional.of(samples.get(low - 1));
    }

    List<VmStatusSample> samplesOf(String vm) {
        return samples.getOrDefault(vm, List.of());
    }

    /** Returns the total length of the test host's stalls that overlap the given period. */
    long stalledNanos(long from, long to) {
        return stalls.stream()
                .filter(stall -> stall.overlaps(from, to))
                .mapToLong(Span::length)
                .sum();
    }

    boolean wasTestHostStalled(long from, long to) {
        return stalls.stream().anyMatch(stall -> stall.overlaps(from, to));
    }

    /** Returns the nodes that ran a VM at any time. */
    Set<String> servers() {
        return samples.values().stream()
                .flatMap(List::stream)
                .map(VmStatusSample::server)
                .collect(Collectors.toSet());
    }

    List<String> vms() {
        return Stream.concat(requests.stream().map(ClientRequest::vm), samples.keySet().stream())
                .distinct()
                .sorted()
                .toList();
    }

    private static final class Parser {
        private final Map<String, ClientRequest> requests = new LinkedHashMap<>();
        private final Map<String, RecordedFault> faults = new LinkedHashMap<>();
        private final Map<String, List<VmStatusSample>> samples = new LinkedHashMap<>();
        private final Map<VmDiskCopy, Map<Long, String>> diskDumps = new LinkedHashMap<>();
        private final Map<String, Map<Long, ArpProbe>> arpProbes = new LinkedHashMap<>();
        private final Set<VmDiskCopy> fullyReadDisks = new HashSet<>();
        private final Map<String, Long> initialLineCounts = new HashMap<>();
        private final Set<String> unprobedVms = new TreeSet<>();
        private final List<HistoryLine> alerts = new ArrayList<>();
        private final List<Span> stalls = new ArrayList<>();
        private final Map<String, RecordedRevert> reverts = new HashMap<>();
        private final List<UnhandledDamage> unhandledDamage = new ArrayList<>();
        private long startedAt = Long.MAX_VALUE;
        private long endedAt = Long.MIN_VALUE;

        /**
         * Applies one entry of the history file. The events are:
         *
         * <ul>
         *   <li>"ask": a request was sent.
         *   <li>"got": a reply arrived.
         *   <li>"lost": a connection was lost.
         *   <li>"begin": a fault was injected.
         *   <li>"off": a fault was repaired.
         *   <li>"unnoticed", "unrepaired": the time to notice or repair a damaged disk copy ran
         *       out.
         *   <li>"claim": a VM's status was reported.
         *   <li>"wait": the test host stalled.
         *   <li>"who-has": an ARP probe was sent.
         *   <li>"is-at": an ARP reply arrived.
         *   <li>"blind": no ARP probes could be sent.
         *   <li>"had": a disk's initial line count.
         *   <li>"file", "line", "whole": the start, one line and the end of a disk dump.
         * </ul>
         */
        void accept(HistoryLine entry) {
            if (entry.source().equals("alerts")) {
                alerts.add(entry);
                return;
            }
            startedAt = Math.min(startedAt, entry.at());
            endedAt = Math.max(endedAt, entry.at());
            switch (entry.event()) {
                case "ask" -> requests.put(requestKey(entry), parseRequest(entry));
                case "got" -> {
                    var reply = new ClientRequest.Reply(entry.at(), entry.field("text"));
                    requests.compute(
                            requestKey(entry),
                            (_, request) -> requireRequest(entry, request).withReply(reply));
                }
                case "lost" -> {
                    var loss =
                            new ClientRequest.ConnectionLoss(
                                    entry.at(), entry.optionalField("text").orElse(""));
                    requests.compute(
                            requestKey(entry),
                            (_, request) ->
                                    requireRequest(entry, request).withConnectionLoss(loss));
                }
                case "begin" ->
                        faults.put(
                                entry.field("id"),
                                new RecordedFault(
                                        entry.field("kind"),
                                        listField(entry, "on"),
                                        listField(entry, "vm"),
                                        entry.optionalField("about")
                                                .or(() -> entry.optionalField("vm"))
                                                .orElse(""),
                                        entry.at(),
                                        RecordedFault.NEVER,
                                        false));
                case "off" ->
                        faults.computeIfPresent(
                                entry.field("id"), (_, fault) -> fault.withRepairTime(entry.at()));
                case "refused" ->
                        faults.computeIfPresent(entry.field("id"), (_, fault) -> fault.asRefused());
                case "claim" ->
                        samples.computeIfAbsent(entry.field("vm"), _ -> new ArrayList<>())
                                .add(
                                        new VmStatusSample(
                                                entry.at(),
                                                entry.field("vm"),
                                                entry.field("level"),
                                                entry.field("protection"),
                                                entry.optionalField("on").orElse(""),
                                                "true".equals(entry.fields().get("fast"))));
                case "line" ->
                        diskDumps
                                .computeIfAbsent(diskCopyOf(entry), _ -> new TreeMap<>())
                                .put(entry.longField("n"), entry.field("text"));
                case "file" -> diskDumps.put(diskCopyOf(entry), new TreeMap<>());
                case "whole" -> fullyReadDisks.add(diskCopyOf(entry));
                case "had" -> initialLineCounts.put(entry.field("vm"), entry.longField("lines"));
                case "revert" ->
                        reverts.computeIfAbsent(
                                        entry.field("id"),
                                        _ -> new RecordedRevert(entry.field("vm"), new HashMap<>()))
                                .stageTimes()
                                .put(entry.field("stage"), entry.at());
                case "unnoticed", "unrepaired" ->
                        unhandledDamage.add(
                                new UnhandledDamage(
                                        entry.at(), entry.field("vm"), entry.field("text")));
                case "blind" -> unprobedVms.add(entry.field("vm"));
                case "who-has" ->
                        arpProbes
                                .computeIfAbsent(entry.field("vm"), _ -> new LinkedHashMap<>())
                                .put(
                                        entry.longField("id"),
                                        new ArpProbe(entry.at(), new ArrayList<>()));
                case "is-at" ->
                        Optional.ofNullable(arpProbes.get(entry.field("vm")))
                                .map(probes -> probes.get(entry.longField("id")))
                                .ifPresent(probe -> probe.replyTimes().add(entry.at()));
                case "wait" ->
                        stalls.add(
                                new Span(
                                        entry.at() - entry.longField("ms") * 1_000_000,
                                        entry.at()));
                default -> {
                    // Other events are informational.
                }
            }
        }

        private static ClientRequest requireRequest(
                HistoryLine entry, @Nullable ClientRequest request) {
            if (request == null) {
                throw new IllegalArgumentException(
                        "No matching request before '" + entry.format() + "'");
            }
            return request;
        }

        private static String requestKey(HistoryLine entry) {
            return entry.source() + " " + entry.field("id");
        }

        private static VmDiskCopy diskCopyOf(HistoryLine entry) {
            return new VmDiskCopy(entry.field("vm"), entry.field("from"));
        }

        private static List<String> listField(HistoryLine entry, String field) {
            return entry.optionalField(field)
                    .map(value -> Arrays.stream(value.split(",")).toList())
                    .orElse(List.of());
        }

        private static ClientRequest parseRequest(HistoryLine entry) {
            return new ClientRequest(
                    entry.field("vm"),
                    entry.optionalField("from").orElse(ClientRequest.EXTERNAL_NETWORK),
                    entry.source() + " " + entry.field("conn"),
                    (int) entry.longField("port"),
                    entry.field("text"),
                    entry.at(),
                    Optional.empty(),
                    Optional.empty());
        }

        ChaosHistory build() {
            diskDumps.keySet().retainAll(fullyReadDisks);
            return new ChaosHistory(
                    List.copyOf(requests.values()),
                    List.copyOf(faults.values()),
                    samples,
                    diskDumps,
                    arpProbes.entrySet().stream()
                            .collect(
                                    Collectors.toMap(
                                            Map.Entry::getKey,
                                            entry -> List.copyOf(entry.getValue().values()))),
                    initialLineCounts,
                    unprobedVms,
                    List.copyOf(stalls),
                    List.copyOf(reverts.values()),
                    List.copyOf(unhandledDamage),
                    List.copyOf(alerts),
                    startedAt,
                    endedAt);
        }
    }
}
