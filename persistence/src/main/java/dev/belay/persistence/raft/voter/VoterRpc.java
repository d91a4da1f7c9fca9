package dev.belay.persistence.raft.voter;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.conf.Parameters;
import org.apache.ratis.grpc.GrpcFactory;
import org.apache.ratis.grpc.server.GrpcLogAppender;
import org.apache.ratis.grpc.server.GrpcServicesImpl;
import org.apache.ratis.proto.RaftProtos.AppendEntriesReplyProto;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotReplyProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotRequestProto;
import org.apache.ratis.proto.RaftProtos.InstallSnapshotResult;
import org.apache.ratis.proto.RaftProtos.RequestVoteRequestProto;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.statemachine.SnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Wraps the gRPC transport of Ratis to add two safeguards. {@link DurableAppends} acknowledges
 * entries only once they are on disk. {@link VotingPermit} keeps a voter out of Raft until the
 * voter has verified that its data was not rolled back, for example from a backup. Ratis
 * instantiates this class by name.
 */
final class VoterRpc implements RpcType {
    @Override
    public String name() {
        return VoterRpc.class.getName();
    }

    private static final String PERMIT_KEY = "belay.voice";
    private static final String SETTINGS_KEY = "belay.settings";
    private static final String SNAPSHOTS_KEY = "belay.received-snapshots";
    private static final String INACTIVE_MESSAGE =
            "This voter is inactive until it has verified that its data was not rolled back";

    /** The {@link RaftServer} methods that handle requests between voters. */
    private static final Set<String> RAFT_PROTOCOL_METHODS =
            Set.of(
                    "requestVote",
                    "appendEntries",
                    "appendEntriesAsync",
                    "installSnapshot",
                    "startLeaderElection",
                    "readIndexAsync");

    static Parameters parameters(
            VotingPermit permit, JournalSettings settings, ReceivedSnapshots snapshots) {
        var parameters = new Parameters();
        parameters.put(SNAPSHOTS_KEY, snapshots, ReceivedSnapshots.class);
        parameters.put(PERMIT_KEY, permit, VotingPermit.class);
        parameters.put(SETTINGS_KEY, settings, JournalSettings.class);
        return parameters;
    }

    @Override
    public ServerFactory newFactory(Parameters parameters) {
        return new Factory(
                new GrpcFactory(parameters),
                parameters.getNonNull(PERMIT_KEY, VotingPermit.class),
                parameters.getNonNull(SETTINGS_KEY, JournalSettings.class),
                parameters.getNonNull(SNAPSHOTS_KEY, ReceivedSnapshots.class));
    }

    private final class Factory implements ServerFactory {
        private final GrpcFactory grpc;
        private final RaftGroup group;
        private final Runnable beforePreVote;
        private final VotingPermit permit;
        private final ReceivedSnapshots snapshots;
        private volatile @Nullable GrpcServicesImpl services;

        private Factory(
                GrpcFactory grpc,
                VotingPermit permit,
                JournalSettings settings,
                ReceivedSnapshots snapshots) {
            this.snapshots = snapshots;
            this.group = RatisConfig.group(settings);
            this.beforePreVote = settings.beforePreVote();
            this.grpc = grpc;
            this.permit = permit;
        }

        @Override
        public LogAppender newLogAppender(
                RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
            return new Appender(server, leader, follower);
        }

        @Override
        public RaftServerRpc newRaftServerRpc(RaftServer server) {
            var grpcServices =
                    (GrpcServicesImpl)
                            grpc.newRaftServerRpc(withInterceptor(server, permit, snapshots));
            services = grpcServices;
            return withVotingPermitCheck(grpcServices);
        }

        @Override
        public RpcType getRpcType() {
            return VoterRpc.this;
        }

        private RaftServerRpc withVotingPermitCheck(GrpcServicesImpl grpcServices) {
            return proxy(
                    RaftServerRpc.class,
                    (_, method, arguments) -> {
                        if (arguments != null
                                && arguments[0] instanceof RequestVoteRequestProto vote
                                && vote.getPreVote()) {
                            beforePreVote.run();
                        }
                        if (method.getName().equals("requestVote") && !permit.isGranted()) {
                            throw new IOException(INACTIVE_MESSAGE);
                        }
                        if (method.getName().equals("addRaftPeers")) {
                            // Ratis keeps a voter's first address. The settings must come first,
                            // because the Raft log may have addresses that have changed since.
                            grpcServices.addRaftPeers(group.getPeers());
                        }
                        return delegate(grpcServices, method, arguments);
                    });
        }

        /**
         * Avoids a busy loop. The default appender of Ratis 3.3.0 spins between heartbeats while
         * its follower is disconnected, so the leader would saturate a CPU during a failover.
         */
        private final class Appender extends GrpcLogAppender {
            private Appender(
                    RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
                super(server, leader, follower);
            }

            @Override
            public Iterable<InstallSnapshotRequestProto> newInstallSnapshotRequests(
                    String requestId, SnapshotInfo snapshot) {
                var chunks = super.newInstallSnapshotRequests(requestId, snapshot);
                return () -> new PacedSnapshot(chunks.iterator());
            }

            @Override
            public boolean shouldSendAppendEntries() {
                return hasAppendEntries() || getHeartbeatWaitTimeMs() <= 0;
            }

            /**
             * Returns the gRPC services without the proxy that checks the voting permit. The
             * inherited method casts to {@code GrpcServicesImpl}, which would fail for that proxy.
             */
            @Override
            public GrpcServicesImpl getServerRpc() {
                return Objects.requireNonNull(services);
            }
        }
    }

    static RaftServer withInterceptor(
            RaftServer server, VotingPermit permit, ReceivedSnapshots snapshots) {
        return proxy(
                RaftServer.class,
                new RequestInterceptor(
                        server, new DurableAppends(durableStateOf(server)), permit, snapshots));
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static @Nullable Object delegate(
            Object target, Method method, Object @Nullable [] arguments) throws Throwable {
        try {
            return method.invoke(target, arguments);
        } catch (InvocationTargetException e) {
            throw e.getCause();
        }
    }

    private static DurableAppends.Voter durableStateOf(RaftServer server) {
        return new DurableAppends.Voter() {
            @Override
            public long flushedIndex() {
                try {
                    return server.getDivision(RatisConfig.groupId(server))
                            .getRaftLog()
                            .getFlushIndex();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }

            @Override
            public boolean isInTerm(long term) throws IOException {
                var division = server.getDivision(RatisConfig.groupId(server));
                return division.getInfo().getCurrentTerm() == term
                        && division.getRaftLog().loadMetadata().getTerm() >= term;
            }
        };
    }

    /**
     * Limits the commit index to the entries that are known to match the leader's log. If a request
     * has no previous-log field, only the entries in the request are known to match.
     *
     * <p>Without this limit, Ratis 3.3.0 would also commit the next local entry, which might not be
     * in the leader's log. A committed entry cannot be replaced, so the voter would reject the
     * leader's entry at that index forever.
     */
    private static AppendEntriesRequestProto capLeaderCommit(AppendEntriesRequestProto request) {
        if (request.hasPreviousLog()) {
            return request;
        }
        int entryCount = request.getEntriesCount();
        long lastIndex =
                entryCount == 0
                        ? RaftLog.INVALID_LOG_INDEX
                        : request.getEntries(entryCount - 1).getIndex();
        return request.toBuilder()
                .setLeaderCommit(Math.min(request.getLeaderCommit(), lastIndex))
                .build();
    }

    private record RequestInterceptor(
            RaftServer server,
            DurableAppends appends,
            VotingPermit permit,
            ReceivedSnapshots snapshots)
            implements InvocationHandler {
        @Override
        public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] arguments)
                throws Throwable {
            if (!permit.isGranted() && RAFT_PROTOCOL_METHODS.contains(method.getName())) {
                throw new IOException(INACTIVE_MESSAGE);
            }
            var request = arguments != null && arguments.length == 1 ? arguments[0] : null;
            if (isForAnotherVoter(request)) {
                throw new IOException(
                        "Request reached voter "
                                + server.getId()
                                + ", but is addressed to another voter");
            }
            if (method.getName().equals("appendEntriesAsync")
                    && request instanceof AppendEntriesRequestProto append) {
                return appendDurably(capLeaderCommit(append));
            }
            if (request instanceof InstallSnapshotRequestProto install) {
                var chunk = install.getSnapshotChunk();
                return snapshots.receive(
                        chunk.getRequestIndex() == 0,
                        () ->
                                chunk.getDone()
                                        ? appends.runBetweenAppends(() ->
                                                afterSnapshotInstall(
                                                        delegate(server, method, arguments)))
                                        : delegate(server, method, arguments));
            }
            return delegate(server, method, arguments);
        }

        /**
         * Returns whether the request is addressed to a different voter ID. Ratis 3.3.0 checks only
         * the Raft group. After a node gets a new voter ID, its old voter may still be listening on
         * the same address. The old voter must not respond to requests for the new ID.
         */
        private boolean isForAnotherVoter(@Nullable Object request) {
            var addressee =
                    switch (request) {
                        case AppendEntriesRequestProto append ->
                                append.getServerRequest().getReplyId();
                        case RequestVoteRequestProto vote -> vote.getServerRequest().getReplyId();
                        case InstallSnapshotRequestProto install ->
                                install.getServerRequest().getReplyId();
                        case RaftClientRequest clientRequest ->
                                VoterRequestHandler.addressee(clientRequest);
                        case null, default -> ByteString.EMPTY;
                    };
            return !addressee.isEmpty() && !RaftPeerId.valueOf(addressee).equals(server.getId());
        }

        private CompletableFuture<AppendEntriesReplyProto> appendDurably(
                AppendEntriesRequestProto request) throws IOException {
            // A request without entries is a heartbeat. Its reply acknowledges no entries, so it
            // need not wait for the disk.
            return request.getEntriesCount() == 0
                    ? server.appendEntriesAsync(request)
                    : appends.append(
                            request.getLeaderTerm(), () -> server.appendEntriesAsync(request));
        }

        private @Nullable Object afterSnapshotInstall(@Nullable Object result) {
            if (result instanceof InstallSnapshotReplyProto reply
                    && reply.getResult() == InstallSnapshotResult.SUCCESS) {
                appends.failPending();
            }
            return result;
        }
    }
}
