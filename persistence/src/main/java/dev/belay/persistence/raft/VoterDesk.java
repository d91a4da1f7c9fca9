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
final class VoterDesk {
    private static final byte READ = 1;
    private static final byte WRITE = 2;
    private static final byte LOOK = 3;
    private static final byte COUNT = 4;
    private static final byte DISCOUNT = 5;
    private static final byte TESTIFY = 6;
    private static final byte AGE = 7;
    private static final byte ELECTORATE = 8;
    private static final String UNKNOWN = "Unknown kind of request ";

    private final RaftServer server;
    private final UnaryOperator<byte[]> copy;
    private final LongSupplier applied;
    private final BooleanSupplier isSilent;
    private final VoterAges ages;
    private final Executor threads = Executors.newVirtualThreadPerTaskExecutor();
    private final ClientId client = ClientId.randomId();
    private final AtomicLong callIds = new AtomicLong();

    /**
     * @param copy answers a query out of this voter's copy
     * @param applied the newest entry that is in it
     * @param isSilent whether this voter's word does not count, as it forgot what it stored, or may
     *     have
     * @param ages what this voter remembers of others
     */
    VoterDesk(
            RaftServer server,
            UnaryOperator<byte[]> copy,
            LongSupplier applied,
            BooleanSupplier isSilent,
            VoterAges ages) {
        this.server = server;
        this.copy = copy;
        this.applied = applied;
        this.isSilent = isSilent;
        this.ages = ages;
    }

    static byte[] read(byte[] query) {
        return put(READ, query);
    }

    static byte[] write(byte[] command) {
        return put(WRITE, command);
    }

    static byte[] look(byte[] query) {
        return put(LOOK, query);
    }

    static byte[] testify(byte[] query) {
        return put(TESTIFY, query);
    }

    /** The request to count this voter among the others. */
    static byte[] count(String voter, String address) {
        return put(COUNT, new WireWriter().text(voter).text(address).toBytes());
    }

    /** The request to count this voter no longer. */
    static byte[] discount(String voter) {
        return put(DISCOUNT, new WireWriter().text(voter).toBytes());
    }

    /** The question whom a voter knows to vote. Only journals whose voters come and go have it. */
    static byte[] electorate() {
        return put(ELECTORATE, new byte[0]);
    }

    /** The same question, which only the voter with this id answers. */
    static byte[] electorate(String voter) {
        return put(ELECTORATE, voter.getBytes(StandardCharsets.UTF_8));
    }

    /** The id of the only voter that may answer; empty: any may. */
    static ByteString addressee(RaftClientRequest request) {
        if (!request.is(TypeCase.STALEREAD)) {
            return ByteString.EMPTY;
        }
        var content = request.getMessage().getContent();
        return !content.isEmpty() && content.byteAt(0) == ELECTORATE
                ? content.substring(1)
                : ByteString.EMPTY;
    }

    /** A voter's word of how old it is. */
    static byte[] age(String voter, long age) {
        return put(AGE, new WireWriter().text(voter).i64(age).toBytes());
    }

    /** Whether the other voter is of an earlier version, which does not know this request. */
    static boolean isUnknown(Throwable why) {
        return Stream.iterate(why, Objects::nonNull, Throwable::getCause)
                .anyMatch(cause -> String.valueOf(cause.getMessage()).contains(UNKNOWN));
    }

    private static byte[] put(byte kind, byte[] content) {
        var bytes = new byte[content.length + 1];
        bytes[0] = kind;
        System.arraycopy(content, 0, bytes, 1, content.length);
        return bytes;
    }

    CompletableFuture<VoterAnswer> handle(ByteString request) {
        if (request.isEmpty()) {
            return CompletableFuture.failedFuture(new IllegalArgumentException("Empty request"));
        }
        var content = request.substring(1);
        return switch (request.byteAt(0)) {
            case READ ->
                    isSilent.getAsBoolean() && !division().getInfo().isLeader()
                            ? silence()
                            : CompletableFuture.completedFuture(view(content.toByteArray()));
            case WRITE -> write(content);
            case LOOK ->
                    CompletableFuture.completedFuture(
                            new VoterAnswer.Copy(copy.apply(content.toByteArray())));
            case TESTIFY -> testimony(content.toByteArray());
            case COUNT -> count(new WireReader(content.toByteArray()));
            case DISCOUNT -> discount(new WireReader(content.toByteArray()));
            case AGE -> age(new WireReader(content.toByteArray()));
            case ELECTORATE -> {
                var out = new WireWriter();
                Electorate.of(division().getRaftConf()).write(out);
                yield CompletableFuture.completedFuture(new VoterAnswer.Copy(out.toBytes()));
            }
            default ->
                    CompletableFuture.failedFuture(
                            new IllegalArgumentException(UNKNOWN + request.byteAt(0)));
        };
    }

    /**
     * The term that this voter leads in is looked up before the copy is: whatever that leader
     * acknowledged before is in the copy then. And it is taken from the leader's own state, as a
     * leader that is being deposed may know a newer term already.
     */
    private VoterAnswer view(byte[] question) {
        long led = ledTerm();
        boolean isCounted = CountedRead.isQuestion(question);
        var answer =
                led == 0
                        ? new byte[0]
                        : copy.apply(isCounted ? CountedRead.query(question) : question);
        if (led > 0 && isCounted) {
            var electorate = Electorate.of(division().getRaftConf());
            // Only a leader knows the newest one: who follows may have another's, or an older one.
            if (ledTerm() == led) {
                answer = CountedRead.answer(electorate, answer);
            } else {
                led = 0;
                answer = new byte[0];
            }
        }
        var info = division().getInfo();
        var leader = info.getLeaderId();
        return new VoterAnswer.View(
                info.getCurrentTerm(), led, leader == null ? "" : leader.toString(), answer);
    }

    /** The term in which this voter leads and can answer; 0: it does not. */
    private long ledTerm() {
        var info = division().getInfo();
        var role = info.getRoleInfoProto();
        return role.hasLeaderInfo() && info.isLeaderReady() ? role.getLeaderInfo().getTerm() : 0;
    }

    private static CompletableFuture<VoterAnswer> silence() {
        return CompletableFuture.failedFuture(
                new IllegalStateException(
                        "This voter is inactive: its data was rolled back, or the rollback check is still pending"));
    }

    /** What is applied is looked up before the copy is, which then holds no less. */
    private CompletableFuture<VoterAnswer> testimony(byte[] query) {
        if (isSilent.getAsBoolean()) {
            return silence();
        }
        long inCopy = applied.getAsLong();
        long logEnd = division().getRaftLog().getNextIndex() - 1;
        return CompletableFuture.completedFuture(
                new VoterAnswer.Testimony(inCopy, logEnd, copy.apply(query)));
    }

    private CompletableFuture<VoterAnswer> age(WireReader in) {
        var voter = in.text();
        long told = in.i64();
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        long before = ages.of(voter);
                        ages.note(voter, told);
                        return new VoterAnswer.Age(before);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                },
                threads);
    }

    private RaftServer.Division division() {
        try {
            return server.getDivision(RatisConfig.GROUP);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A voter that leads writes nothing into the log that others would end for. */
    private CompletableFuture<VoterAnswer> write(ByteString command) {
        if (division().getInfo().isLeader()) {
            try {
                CommandCodec.decode(command.toByteArray());
            } catch (MalformedException e) {
                var why = new Reply.Malformed(String.valueOf(e.getMessage()));
                return CompletableFuture.completedFuture(
                        new VoterAnswer.Applied(ReplyCodec.encode(why)));
            }
        }
        var request =
                RaftClientRequest.newBuilder()
                        .setClientId(client)
                        .setServerId(server.getId())
                        .setGroupId(RatisConfig.GROUP)
                        .setCallId(callIds.incrementAndGet())
                        .setMessage(Message.valueOf(command))
                        .setType(RaftClientRequest.writeRequestType())
                        .build();
        // Ratis works on a request in a few threads, and this is called in one of them: it must not
        // wait here for another of them.
        return CompletableFuture.supplyAsync(() -> submit(request), threads)
                .thenCompose(reply -> reply)
                .handle(VoterDesk::answer);
    }

    private CompletableFuture<RaftClientReply> submit(RaftClientRequest request) {
        try {
            return server.submitClientRequestAsync(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private CompletableFuture<VoterAnswer> count(WireReader in) {
        var voter =
                RaftPeer.newBuilder()
                        .setId(RaftPeerId.valueOf(in.text()))
                        .setAddress(in.text())
                        .build();
        var counted = counted();
        boolean isCounted = counted.stream().anyMatch(peer -> peer.getId().equals(voter.getId()));
        return configure(
                counted,
                isCounted ? counted : Stream.concat(counted.stream(), Stream.of(voter)).toList());
    }

    private CompletableFuture<VoterAnswer> discount(WireReader in) {
        var voter = RaftPeerId.valueOf(in.text());
        var counted = counted();
        return configure(
                counted, counted.stream().filter(peer -> !peer.getId().equals(voter)).toList());
    }

    private List<RaftPeer> counted() {
        return List.copyOf(division().getRaftConf().getCurrentPeers());
    }

    /**
     * Has the leader, which this voter must be, count these from now on instead of those.
     *
     * @param to the new ones' addresses by their Raft ids
     */
    CompletableFuture<VoterAnswer> count(Electorate from, Map<String, String> to) {
        return configure(
                RatisConfig.peers(Electorate.of(from.present())),
                RatisConfig.peers(Electorate.of(to)));
    }

    /**
     * Changes which voters are counted. That is asked for even if nothing changes: only the leader
     * knows whether what is known here is committed.
     */
    private CompletableFuture<VoterAnswer> configure(List<RaftPeer> from, List<RaftPeer> to) {
        var request =
                new SetConfigurationRequest(
                        client,
                        server.getId(),
                        RatisConfig.GROUP,
                        callIds.incrementAndGet(),
                        SetConfigurationRequest.Arguments.newBuilder()
                                .setMode(SetConfigurationRequest.Mode.COMPARE_AND_SET)
                                .setServersInCurrentConf(from)
                                .setServersInNewConf(to)
                                .build());
        return CompletableFuture.supplyAsync(() -> submit(request), threads)
                .thenCompose(reply -> reply)
                .handle(VoterDesk::answer);
    }

    private CompletableFuture<RaftClientReply> submit(SetConfigurationRequest request) {
        try {
            return server.setConfigurationAsync(request);
        } catch (IOException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private static VoterAnswer answer(
            @org.jspecify.annotations.Nullable RaftClientReply reply,
            @org.jspecify.annotations.Nullable Throwable failure) {
        if (reply != null && reply.isSuccess()) {
            // A change of who is counted has no answer but that it is done.
            var message = reply.getMessage();
            return new VoterAnswer.Applied(
                    message == null ? new byte[0] : message.getContent().toByteArray());
        }
        var why =
                failure != null
                        ? Failures.unwrap(failure)
                        : reply == null ? null : reply.getException();
        return switch (why) {
            case StateMachineException broken -> new VoterAnswer.Failed(broken.toString());
            case NotLeaderException not when not.getSuggestedLeader() != null ->
                    new VoterAnswer.Elsewhere(
                            not.getSuggestedLeader().getId().toString(), not.toString());
            case null, default -> new VoterAnswer.Elsewhere("", Objects.toString(why));
        };
    }
}
