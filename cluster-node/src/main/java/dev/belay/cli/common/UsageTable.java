package dev.belay.cli.common;

import dev.belay.cli.client.ApiClient;
import java.time.Instant;
import java.util.Locale;
import picocli.CommandLine.Option;
import tools.jackson.databind.JsonNode;

/** Prints the recent CPU, memory, disk and network usage of a VM or server as a table. */
public final class UsageTable {
    private static final int RECENT_SAMPLE_COUNT = 12;

    @Option(
            names = "--day",
            description =
                    "Show five-minute averages for the last day. Default: the last two minutes; with --json, the last hour")
    private boolean showLastDay;

    public void print(Session session, String resourcePath) throws InterruptedException {
        var response = session.client().get(resourcePath + "/load?day=" + showLastDay);
        var rows = ApiClient.MAPPER.createArrayNode();
        response.body()
                .valueStream()
                .skip(showLastDay ? 0 : Math.max(0, response.body().size() - RECENT_SAMPLE_COUNT))
                .forEach(sample ->
                        rows.addObject()
                                .put(
                                        "time",
                                        Instant.ofEpochSecond(sample.path("at").asLong(0))
                                                .toString())
                                .put(
                                        "cpu",
                                        String.format(
                                                Locale.ROOT,
                                                "%.1f%%",
                                                sample.path("cpuPercent").asDouble(0)))
                                .put("memory", formatSize(sample, "memoryBytes"))
                                .put("read", formatSize(sample, "diskReadBytes") + "/s")
                                .put("written", formatSize(sample, "diskWriteBytes") + "/s")
                                .put("received", formatSize(sample, "networkInBytes") + "/s")
                                .put("sent", formatSize(sample, "networkOutBytes") + "/s")
                                .put("free space", formatSize(sample, "diskFreeBytes")));
        session.print(
                response,
                () -> {
                    if (rows.isEmpty()) {
                        session.println(
                                "No load has been measured yet. Running VMs and servers are sampled every 10 s.");
                    } else {
                        TextTable.print(
                                session.out(),
                                rows,
                                "time",
                                "cpu",
                                "memory",
                                "read",
                                "written",
                                "received",
                                "sent",
                                "free space");
                    }
                });
    }

    private static String formatSize(JsonNode sample, String field) {
        double amount = sample.path(field).asDouble(0) / 1024;
        int unitIndex = 0;
        for (; amount >= 1024 && unitIndex < 3; unitIndex++) {
            amount /= 1024;
        }
        return String.format(Locale.ROOT, "%.1f %siB", amount, "KMGT".charAt(unitIndex));
    }
}
