package dev.belay.persistence.raft;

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
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.SizeInBytes;
import org.apache.ratis.util.TimeDuration;

/** Our settings in the words of Ratis. */
final class RatisConfig {
    /**
     * The Raft group of all clusters, which are told apart by their voters' addresses. Voters that
     * would make something else of the same entry must not be in one group. So when commands change
     * their meaning, the group gets the next number, and {@link VoterDirectory} takes the log along.
     */
    static final RaftGroupId GROUP =
            RaftGroupId.valueOf(UUID.fromString("be1a9000-0000-4000-8000-000000000002"));

    /** The group up to the first release, whose voters know of no doubted servers. */
    static final RaftGroupId LEGACY_GROUP =
            RaftGroupId.valueOf(UUID.fromString("be1a9000-0000-4000-8000-000000000001"));

    /** The largest command, in bytes: events of one append, or one snapshot. */
    static final int MAX_COMMAND_BYTES = 4 << 20;

    /** What Ratis adds to a command. */
    private static final int ENTRY_OVERHEAD_BYTES = 64 << 10;

    static {
        // Nobody looks at what Ratis measures. By itself it makes management beans of all that, for
        // which a node that starts has no time.
        MetricRegistries.global().addReporterRegistration(_ -> {}, _ -> {});
    }

    private RatisConfig() {}

    static RaftGroup group(JournalSettings settings) {
        return RaftGroup.valueOf(GROUP, peers(VoterConfiguration.of(settings.voters())));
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
        RaftClientConfigKeys.Rpc.setRequestTimeout(properties, toTimeDuration(settings.attemptTimeout()));
        GrpcConfigKeys.setMessageSizeMax(properties, SizeInBytes.valueOf(2L * MAX_COMMAND_BYTES));
        return properties;
    }

    static RaftProperties serverProperties(JournalSettings settings, String host, int port) {
        var properties = clientProperties(settings);
        RaftConfigKeys.Rpc.setType(properties, new VoterRpc());
        GrpcConfigKeys.Server.setHost(properties, host);
        GrpcConfigKeys.Server.setPort(properties, port);
        RaftServerConfigKeys.setStorageDir(properties, List.of(settings.directory().resolve("raft").toFile()));
        configureElections(properties, settings);
        configureLog(properties);
        // A leader whose first connection to a returning voter is refused waits for the answer to
        // its first chunks all the same: for the product of these two, by default 24 s.
        GrpcConfigKeys.Server.setInstallSnapshotRequestElementLimit(properties, 4);
        GrpcConfigKeys.Server.setInstallSnapshotRequestTimeout(properties, millis(1000));
        RaftServerConfigKeys.Snapshot.setAutoTriggerEnabled(properties, true);
        RaftServerConfigKeys.Snapshot.setAutoTriggerThreshold(properties, settings.snapshotThreshold());
        RaftServerConfigKeys.Snapshot.setRetentionFileNum(properties, 2);
        RaftServerConfigKeys.Log.setPurgeUptoSnapshotIndex(properties, true);
        RaftServerConfigKeys.Log.setPurgeGap(properties, (int) Math.min(1024, settings.snapshotThreshold()));
        configureThreads(properties);
        return properties;
    }

    /**
     * Ratis' pools that let idle threads go have a single one, whatever size they are given
     * (3.3.0). Then all that is asked of a voter waits while it reads or writes for one who asked.
     */
    private static void configureThreads(RaftProperties properties) {
        RaftServerConfigKeys.ThreadPool.setServerCached(properties, false);
        RaftServerConfigKeys.ThreadPool.setServerSize(properties, 8);
        RaftServerConfigKeys.ThreadPool.setClientCached(properties, false);
        RaftServerConfigKeys.ThreadPool.setClientSize(properties, 4);
        GrpcConfigKeys.Server.setAsyncRequestThreadPoolCached(properties, false);
        GrpcConfigKeys.Server.setAsyncRequestThreadPoolSize(properties, 4);
        // Opens and closes groups, of which there is one.
        RaftServerConfigKeys.ThreadPool.setProxySize(properties, 1);
    }

    private static void configureElections(RaftProperties properties, JournalSettings settings) {
        var min = toTimeDuration(settings.electionTimeoutMin());
        var max = toTimeDuration(settings.electionTimeoutMax());
        RaftServerConfigKeys.Rpc.setTimeoutMin(properties, min);
        RaftServerConfigKeys.Rpc.setTimeoutMax(properties, max);
        useNormalFirstElection(properties, settings);
        long maxMillis = settings.electionTimeoutMax().toMillis();
        RaftServerConfigKeys.Rpc.setSleepTime(properties, millis(Math.max(10, maxMillis / 12)));
        RaftServerConfigKeys.Rpc.setRequestTimeout(properties, millis(2 * maxMillis));
        // A leader that lost its majority for that long says so, and its callers go elsewhere.
        RaftServerConfigKeys.LeaderElection.setLeaderStepDownWaitTime(properties, millis(2 * maxMillis));
    }

    private static void configureLog(RaftProperties properties) {
        // If this were on, Ratis (3.3.0) would take entries for those that it is just writing as
        // soon as the first ones have the same index, though there may be more of them, or others:
        // the voter would acknowledge what it does not have. And an append that failed would make
        // all others fail.
        RaftServerConfigKeys.Log.setAppendEntriesComposeEnabled(properties, false);
        RaftServerConfigKeys.Log.setSegmentSizeMax(properties, SizeInBytes.valueOf("8MB"));
        RaftServerConfigKeys.Log.setPreallocatedSize(properties, SizeInBytes.valueOf("1MB"));
        // How long a leader waits before it tries an unreachable voter again. The default comes to
        // 7 s, in which a voter that is back hears nothing.
        RaftServerConfigKeys.Log.Appender.setRetryPolicy(properties, "1ms,10, 200ms,10, 500ms,1000000000");
        RaftServerConfigKeys.Log.Appender.setBufferByteLimit(
                properties, SizeInBytes.valueOf(MAX_COMMAND_BYTES + ENTRY_OVERHEAD_BYTES));
        // A chunk of a snapshot must fit into a message, which Ratis' default of 16 MB does not.
        RaftServerConfigKeys.Log.Appender.setSnapshotChunkSizeMax(properties, SizeInBytes.valueOf("1MB"));
        RaftServerConfigKeys.Log.setWriteBufferSize(
                properties, SizeInBytes.valueOf(MAX_COMMAND_BYTES + 2L * ENTRY_OVERHEAD_BYTES));
        // Entries are cached for followers that are a little behind; the default keeps 200 MB.
        RaftServerConfigKeys.Log.setSegmentCacheNumMax(properties, 2);
        RaftServerConfigKeys.Log.setSegmentCacheSizeMax(properties, SizeInBytes.valueOf("16MB"));
    }

    /**
     * Lets a voter stand for election late, as the others must count it first. If they do so
     * already and none of them can lead, all wait that long.
     */
    static void delayFirstElection(RaftProperties properties) {
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, millis(10_000));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, millis(12_000));
    }

    /** Lets a voter stand for election as soon as everybody else does. */
    static void useNormalFirstElection(RaftProperties properties, JournalSettings settings) {
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMin(properties, toTimeDuration(settings.electionTimeoutMin()));
        RaftServerConfigKeys.Rpc.setFirstElectionTimeoutMax(properties, toTimeDuration(settings.electionTimeoutMax()));
    }

    private static TimeDuration toTimeDuration(Duration duration) {
        return millis(duration.toMillis());
    }

    private static TimeDuration millis(long millis) {
        return TimeDuration.valueOf(millis, MILLISECONDS);
    }
}
