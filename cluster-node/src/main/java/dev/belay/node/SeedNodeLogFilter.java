package dev.belay.node;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.filter.Filter;
import ch.qos.logback.core.spi.FilterReply;

/**
 * Suppresses a message that Pekko logs several times per second while a cluster forms. The message
 * is redundant, because {@link ClusterJoiner} already logs why the node is waiting.
 */
public final class SeedNodeLogFilter extends Filter<ILoggingEvent> {
    private static final String SUPPRESSED_MESSAGE = "Couldn't join seed nodes";

    @Override
    public FilterReply decide(ILoggingEvent event) {
        return event.getFormattedMessage().contains(SUPPRESSED_MESSAGE)
                ? FilterReply.DENY
                : FilterReply.NEUTRAL;
    }
}
