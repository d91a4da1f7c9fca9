package dev.belay.server;

import dev.belay.decision.server.ServerInput;
import org.jspecify.annotations.Nullable;

/** Thins out the join requests that a server repeats every second, once they are confirmed. */
final class JoinThrottle {
    static final int SKIPPED_REPEATS = 9;

    private ServerInput.@Nullable Join lastSent;
    private int remainingSkips;

    void onAdmitted() {
        remainingSkips = SKIPPED_REPEATS;
    }

    boolean shouldSend(ServerInput.Join join, boolean isLeaseRenewed) {
        if (isLeaseRenewed && join.equals(lastSent) && remainingSkips > 0) {
            remainingSkips--;
            return false;
        }
        lastSent = join;
        remainingSkips = 0;
        return true;
    }
}
