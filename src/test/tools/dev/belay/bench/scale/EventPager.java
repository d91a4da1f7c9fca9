package dev.belay.bench.scale;

import com.fasterxml.jackson.databind.JsonNode;

/** Reads the journal's events, page by page. */
final class EventPager {
    private final SimulatedCluster cluster;
    private final String node;
    private long nextOffset = 1;

    EventPager(SimulatedCluster cluster, String node) {
        this.cluster = cluster;
        this.node = node;
    }

    /** Passes over all that has happened until now. */
    void skipToEnd() {
        while (!fetchPage().isEmpty()) {
            // There may be more.
        }
    }

    /** The next events. Waits a moment if there are none. */
    JsonNode poll() {
        var page = fetchPage();
        if (page.isEmpty()) {
            SimulatedCluster.sleepOnePollInterval();
        }
        return page;
    }

    private JsonNode fetchPage() {
        var page = cluster.get(node, "events?max=1000&from=" + nextOffset);
        nextOffset = page.path("next").asLong();
        return page.path("events");
    }
}
