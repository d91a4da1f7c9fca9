package dev.belay.node;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;

/**
 * Keeps out of the log what Pekko says several times a second while a cluster forms. {@link
 * ClusterJoiner} says once for whom the node waits.
 */
public final class SeedNodeLogFilter extends Filter<ILoggingEvent> {
    private static final String SUPPRESSED_MESSAGE = "Couldn't join seed nodes";

    @Override
    public FilterReply decide(ILoggingEvent event) {
        return event.getFormattedMessage().contains(SUPPRESSED_MESSAGE) ? FilterReply.DENY : FilterReply.NEUTRAL;
    }
}
