package dev.belay.cluster.beacon;

import com.typesafe.config.Config;
import org.apache.pekko.event.EventStream;
import org.apache.pekko.remote.FailureDetector;

/** Passes the verdict of {@link MemberMonitor} to Pekko, which creates one instance per member. */
public final class MemberFailureDetector implements FailureDetector {
    private volatile boolean isAvailable = true;

    public MemberFailureDetector(Config unusedConfig, EventStream unusedEvents) {}

    /** Returns whether the verdict has changed. */
    boolean update(boolean verdict) {
        boolean previous = isAvailable;
        isAvailable = verdict;
        return previous != verdict;
    }

    @Override
    public boolean isAvailable() {
        return isAvailable;
    }

    @Override
    public boolean isMonitoring() {
        return true;
    }

    @Override
    public void heartbeat() {}
}
