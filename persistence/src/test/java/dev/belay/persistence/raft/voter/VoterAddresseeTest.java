package dev.belay.persistence.raft.voter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.AppendEntriesRequestProto;
import org.apache.ratis.proto.RaftProtos.RaftRpcRequestProto;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.Test;

/**
 * Tests that a voter rejects requests meant for another voter ID. This matters while a node's ID
 * changes, here from "c.3" to "c.5", because both IDs have the same address.
 */
class VoterAddresseeTest {
    private static final RaftPeerId LOCAL_ID = RaftPeerId.valueOf("c.3");

    /** Ratis calls a request's recipient its "reply ID". */
    private static AppendEntriesRequestProto heartbeatFor(RaftPeerId voter) {
        return AppendEntriesRequestProto.newBuilder()
                .setServerRequest(RaftRpcRequestProto.newBuilder().setReplyId(voter.toByteString()))
                .build();
    }

    @Test
    void rejectsRequestAddressedToAnotherVoterId() throws Exception {
        var permit = new VotingPermit();
        permit.grant();
        var raftServer =
                VoterRpc.withInterceptor(
                        (RaftServer)
                                Proxy.newProxyInstance(
                                        RaftServer.class.getClassLoader(),
                                        new Class<?>[] {RaftServer.class},
                                        (_, method, _) ->
                                                method.getName().equals("getId")
                                                        ? LOCAL_ID
                                                        : new CompletableFuture<>()),
                        permit,
                        new ReceivedSnapshots(Path.of("unused")));

        assertThat(raftServer.appendEntriesAsync(heartbeatFor(LOCAL_ID))).isNotNull();
        assertThatThrownBy(() ->
                        raftServer.appendEntriesAsync(heartbeatFor(RaftPeerId.valueOf("c.5"))))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("c.3");
    }
}
