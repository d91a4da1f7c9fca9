package dev.belay.bench.scale;

import tools.jackson.databind.JsonNode;

/** Reads the cluster's event log through a node's API, one page at a time. */
final class EventPager {
    private final SimulatedCluster cluster;
    private final String node;
    private long nextOffset = 1;

    EventPager(SimulatedCluster cluster, String node) {
        this.cluster = cluster;
        this.node = node;
    }

    void skipToEnd() {
        while (!fetchPage().isEmpty()) {
            // Fetching advances the offset.
        }
    }

    /**
     * Returns the next page of events. If there are none, this method sleeps briefly and returns an
     * empty page.
     */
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
