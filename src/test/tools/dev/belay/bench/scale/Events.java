package dev.belay.bench.scale;

import com.fasterxml.jackson.databind.JsonNode;

/** Reads the journal's events, page by page. */
final class Events {
    private final SimulatedCluster cluster;
    private final String node;
    private long next = 1;

    Events(SimulatedCluster cluster, String node) {
        this.cluster = cluster;
        this.node = node;
    }

    /** Passes over all that has happened until now. */
    void skip() {
        while (!page().isEmpty()) {
            // There may be more.
        }
    }

    /** The next events. Waits a moment if there are none. */
    JsonNode next() {
        var page = page();
        if (page.isEmpty()) {
            SimulatedCluster.pause();
        }
        return page;
    }

    private JsonNode page() {
        var page = cluster.get(node, "events?max=1000&from=" + next);
        next = page.path("next").asLong();
        return page.path("events");
    }
}
