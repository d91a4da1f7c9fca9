package dev.belay.persistence.raft;

import dev.belay.os.Failures;
import dev.belay.persistence.raft.WireReader.MalformedException;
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
 * A voter's answers to reads and writes that come from other nodes or its own.
 *
 * <p>All of them arrive as what Ratis calls a stale read, which any voter answers. A write that
 * Ratis itself takes to a voter that does not lead ends the whole connection to it, and all that is
 * under way there; here it is an answer like others.
 */
final class VoterRequestHandler {
    private static final byte READ = 1;
    private static final byte WRITE = 2;
    private static final byte LOCAL_READ = 3;
    private static final byte ADD_VOTER = 4;
    private static final byte REMOVE_VOTER = 5;
    private static final byte LOG_STATE = 6;
    private static final byte AGE = 7;
    private static final byte CONFIGURATION = 8;
    private static final String UNKNOWN_REQUEST_MESSAGE = "Unknown kind of request ";

    private final RaftServer server;
    private final UnaryOperator<byte[]> localQuery;
    private final LongSupplier appliedIndex;
    private final BooleanSupplier isInactive;
    private final VoterAges ages;
    private final Executor executor = Executors.newVirtualThreadPerTaskExecutor();
    private final ClientId clientId = ClientId.randomId();
    private final AtomicLong callIds = new AtomicLong();

    /**
     * @param localQuery answers a query out of this voter's copy
     * @param appliedIndex the newest entry that is in it
     * @param isInactive whether this voter's word does not count, as it forgot what it stored, or may
     *     have
     * @param ages what this voter remembers of others
     */
    VoterRequestHandler(
            RaftServer server,
            UnaryOperator<byte[]> localQuery,
            LongSupplier appliedIndex,
            BooleanSupplier isInactive,
            VoterAges ages) {
        this.server = server;
        this.localQuery = localQuery;
        this.appliedIndex = appliedIndex;
        this.isInactive = isInactive;
        this.ages = ages;
    }

    static byte[] read(byte[] query) {
        return encodeRequest(READ, query);
    }

    static byte[] write(byte[] command) {
        return encodeRequest(WRITE, command);
    }

    static byte[] localRead(byte[] query) {
        return encodeRequest(LOCAL_READ, query);
    }

    static byte[] logState(byte[] query) {
        return encodeRequest(LOG_STATE, query);
    }

    /** The request to count this voter among the others. */
    static byte[] changeVoters(String voter, String address) {
        return encodeRequest(ADD_VOTER, new WireWriter().text(voter).text(address).toBytes());
    }

    /** The request to count this voter no longer. */
    static byte[] removeVoter(String voter) {
        return encodeRequest(REMOVE_VOTER, new WireWriter().text(voter).toBytes());
    }

    /** The question whom a voter knows to vote. Only journals whose voters come and go have it. */
    static byte[] configuration() {
        return encodeRequest(CONFIGURATION, new byte[0]);
    }

    /** The same question, which only the voter with this id answers. */
    static byte[] configuration(String voter) {
        return encodeRequest(CONFIGURATION, voter.getBytes(StandardCharsets.UTF_8));
    }

    /** The id of the only voter that may answer; empty: any may. */
    static ByteString addressee(RaftClientRequest request) {
        if (!request.is(TypeCase.STALEREAD)) {
            return ByteString.EMPTY;
        }
        var content = request.getMessage().getContent();
        return !content.isEmpty() && content.byteAt(0) == CONFIGURATION
                ? content.substring(1)
                : ByteString.EMPTY;
    }

    /** A voter's word of how old it is. */
    static byte[] reportAge(String voter, long age) {
        return encodeRequest(AGE, new WireWriter().text(voter).i64(age).toBytes());
    }

    /** Whether the other voter is of an earlier version, which does not know this request. */
    static boolean isUnknownRequestError(Throwable failure) {
        return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
                .anyMatch(cause -> String.valueOf(cause.getMessage()).contains(UNKNOWN_REQUEST_MESSAGE));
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
                    isInactive.getAsBoolean() && !division().getInfo().isLeader()
                            ? inactiveFailure()
                            : CompletableFuture.completedFuture(onRead(content.toByteArray()));
            case WRITE -> write(content);
            case LOCAL_READ ->
                    CompletableFuture.completedFuture(
                            new VoterResponse.LocalRead(localQuery.apply(content.toByteArray())));
            case LOG_STATE -> onLogStateQuery(content.toByteArray());
            case ADD_VOTER -> addVoter(new WireReader(content.toByteArray()));
            case REMOVE_VOTER -> removeVoter(new WireReader(content.toByteArray()));
            case AGE -> onAgeReport(new WireReader(content.toByteArray()));
            case CONFIGURATION -> {
                var out = new WireWriter();
                VoterConfiguration.of(division().getRaftConf()).write(out);
                yield CompletableFuture.completedFuture(new VoterResponse.LocalRead(out.toBytes()));
            }
            default ->
                    CompletableFuture.failedFuture(
                            new IllegalArgumentException(UNKNOWN_REQUEST_MESSAGE + request.byteAt(0)));
        };
    }

    /**
     * The term that this voter leads in is looked up before the copy is: whatever that leader
     * acknowledged before is in the copy then. And it is taken from the leader's own state, as a
     * leader that is being deposed may know a newer term already.
     */
    private VoterResponse onRead(byte[] query) {
        long term = leaderTerm();
        boolean wantsVoters = ReadWithVotersCodec.isRequest(query);
        var reply =
                term == 0
                        ? new byte[0]
                        : localQuery.apply(wantsVoters ? ReadWithVotersCodec.decodeRequest(query) : query);
        if (term > 0 && wantsVoters) {
            var configuration = VoterConfiguration.of(division().getRaftConf());
            // Only a leader knows the newest one: who follows may have another's, or an older one.
            if (leaderTerm() == term) {
                reply = ReadWithVotersCodec.encodeResponse(configuration, reply);
            } else {
                term = 0;
                reply = new byte[0];
            }
        }
        var info = division().getInfo();
        var leader = info.getLeaderId();
        return new VoterResponse.Read(
                info.getCurrentTerm(), term, leader == null ? "" : leader.toString(), reply);
    }

    /** The term in which this voter leads and can answer; 0: it does not. */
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

    /** What is applied is looked up before the copy is, which then holds no less. */
    private CompletableFuture<VoterResponse> onLogStateQuery(byte[] query) {
        if (isInactive.getAsBoolean()) {
            return inactiveFailure();
        }
        long lastApplied = appliedIndex.getAsLong();
        long lastLogIndex = division().getRaftLog().getNextIndex() - 1;
        return CompletableFuture.completedFuture(
                new VoterResponse.LogState(lastApplied, lastLogIndex, localQuery.apply(query)));
    }

    private CompletableFuture<VoterResponse> onAgeReport(WireReader in) {
        var voter = in.text();
        long reportedAge = in.i64();
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        long recordedAge = ages.get(voter);
                        ages.advanceTo(voter, reportedAge);
                        return new VoterResponse.Age(recordedAge);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                executor);
    }

    private RaftServer.Division division() {
        try {
            return server.getDivision(RatisConfig.GROUP);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A voter that leads writes nothing into the log that others would end for. */
    private CompletableFuture<VoterResponse> write(ByteString command) {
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
                        .setGroupId(RatisConfig.GROUP)
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(command))
                        .setType(RaftClientRequest.writeRequestType())
                        .build();
        // Ratis works on a request in a few threads, and this is called in one of them: it must not
        // wait here for another of them.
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

    private CompletableFuture<VoterResponse> addVoter(WireReader in) {
        var voter =
                RaftPeer.newBuilder()
                        .setId(RaftPeerId.valueOf(in.text()))
                        .setAddress(in.text())
                        .build();
        var currentVoters = currentVoters();
        boolean isMember = currentVoters.stream().anyMatch(peer -> peer.getId().equals(voter.getId()));
        return configure(
                currentVoters,
                isMember ? currentVoters : Stream.concat(currentVoters.stream(), Stream.of(voter)).toList());
    }

    private CompletableFuture<VoterResponse> removeVoter(WireReader in) {
        var voter = RaftPeerId.valueOf(in.text());
        var currentVoters = currentVoters();
        return configure(
                currentVoters, currentVoters.stream().filter(peer -> !peer.getId().equals(voter)).toList());
    }

    private List<RaftPeer> currentVoters() {
        return List.copyOf(division().getRaftConf().getCurrentPeers());
    }

    /**
     * Has the leader, which this voter must be, count these from now on instead of those.
     *
     * @param to the new ones' addresses by their Raft ids
     */
    CompletableFuture<VoterResponse> changeVoters(VoterConfiguration from, Map<String, String> to) {
        return configure(
                RatisConfig.peers(VoterConfiguration.of(from.current())),
                RatisConfig.peers(VoterConfiguration.of(to)));
    }

    /**
     * Changes which voters are counted. That is asked for even if nothing changes: only the leader
     * knows whether what is known here is committed.
     */
    private CompletableFuture<VoterResponse> configure(List<RaftPeer> from, List<RaftPeer> to) {
        var request =
                new SetConfigurationRequest(
                        clientId,
                        server.getId(),
                        RatisConfig.GROUP,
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
            // A change of who is counted has no answer but that it is done.
            var message = reply.getMessage();
            return new VoterResponse.Applied(
                    message == null ? new byte[0] : message.getContent().toByteArray());
        }
        var cause =
                failure != null
                        ? Failures.unwrap(failure)
                        : reply == null ? null : reply.getException();
        return switch (cause) {
            case StateMachineException stateMachineFailure -> new VoterResponse.Failed(stateMachineFailure.toString());
            case NotLeaderException notLeader when notLeader.getSuggestedLeader() != null ->
                    new VoterResponse.Redirect(
                            notLeader.getSuggestedLeader().getId().toString(), notLeader.toString());
            case null, default -> new VoterResponse.Redirect("", Objects.toString(cause));
        };
    }
}
