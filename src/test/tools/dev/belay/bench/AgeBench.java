package dev.belay.bench;

import dev.belay.feature.history.LogKeeper;
import dev.belay.http.Json;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.node.Projections;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.os.Tool;
import dev.belay.persistence.raft.OfflineJournal;
import dev.belay.persistence.raft.history.TrimPolicy;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** Implements {@code belay bench age}. */
@Command(
        name = "age",
        mixinStandardHelpOptions = true,
        description =
                "Measure a node's restart after a month of hourly backups of 50 VMs, and after years of them. Five years take about 25 minutes.")
final class AgeBench implements Callable<Integer> {
    static final int VM_COUNT = 50;

    private static final int HOURS_PER_MONTH = 730;
    private static final TrimPolicy POLICY =
            new TrimPolicy(10_000, Duration.ofDays(1), Duration.ofDays(400), 512L << 20);

    /** The last hours are trimmed like a real log, and end halfway between two checkpoints. */
    private static final List<Integer> HOURS_LEFT_AT_LAST_CHECKPOINTS = List.of(64, 38, 12);

    private static final Duration TIMEOUT = Duration.ofMinutes(5);
    private static final String NODE = "witness";
    private static final Pattern USED_HEAP = Pattern.compile("Total\\s+\\d+\\s+(\\d+)");
    private static final List<String> METRICS =
            List.of(
                    "restart until ready, CPU s",
                    "live heap, MiB",
                    "log without archive, MiB",
                    "first activity listing, s",
                    "first event of the last two hours, s",
                    "archive, MiB");

    @Option(names = "--years", description = "The age to compare with one month. Default: 5")
    private double years = 5;

    @Option(
            names = "--runs",
            description = "Restarts at each age, of which the median counts. Default: 5")
    private int runs = 5;

    @Override
    public Integer call() throws IOException {
        System.setProperty("belay.log.level", "WARN");
        var young = measure(HOURS_PER_MONTH);
        var old = measure((int) (years * 12 * HOURS_PER_MONTH));
        var rows =
                IntStream.range(0, METRICS.size())
                        .mapToObj(i ->
                                Stream.concat(
                                                Stream.of(METRICS.get(i)),
                                                Stream.of(
                                                                young.get(i),
                                                                old.get(i),
                                                                old.get(i) / young.get(i))
                                                        .map(ColumnFormatter::formatNumber))
                                        .toList())
                        .toList();
        System.out.println(
                ColumnFormatter.formatTable(
                        1,
                        List.of(
                                "",
                                "1 month",
                                ColumnFormatter.formatNumber(years) + " years",
                                "ratio"),
                        rows));
        return 0;
    }

    private List<Double> measure(int hours) throws IOException {
        try (var lab = Lab.up(LabOptions.of("agebench", 2, 1).boundToThisProcess())) {
            LabAging.change(lab, journal -> age(journal, hours));
            lab.awaitReady(TIMEOUT);
            var results = new ArrayList<List<Double>>();
            for (int run = 1; run <= runs; run++) {
                results.add(measureRestart(lab));
                System.err.printf(
                        "restart %d: %s%n",
                        run,
                        results.getLast().stream().map(ColumnFormatter::formatNumber).toList());
            }
            return IntStream.range(0, METRICS.size())
                    .mapToObj(i ->
                            results.stream()
                                    .map(result -> result.get(i))
                                    .sorted()
                                    .toList()
                                    .get(runs / 2))
                    .toList();
        }
    }

    /** Uses the product's own trimming, but only once a week at first, which is faster. */
    private static void age(OfflineJournal journal, int hours) throws IOException {
        journal.upgradeToNewestVersion();
        var keeper =
                new LogKeeper(
                        journal.history(), POLICY, Projections.ALL, () -> true, Duration.ZERO);
        LabAging.addBackups(
                journal,
                hours,
                hoursLeft -> {
                    if (HOURS_LEFT_AT_LAST_CHECKPOINTS.contains(hoursLeft)
                            || (hoursLeft > 0 && hoursLeft % (HOURS_PER_MONTH / 4) == 0)) {
                        keeper.poll(Instant.now().minus(Duration.ofHours(hoursLeft)));
                        keeper.problem()
                                .ifPresent(problem -> {
                                    throw new LabException("trimming failed: " + problem);
                                });
                    }
                    if (hoursLeft % HOURS_PER_MONTH == 0) {
                        System.err.printf(
                                "aging: %d of %d months%n",
                                (hours - hoursLeft) / HOURS_PER_MONTH, hours / HOURS_PER_MONTH);
                    }
                });
    }

    private static List<Double> measureRestart(Lab lab) throws IOException {
        lab.crashNodeProcess(NODE);
        lab.awaitReady(NODE, TIMEOUT);
        long pid = lab.nodeProcessId(NODE);
        double cpuSeconds =
                ProcessHandle.of(pid)
                                .flatMap(process -> process.info().totalCpuDuration())
                                .orElseThrow()
                                .toMillis()
                        / 1000.0;
        double activitySeconds =
                ImportBench.measureSeconds(
                        () -> await(lab, "/activity", page -> page.path("complete").asBoolean()));
        var since = Instant.now().minus(Duration.ofHours(2));
        double eventSeconds =
                ImportBench.measureSeconds(() ->
                        await(
                                lab,
                                "/events?since=" + since,
                                page -> !page.path("events").isEmpty()));
        var log = await(lab, "/concerns", status -> status.has("log")).path("log");
        return List.of(
                cpuSeconds,
                liveHeapBytes(pid) / 0x1p20,
                log.path("bytes").asLong() / 0x1p20,
                activitySeconds,
                eventSeconds,
                log.path("archiveBytes").asLong() / 0x1p20);
    }

    /** Repeats a request until its answer is complete. */
    private static JsonNode await(Lab lab, String path, Predicate<JsonNode> isComplete) {
        var deadline = TimeMark.after(TIMEOUT);
        try (var client = HttpClient.newHttpClient()) {
            for (var next = path; !deadline.hasPassed(); ) {
                var request =
                        HttpRequest.newBuilder(lab.apiUri(NODE).resolve("/api/v1" + next)).build();
                var body =
                        Json.MAPPER.readTree(
                                Await.result(
                                                client.sendAsync(
                                                        request,
                                                        HttpResponse.BodyHandlers.ofString()))
                                        .body());
                if (isComplete.test(body)) {
                    return body;
                }
                next = body.has("next") ? path + "&from=" + body.path("next").asLong() : path;
                var _ = Await.sleepMillis(body.has("next") ? 0 : 100);
            }
        }
        throw new LabException("no complete answer to " + path);
    }

    private static long liveHeapBytes(long pid) {
        var histogram =
                Tool.run(
                        TIMEOUT,
                        List.of(
                                "sh",
                                "-c",
                                "\"$0\" \"$1\" GC.class_histogram | tail -n 1",
                                System.getProperty("java.home") + "/bin/jcmd",
                                Long.toString(pid)));
        return USED_HEAP
                .matcher(histogram.output())
                .results()
                .map(match -> Long.parseLong(match.group(1)))
                .findFirst()
                .orElseThrow(() -> new LabException("jcmd failed: " + histogram.errorMessage()));
    }
}
