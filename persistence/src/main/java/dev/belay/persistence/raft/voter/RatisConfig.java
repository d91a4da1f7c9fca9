package dev.belay.persistence.raft.voter;

import static java.util.concurrent.TimeUnit.MILLISECONDS;

import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.ratis.RaftConfigKeys;
import org.apache.ratis.client.RaftClientConfigKeys;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.metrics.MetricRegistries;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Translates {@link JournalSettings} into Apache Ratis configuration. */
public final class RatisConfig {
    /**
     * The Raft group ID of every cluster that was never recovered. Increment it whenever the
     * meaning of a command changes, so that incompatible voters never share a group. {@link
     * VoterDirectory} then migrates the existing log to the new ID.
     */
    public static final RaftGroupId DEFAULT_GROUP_ID =
            RaftGroupId.valueOf(UUID.fromString("be1a9000-0000-4000-8000-000000000002"));

    /**
     * The group ID up to and including Belay's first release. Those versions cannot apply commands
     * that mark a server as suspect.
     */
    static final RaftGroupId LEGACY_GROUP_ID =
            RaftGroupId.valueOf(UUID.fromString("be1a9000-0000-4000-8000-000000000001"));

    static final int MAX_COMMAND_BYTES = 4 << 20;

    /** Small, because erasing trimmed events begins with filling a segment. */
    public static final int SEGMENT_BYTES = 512 << 10;

    private static final int ENTRY_OVERHEAD_BYTES = 64 << 10;

    static {
        // Ratis metrics are unused. By default Ratis registers them as MBeans, which slows down
        // startup.
        MetricRegistries.global().addReporterRegistration(_ -> {}, _ -> {});
    }

    private RatisConfig() {}

    static RaftGroupId groupId(JournalSettings settings) {
        return settings.recoveryId().map(RaftGroupId::valueOf).orElse(DEFAULT_GROUP_ID);
    }

    /** Returns the ID of the server's group, or the default ID if it has no group yet. */
    static RaftGroupId groupId(RaftServer server) {
        for (var id : server.getGroupIds()) {
            if (!id.equals(LEGACY_GROUP_ID)) {
                return id;
            }
        }
        return DEFAULT_GROUP_ID;
    }

    static RaftGroup group(JournalSettings settings) {
        return RaftGroup.valueOf(
                groupId(settings), peers(VoterConfiguration.of(settings.voters())));
    }

    static List<RaftPeer> peers(VoterConfiguration configuration) {
        return Stream.of(configuration.current(), configuration.previous())
                .flatMap(voters -> voters.entrySet().stream())
                .distinct()
                .sorted(java.util.Map.Entry.comparingByKey())
                .map(voter ->
                        RaftPeer.newBuilder()
                                .setId(voter.getKey())
                                .setAddress(voter.getValue())
                                .build())
                .toList();
    }

    static RaftProperties clientProperties(JournalSettings settings) {
        var properties = new RaftProperties();
        RaftClientConfigKeys.Rpc.setRequestTimeout(
                properties, toTimeDuration(settings.requestTimeout()));
        GrpcConfigKeys.setMessageSizeMax(properties, SizeInBytes.valueOf(2L * MAX_COMMAND_BYTES));
        return properties;
    }

    static RaftProperties serverProperties(JournalSettings settings, String host, int port) {
        var properties = clientProperties(settings);
        RaftConfigKeys.Rpc.setType(properties, new VoterRpc());
        GrpcConfigKeys.Server.setHost(properties, host);
        GrpcConfigKeys.Server.setPort(properties, port);
        RaftServerConfigKeys.setStorageDir(
                properties, List.of(settings.directory().resolve("raft").toFile()));
        configureElections(properties, settings);
        configureLog(properties);
        // The leader's timeout for snapshot replies is the product of these two settings, 24 s by
        // default. Shorten it, because the leader waits for the full timeout even if a restarting
        // voter has refused the connection.
        GrpcConfigKeys.Server.setInstallSnapshotRequestElementLimit(properties, 4);
        GrpcConfigKeys.Server.setInstallSnapshotRequestTimeout(properties, millis(1000));
        RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, true);
        RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(
                properties, settings.snapshotThreshold());
        RaftServerConfigKeys.Snapshot.setRetentionFileNum(properties, 2);
        RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(properties, true);
        RaftServerConfigKeys.Log.setPurgeGap(properties, 1);
        configureThreads(properties);
        return properties;
    }

    /**
     * Uses fixed pools, because the cached pools of Ratis 3.3.0 run only one thread regardless of
     * their configured size. With a single thread, one request's disk I/O would block all other
     * requests.
     */
    private static void configureThreads(RaftProperties properties) {
        RaftServerConfigKeys.ThreadPool.setServerCached(properties, false);
        RaftServerConfigKeys.ThreadPool.setServerSize(properties, 8);
        RaftServerConfigKeys.ThreadPool.setClientCached(properties, false);
        RaftServerConfigKeys.ThreadPool.setClientSize(properties, 4);
        GrpcConfigKeys.Server.setAsyncRequestThreadPoolCached(properties, false);
        GrpcConfigKeys.Server.setAsyncRequestThreadPoolSize(properties, 4);
        // This pool only opens and closes groups, and there is a single group.
        RaftServerConfigKeys.ThreadPool.setProxySize(properties, 1);
    }

    private static void configureElections(RaftProperties properties, JournalSettings settings) {
        var min = toTimeDuration(settings.electionTimeoutMin());
        var max = toTimeDuration(settings.electionTimeoutMax());
        RaftServerConfigKeys.Rpc.setTimeoutMin(properties, min);
        RaftServerConfigKeys.Rpc.setTimeoutMax(properties, max);
        resetFirstElectionTimeout(properties, settings);
        long maxMillis = settings.electionTimeoutMax().toMillis();
        RaftServerConfigKeys.Rpc.setSleepTime(properties, millis(Math.max(10, maxMillis / 12)));
        RaftServerConfigKeys.Rpc.setRequestTimeout(properties, millis(2 * maxMillis));
        // A leader that stepped down after losing its majority waits this long before it starts an
        // election. A JVM pause longer than this also makes a leader step down.
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(
                properties, millis(2 * maxMillis));
    }

    private static void configureLog(RaftProperties properties) {
        // With this option on, Ratis 3.3.0 drops an incoming batch that starts at the same index as
        // the batch being written, even if their entries differ. The voter would then acknowledge
        // entries that it does not have. One failed append would also fail all others.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
        RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf(SEGMENT_BYTES));
        RaftServerConfigKeys.Log.setPreallocatedSize(
                properties, SizeInBytes.valueOf(SEGMENT_BYTES));
        // The leader's backoff for an unreachable voter, as pairs of delay and number of attempts.
        // The default delay grows to 7 s, so a voter that comes back could receive nothing for that
        // long.
        RaftServerConfigKeys.Log.Appender.setRetryPolicy(
                properties, "1ms,10, 200ms,10, 500ms,1000000000");
        RaftServerConfigKeys.Log.Appender.setBufferByteLimit(
                properties, SizeInBytes.valueOf(MAX_COMMAND_BYTES + ENTRY_OVERHEAD_BYTES));
        // A snapshot chunk must fit into a message, and the default of 16 MB is too large.
        RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(
                properties, SizeInBytes.valueOf("1MB"));
        RaftServerConfigKeys.Log.setWriteBufferSize(
                properties, SizeInBytes.valueOf(MAX_COMMAND_BYTES + 2L * ENTRY_OVERHEAD_BYTES));
        // Shrink the entry cache, which serves slightly lagging followers, from its default of 200
        // MB.
        RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 2);
        RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf("16MB"));
    }

    /**
     * Delays the first election of a voter that was removed from the group, so that the leader has
     * time to add it again. The drawback is that the cluster has no leader during this delay if the
     * voter has already been added again and no other voter can win an election.
     */
    static void delayFirstElection(RaftProperties properties) {
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(10_000));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(12_000));
    }

    static void resetFirstElectionTimeout(RaftProperties properties, JournalSettings settings) {
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(
                properties, toTimeDuration(settings.electionTimeoutMin()));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(
                properties, toTimeDuration(settings.electionTimeoutMax()));
    }

    private static TimeDuration toTimeDuration(Duration duration) {
        return millis(duration.toMillis());
    }

    private static TimeDuration millis(long millis) {
        return TimeDuration.valueOf(millis, MILLISECONDS);
    }
}
