package dev.belay.http;

import dev.belay.admin.ClusterReader;
import dev.belay.admin.EntityRequests;
import dev.belay.admin.ServerQueries;

/** What the handlers of one listening endpoint work with. */
public record ApiContext(
        ClusterReader reader,
        EntityRequests entities,
        ServerQueries servers,
        Limits limits,
        Endpoint endpoint) {
    public Carrier carrier() {
        return new Carrier(limits.patience());
    }
}
