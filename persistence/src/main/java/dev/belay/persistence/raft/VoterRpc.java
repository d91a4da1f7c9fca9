package dev.belay.persistence.raft;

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
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.rpc.RpcType;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerRpc;
import org.apache.ratis.server.ServerFactory;
import org.apache.ratis.server.leader.FollowerInfo;
import org.apache.ratis.server.leader.LeaderState;
import org.apache.ratis.server.leader.LogAppender;
import org.apache.ratis.server.raftlog.RaftLog;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Ratis over gRPC, with {@link DurableAppends} and {@link VotingPermit} between the wire and a voter.
 * Ratis makes one by this class' name.
 */
final class VoterRpc implements RpcType {
    @Override
    public String name() {
        return VoterRpc.class.getName();
    }

    private static final String PERMIT_KEY = "belay.voice";
    private static final String INACTIVE_MESSAGE =
            "This voter is inactive until it has verified that its data was not rolled back";

    /** What voters ask each other: the methods of {@link RaftServer} by which they do. */
    private static final Set<String> RAFT_PROTOCOL_METHODS =
            Set.of(
                    "requestVote",
                    "appendEntries",
                    "appendEntriesAsync",
                    "installSnapshot",
                    "startLeaderElection",
                    "readIndexAsync");

    /** What a server of this kind is built with. */
    static Parameters parameters(VotingPermit permit) {
        var parameters = new Parameters();
        parameters.put(PERMIT_KEY, permit, VotingPermit.class);
        return parameters;
    }

    @Override
    public ServerFactory newFactory(Parameters parameters) {
        return new Factory(
                new GrpcFactory(parameters), parameters.getNonNull(PERMIT_KEY, VotingPermit.class));
    }

    private final class Factory implements ServerFactory {
        private final GrpcFactory grpc;
        private final VotingPermit permit;
        private volatile @Nullable GrpcServicesImpl services;

        private Factory(GrpcFactory grpc, VotingPermit permit) {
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
            var grpcServices = (GrpcServicesImpl) grpc.newRaftServerRpc(withInterceptor(server, permit));
            services = grpcServices;
            return guardVoteRequests(grpcServices);
        }

        @Override
        public RpcType getRpcType() {
            return VoterRpc.this;
        }

        /** Asks others for their votes only while this voter has a say. */
        private RaftServerRpc guardVoteRequests(GrpcServicesImpl grpcServices) {
            return proxy(
                    RaftServerRpc.class,
                    (_, method, arguments) -> {
                        if (method.getName().equals("requestVote") && !permit.isGranted()) {
                            throw new IOException(INACTIVE_MESSAGE);
                        }
                        return call(grpcServices, method, arguments);
                    });
        }

        /**
         * Ratis' own (3.3.0) believes that it always has something to send while it has no
         * connection, finds nothing, and looks again at once until the next heartbeat is due. So a
         * leader would keep a processor busy at the very moment when a server died.
         */
        private final class Appender extends GrpcLogAppender {
            private Appender(
                    RaftServer.Division server, LeaderState leader, FollowerInfo follower) {
                super(server, leader, follower);
            }

            @Override
            public boolean shouldSendAppendEntries() {
                return hasAppendEntries() || getHeartbeatWaitTimeMs() <= 0;
            }

            /** Ratis would take the server's, which is wrapped, for its own class. */
            @Override
            public GrpcServicesImpl getServerRpc() {
                return Objects.requireNonNull(services);
            }
        }
    }

    static RaftServer withInterceptor(RaftServer server, VotingPermit permit) {
        return proxy(RaftServer.class, new RequestInterceptor(server, new DurableAppends(durableStateOf(server)), permit));
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static @Nullable Object call(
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
                    return server.getDivision(RatisConfig.GROUP).getRaftLog().getFlushIndex();
                } catch (IOException e) {
                    throw new UncheckedIOException(e);
                }
            }

            @Override
            public boolean isInTerm(long term) throws IOException {
                var division = server.getDivision(RatisConfig.GROUP);
                return division.getInfo().getCurrentTerm() == term
                        && division.getRaftLog().loadMetadata().getTerm() >= term;
            }
        };
    }

    /**
     * A voter has in common with a leader what the leader sends, and what is up to the entry before
     * that, if it names one. Of a request that names none, Ratis (3.3.0) takes one entry more for
     * committed: the voter's own, which the leader may not have. Then the voter refuses the one
     * that the leader has there, for ever.
     */
    private static AppendEntriesRequestProto capLeaderCommit(
            AppendEntriesRequestProto request) {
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

    private record RequestInterceptor(RaftServer server, DurableAppends appends, VotingPermit permit)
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
                return append(capLeaderCommit(append));
            }
            if (request instanceof InstallSnapshotRequestProto install
                    && install.getSnapshotChunk().getDone()) {
                return appends.runBetweenAppends(() -> afterSnapshotInstall(call(server, method, arguments)));
            }
            return call(server, method, arguments);
        }

        /**
         * Ratis (3.3.0) looks only at the group of a request. So a node would answer for a vote
         * that it is to get, with the log of the one that it has.
         */
        private boolean isForAnotherVoter(@Nullable Object request) {
            var voter =
                    switch (request) {
                        case AppendEntriesRequestProto append ->
                                append.getServerRequest().getReplyId();
                        case RequestVoteRequestProto vote -> vote.getServerRequest().getReplyId();
                        case InstallSnapshotRequestProto install ->
                                install.getServerRequest().getReplyId();
                        case RaftClientRequest clientRequest -> VoterRequestHandler.addressee(clientRequest);
                        case null, default -> ByteString.EMPTY;
                    };
            return !voter.isEmpty() && !RaftPeerId.valueOf(voter).equals(server.getId());
        }

        private CompletableFuture<AppendEntriesReplyProto> append(AppendEntriesRequestProto request)
                throws IOException {
            // A request without entries is a heartbeat, and acknowledges nothing.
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
