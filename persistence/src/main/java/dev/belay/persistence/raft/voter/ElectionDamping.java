package dev.belay.persistence.raft.voter;

import dev.belay.cluster.PeerHints;
import dev.belay.model.ServerName;
import dev.belay.os.Await;
import dev.belay.os.TimeMark;
import dev.belay.persistence.raft.store.VoterIds;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionProperties;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.util.TimeDuration;
import org.jspecify.annotations.Nullable;

/**
 * Keeps busy voters from replacing a leader that is only slow. They would otherwise depose one
 * leader after another until the leases expire. Both limits leave time for an election within a
 * lease (safety rule 12).
 */
public final class ElectionDamping {
    /** How long a follower postpones an election while the silent leader's process runs. */
    static final Duration MAX_POSTPONEMENT = Duration.ofSeconds(1);

    /** How long a leader waits for its followers, and a candidate at most for its votes. */
    static final Duration EXTENDED_TIMEOUT = Duration.ofMillis(1600);

    private static final long POLL_MILLIS = 20;

    private final Duration configuredTimeout;
    private final Supplier<PeerHints> hints;
    private final AtomicReference<@Nullable TimeMark> postponedUntil = new AtomicReference<>();
    private volatile @Nullable RaftPeerId lastLeader;

    public ElectionDamping(Duration configuredTimeout, Supplier<PeerHints> hints) {
        this.configuredTimeout = configuredTimeout;
        this.hints = hints;
    }

    /** Call this whenever the voter finds a leader, even the same one again. */
    public void onLeader(RaftPeerId leader) {
        lastLeader = leader;
        postponedUntil.set(null);
    }

    /** Blocks while an election should be postponed. */
    public void awaitSlowLeader() {
        var leader = lastLeader;
        var limit =
                postponedUntil.updateAndGet(
                        known -> known != null ? known : TimeMark.after(MAX_POSTPONEMENT));
        if (leader != null && limit != null) {
            Await.until(
                    limit.remaining(),
                    POLL_MILLIS,
                    () -> !limit.equals(postponedUntil.get()) || !isOnlySlow(leader));
        }
    }

    private boolean isOnlySlow(RaftPeerId leader) {
        return hints.get().isQuorumBusy()
                && hints.get().isAlive(new ServerName(VoterIds.nodeName(leader.toString())));
    }

    /** Adjusts the voter's maximum election timeout. Call this periodically. */
    void adjustTimeout(RaftServer.Division division) {
        var info = division.getInfo();
        boolean hasLeader = info.getLeaderId() != null;
        if (hasLeader) {
            postponedUntil.set(null);
        }
        // A follower keeps its timeout, because awaitSlowLeader ends sooner for a dead leader.
        boolean isExtended =
                info.isLeader()
                        ? hints.get().isQuorumBusy()
                        : !hasLeader && hints.get().isQuorumStarved();
        setMaxTimeout(
                division.properties(),
                Math.max(
                        configuredTimeout.toMillis(),
                        isExtended ? EXTENDED_TIMEOUT.toMillis() : 0));
    }

    private static void setMaxTimeout(DivisionProperties properties, long millis) {
        if (properties.maxRpcTimeoutMs() == millis) {
            return;
        }
        try {
            // Ratis rereads this field for each timeout, but has no setter.
            var field = properties.getClass().getDeclaredField("rpcTimeoutMax");
            field.setAccessible(true);
            field.set(properties, TimeDuration.valueOf(millis, TimeUnit.MILLISECONDS));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("Unsupported version of Ratis", e);
        }
    }
}
