package dev.belay.persistence.raft.voter;

import dev.belay.os.FutureFailures;
import dev.belay.persistence.raft.codec.CommandCodec;
import dev.belay.persistence.raft.codec.WireReader;
import dev.belay.persistence.raft.codec.WireReader.MalformedException;
import dev.belay.persistence.raft.codec.WireWriter;
import dev.belay.persistence.raft.store.JournalReply;
import dev.belay.persistence.raft.store.ReplyCodec;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.ratis.proto.RaftProtos.RaftClientRequestProto.TypeCase;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.SetConfigurationRequest;
import org.apache.ratis.protocol.exceptions.NotLeaderException;
import org.apache.ratis.protocol.exceptions.StateMachineException;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * Handles the reads and writes that a voter receives from the local node or from other nodes. The
 * static methods encode these requests.
 *
 * <p>Every request, even a write, is sent as a Ratis "stale read", because any voter accepts that
 * request type. A follower can then respond to a write with a redirect. A native Ratis write to a
 * follower would close the connection and fail all requests on it.
 */
public final class VoterRequestHandler {
    private static final byte READ = 1;
    private static final byte WRITE = 2;
    private static final byte LOCAL_READ = 3;
    private static final byte ADD_VOTER = 4;
    private static final byte REMOVE_VOTER = 5;
    private static final byte LOG_STATE = 6;
    private static final byte FRESHNESS_COUNTER = 7;
    private static final byte CONFIGURATION = 8;
    private static final String UNKNOWN_REQUEST_MESSAGE = "Unknown kind of request ";

    private final RaftServer server;
    private final UnaryOperator<byte[]> localQuery;
    private final LongSupplier appliedIndex;
    private final BooleanSupplier isVoterInactive;
    private final FreshnessCounters freshnessCounters;
    private final Executor executor = Executors.newVirtualThreadPerTaskExecutor();
    private final ClientId clientId = ClientId.randomId();
    private final AtomicLong callIds = new AtomicLong();

    /**
     * Creates a handler.
     *
     * @param localQuery runs a query against this voter's copy of the journal
     * @param appliedIndex supplies the index of the last entry in that copy
     * @param isVoterInactive whether this voter must not count toward a majority, because it may
     *     have lost data
     * @param freshnessCounters the highest counter value that each voter has reported. A counter
     *     only grows, so a lower value reveals that the voter's data was rolled back.
     */
    VoterRequestHandler(
            RaftServer server,
            UnaryOperator<byte[]> localQuery,
            LongSupplier appliedIndex,
            BooleanSupplier isVoterInactive,
            FreshnessCounters freshnessCounters) {
        this.server = server;
        this.localQuery = localQuery;
        this.appliedIndex = appliedIndex;
        this.isVoterInactive = isVoterInactive;
        this.freshnessCounters = freshnessCounters;
    }

    static byte[] encodeRead(byte[] query) {
        return encodeRequest(READ, query);
    }

    static byte[] encodeWrite(byte[] command) {
        return encodeRequest(WRITE, command);
    }

    static byte[] encodeLocalRead(byte[] query) {
        return encodeRequest(LOCAL_READ, query);
    }

    static byte[] encodeLogStateQuery(byte[] query) {
        return encodeRequest(LOG_STATE, query);
    }

    static byte[] encodeAddVoter(String voter, String address) {
        return encodeRequest(ADD_VOTER, new WireWriter().text(voter).text(address).toBytes());
    }

    public static byte[] encodeRemoveVoter(String voter) {
        return encodeRequest(REMOVE_VOTER, new WireWriter().text(voter).toBytes());
    }

    /** Encodes a request for a voter's Raft configuration. Used only with dynamic membership. */
    static byte[] encodeConfigurationQuery() {
        return encodeRequest(CONFIGURATION, new byte[0]);
    }

    /** Encodes a request for the Raft configuration to which only the given voter may respond. */
    static byte[] encodeConfigurationQuery(String voter) {
        return encodeRequest(CONFIGURATION, voter.getBytes(StandardCharsets.UTF_8));
    }

    /** Returns the ID of the only voter that may respond, or an empty ID if any voter may. */
    static ByteString addressee(RaftClientRequest request) {
        if (!request.is(TypeCase.STALEREAD)) {
            return ByteString.EMPTY;
        }
        var content = request.getMessage().getContent();
        return !content.isEmpty() && content.byteAt(0) == CONFIGURATION
                ? content.substring(1)
                : ByteString.EMPTY;
    }

    static byte[] encodeFreshnessCounterReport(String voter, long counter) {
        return encodeRequest(
                FRESHNESS_COUNTER, new WireWriter().text(voter).i64(counter).toBytes());
    }

    /**
     * Returns whether the request failed because the receiver runs an older version that does not
     * support it.
     */
    static boolean isUnknownRequestError(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .anyMatch(cause ->
                        String.valueOf(cause.getMessage()).contains(UNKNOWN_REQUEST_MESSAGE));
    }

    private static byte[] encodeRequest(byte kind, byte[] content) {
        var bytes = new byte[content.length + 1];
        bytes[0] = kind;
        System.arraycopy(content, 0, bytes, 1, content.length);
        return bytes;
    }

    CompletableFuture<VoterResponse> handle(ByteString request) {
        if (request.isEmpty()) {
            return CompletableFuture.failedFuture(new IllegalArgumentException("Empty request"));
        }
        var content = request.substring(1);
        return switch (request.byteAt(0)) {
            case READ ->
                    isVoterInactive.getAsBoolean() && !division().getInfo().isLeader()
                            ? inactiveFailure()
                            : CompletableFuture.completedFuture(onRead(content.toByteArray()));
            case WRITE -> onWrite(content);
            case LOCAL_READ ->
                    CompletableFuture.completedFuture(
                            new VoterResponse.LocalRead(localQuery.apply(content.toByteArray())));
            case LOG_STATE -> onLogStateQuery(content.toByteArray());
            case ADD_VOTER -> onAddVoter(new WireReader(content.toByteArray()));
            case REMOVE_VOTER -> onRemoveVoter(new WireReader(content.toByteArray()));
            case FRESHNESS_COUNTER ->
                    onFreshnessCounterReport(new WireReader(content.toByteArray()));
            case CONFIGURATION -> {
                var out = new WireWriter();
                VoterConfiguration.of(division().getRaftConf()).write(out);
                yield CompletableFuture.completedFuture(new VoterResponse.LocalRead(out.toBytes()));
            }
            default ->
                    CompletableFuture.failedFuture(
                            new IllegalArgumentException(
                                    UNKNOWN_REQUEST_MESSAGE + request.byteAt(0)));
        };
    }

    /**
     * Serves this voter's part of a {@link QuorumRead}.
     *
     * <p>Leadership is checked before the query runs, so a leader's result includes every write
     * that it has acknowledged. The check uses the term in which this voter became leader, because
     * a leader that is stepping down may already have a newer current term.
     */
    private VoterResponse onRead(byte[] query) {
        long leaderTerm = leaderTerm();
        boolean includeConfiguration = ReadWithVotersCodec.isWrappedQuery(query);
        var queryResult =
                leaderTerm == 0
                        ? new byte[0]
                        : localQuery.apply(
                                includeConfiguration
                                        ? ReadWithVotersCodec.unwrapQuery(query)
                                        : query);
        if (leaderTerm > 0 && includeConfiguration) {
            var configuration = VoterConfiguration.of(division().getRaftConf());
            // Recheck leadership, because a follower's configuration may be outdated or come from
            // another leader.
            if (leaderTerm() == leaderTerm) {
                queryResult = ReadWithVotersCodec.wrapReply(configuration, queryResult);
            } else {
                leaderTerm = 0;
                queryResult = new byte[0];
            }
        }
        var info = division().getInfo();
        var leader = info.getLeaderId();
        return new VoterResponse.Read(
                info.getCurrentTerm(),
                leaderTerm,
                leader == null ? "" : leader.toString(),
                queryResult);
    }

    /**
     * Returns the term in which this voter became leader, or 0 unless it is the leader and ready to
     * serve.
     */
    private long leaderTerm() {
        var info = division().getInfo();
        var role = info.getRoleInfoProto();
        return role.hasLeaderInfo() && info.isLeaderReady() ? role.getLeaderInfo().getTerm() : 0;
    }

    private static CompletableFuture<VoterResponse> inactiveFailure() {
        return CompletableFuture.failedFuture(
                new IllegalStateException(
                        "This voter is inactive: its data was rolled back, or the rollback check is still pending"));
    }

    /**
     * Reads the applied index before running the query, so that the result reflects at least that
     * index.
     */
    private CompletableFuture<VoterResponse> onLogStateQuery(byte[] query) {
        if (isVoterInactive.getAsBoolean()) {
            return inactiveFailure();
        }
        long lastApplied = appliedIndex.getAsLong();
        long lastLogIndex = division().getRaftLog().getNextIndex() - 1;
        return CompletableFuture.completedFuture(
                new VoterResponse.LogState(lastApplied, lastLogIndex, localQuery.apply(query)));
    }

    private CompletableFuture<VoterResponse> onFreshnessCounterReport(WireReader in) {
        var voter = in.text();
        long reportedCounter = in.i64();
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        long previousCounter = freshnessCounters.get(voter);
                        freshnessCounters.advanceTo(voter, reportedCounter);
                        return new VoterResponse.FreshnessCounter(previousCounter);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                executor);
    }

    private RaftServer.Division division() {
        try {
            return server.getDivision(RatisConfig.groupId(server));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /**
     * Submits a command. A leader first validates the command, because a log entry that cannot be
     * decoded would make the voters exit.
     */
    private CompletableFuture<VoterResponse> onWrite(ByteString command) {
        if (division().getInfo().isLeader()) {
            try {
                CommandCodec.decode(command.toByteArray());
            } catch (MalformedException e) {
                var rejection = new JournalReply.Malformed(String.valueOf(e.getMessage()));
                return CompletableFuture.completedFuture(
                        new VoterResponse.Applied(ReplyCodec.encode(rejection)));
            }
        }
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(clientId)
                        .setServerId(server.getId())
                        .setGroupId(RatisConfig.groupId(server))
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(command))
                        .setType(RaftClientRequest.writeRequestType())
                        .build();
        // This code runs in a small Ratis thread pool, so it must not block on another thread of
        // that pool.
        return CompletableFuture.supplyAsync(() -> submit(request), executor)
                .thenCompose(reply -> reply)
                .handle(VoterRequestHandler::toResponse);
    }

    private CompletableFuture<RaftClientReply> submit(RaftClientRequest request) {
        try {
            return server.submitClientRequestAsync(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletableFuture<VoterResponse> onAddVoter(WireReader in) {
        var voter =
                RaftPeer.newBuilder()
                        .setId(RaftPeerId.valueOf(in.text()))
                        .setAddress(in.text())
                        .build();
        var currentVoters = currentVoters();
        boolean isAlreadyVoter =
                currentVoters.stream().anyMatch(peer -> peer.getId().equals(voter.getId()));
        return changeConfiguration(
                currentVoters,
                isAlreadyVoter
                        ? currentVoters
                        : Stream.concat(currentVoters.stream(), Stream.of(voter)).toList());
    }

    private CompletableFuture<VoterResponse> onRemoveVoter(WireReader in) {
        var voter = RaftPeerId.valueOf(in.text());
        var currentVoters = currentVoters();
        return changeConfiguration(
                currentVoters,
                currentVoters.stream().filter(peer -> !peer.getId().equals(voter)).toList());
    }

    private List<RaftPeer> currentVoters() {
        return List.copyOf(division().getRaftConf().getCurrentPeers());
    }

    /**
     * Replaces the Raft configuration. This voter must be the leader.
     *
     * @param to the new voters' addresses, by Raft ID
     */
    CompletableFuture<VoterResponse> changeVoters(VoterConfiguration from, Map<String, String> to) {
        return changeConfiguration(
                RatisConfig.peers(VoterConfiguration.of(from.current())),
                RatisConfig.peers(VoterConfiguration.of(to)));
    }

    /**
     * Submits a configuration change. An unchanged configuration is submitted too, because only the
     * leader can confirm that it is committed.
     */
    private CompletableFuture<VoterResponse> changeConfiguration(
            List<RaftPeer> from, List<RaftPeer> to) {
        var request =
                new SetConfigurationRequest(
                        clientId,
                        server.getId(),
                        RatisConfig.groupId(server),
                        callIds.incrementAndGet(),
                        SetConfigurationRequest.Arguments.newBuilder()
                                .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                                .setServersInCurrentConf(from)
                                .setServersInNewConf(to)
                                .build());
        return CompletableFuture.supplyAsync(() -> submit(request), executor)
                .thenCompose(reply -> reply)
                .handle(VoterRequestHandler::toResponse);
    }

    private CompletableFuture<RaftClientReply> submit(SetConfigurationRequest request) {
        try {
            return server.setConfigurationAsync(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static VoterResponse toResponse(
            @org.jspecify.annotations.Nullable RaftClientReply reply,
            @org.jspecify.annotations.Nullable Throwable failure) {
        if (reply != null && reply.isSuccess()) {
            // The reply to a configuration change has no message.
            var message = reply.getMessage();
            return new VoterResponse.Applied(
                    message == null ? new byte[0] : message.getContent().toByteArray());
        }
        var cause =
                failure != null
                        ? FutureFailures.unwrap(failure)
                        : reply == null ? null : reply.getException();
        return switch (cause) {
            case StateMachineException stateMachineFailure ->
                    new VoterResponse.Failed(stateMachineFailure.toString());
            case NotLeaderException notLeader when notLeader.getSuggestedLeader() != null ->
                    new VoterResponse.Redirect(
                            notLeader.getSuggestedLeader().getId().toString(),
                            notLeader.toString());
            case null, default -> new VoterResponse.Redirect("", Objects.toString(cause));
        };
    }
}
