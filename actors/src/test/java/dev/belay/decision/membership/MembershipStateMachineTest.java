package dev.belay.decision.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.Decision;
import dev.belay.decision.membership.MemberList.Member;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests how nodes join the cluster, leave it and become Raft voters. Each voter except the first
 * has a unique number in its ID, as in {@code bravo.2}. The helper methods return the rejection
 * message, so an empty result means success.
 */
class MembershipStateMachineTest {
    private static final Instant START = Instant.parse("2026-12-01T12:00:00Z");

    private MemberList members = MemberList.EMPTY;
    private Instant now = START;

    @Test
    void growsFromOneVoterToThree() {
        createCluster();
        join("bravo", false);
        assertThat(voterIds()).containsExactly("alpha");

        join("witness", true);

        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "witness.3");
        join("delta", false);
        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "witness.3");
    }

    @Test
    void witnessReplacesServerAsVoter() {
        createCluster();
        Stream.of("bravo", "charlie").forEach(name -> join(name, false));
        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "charlie.3");

        join("witness", true);

        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "witness.4");
    }

    @Test
    void limitOfFiveVotersTakesEffectOnceFiveNodesExist() {
        createCluster();
        Stream.of("bravo", "charlie", "delta").forEach(name -> join(name, false));
        assertThat(submit(new MembershipInput.SetMaxVoters(5))).isEmpty();
        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "charlie.3");

        join("echo", false);
        assertThat(voterIds())
                .containsExactly("alpha", "bravo.2", "charlie.3", "delta.4", "echo.5");
        join("foxtrot", false);
        assertThat(voterIds()).hasSize(5);

        assertThat(submit(new MembershipInput.SetMaxVoters(3))).isEmpty();
        assertThat(voterIds()).containsExactly("alpha", "bravo.2", "charlie.3");
        var before = members;
        assertThat(submit(new MembershipInput.SetMaxVoters(3))).isEmpty();
        assertThat(members).isEqualTo(before);
    }

    @Test
    void replacementNodeInheritsVote() {
        createCluster();
        join("bravo", false);
        join("witness", true);
        assertThat(tryJoinWithNewToken("delta", false, "10.0.0.2", Optional.of("bravo"))).isEmpty();

        assertThat(voterIds()).containsExactly("alpha", "witness.3", "delta.4");
        assertThat(tryJoinWithNewToken("bravo", false, "10.0.0.9", Optional.empty()))
                .get()
                .asString()
                .contains("former member", "--name");
    }

    @Test
    void shrinksToOneVoterButRefusesToRemoveLastServer() {
        createCluster();
        join("bravo", false);
        join("witness", true);

        assertThat(submit(new MembershipInput.Remove(serverName("alpha"), Optional.empty())))
                .isEmpty();

        assertThat(voterIds()).containsExactly("bravo.2");
        assertThat(submit(new MembershipInput.Remove(serverName("bravo"), Optional.empty())))
                .get()
                .asString()
                .contains("only server");
    }

    @Test
    void tokenAdmitsOneMachineAndAllowsRetries() {
        createCluster();
        createJoinToken("token");
        assertThat(tryJoin("token", "bravo", "10.0.0.2")).isEmpty();
        var membersAfterJoin = members;

        assertThat(tryJoin("token", "bravo", "10.0.0.2")).isEmpty();
        assertThat(members).isEqualTo(membersAfterJoin);
        assertThat(tryJoin("token", "charlie", "10.0.0.3"))
                .get()
                .asString()
                .contains("used by bravo");
        assertThat(tryJoin("token", "bravo", "10.0.0.3"))
                .get()
                .asString()
                .contains("another machine");

        now = START.plus(Duration.ofMinutes(61));
        assertThat(tryJoin("token", "bravo", "10.0.0.2"))
                .get()
                .asString()
                .contains("used by bravo");
    }

    @Test
    void explainsWhyJoinIsRejected() {
        createCluster();
        createJoinToken("old");
        now = START.plus(Duration.ofMinutes(61));
        assertThat(tryJoin("old", "bravo", "10.0.0.2")).get().asString().contains("expired");
        assertThat(tryJoin("foreign", "bravo", "10.0.0.2"))
                .get()
                .asString()
                .contains("does not belong", "belay server add");
        createJoinToken("good");
        assertThat(tryJoin("good", "alpha", "10.0.0.2")).get().asString().contains("--name");
        assertThat(tryJoin("good", "bravo", "10.0.0.1")).get().asString().contains("--address");
        assertThat(
                        submit(
                                new MembershipInput.Join(
                                        "good",
                                        serverName("bravo"),
                                        false,
                                        "10.0.0.2",
                                        Optional.of(serverName("alpha")),
                                        Optional.of("alpha may run VMs"))))
                .contains("alpha may run VMs");
        assertThat(members.nodes()).hasSize(1);
        assertThat(tryJoin("good", "bravo", "10.0.0.2")).isEmpty();
    }

    @Test
    void refusesToCreateJoinTokenBeforeClusterExists() {
        assertThat(submit(new MembershipInput.CreateJoinToken("token")))
                .get()
                .asString()
                .contains("in a moment");
        assertThat(members).isEqualTo(MemberList.EMPTY);
    }

    private void createCluster() {
        var founder = new Member(serverName("alpha"), false, "10.0.0.1", "alpha");
        assertThat(submit(new MembershipInput.CreateCluster(founder))).isEmpty();
        assertThat(submit(new MembershipInput.CreateCluster(founder))).isEmpty();
        assertThat(members.nodes()).containsExactly(founder);
    }

    private void join(String name, boolean isWitness) {
        var address = "10.0.0." + (members.nodes().size() + 1);
        assertThat(tryJoinWithNewToken(name, isWitness, address, Optional.empty())).isEmpty();
    }

    private Optional<String> tryJoinWithNewToken(
            String name, boolean isWitness, String address, Optional<String> replacedNode) {
        var token = "token of " + name + " at " + address;
        createJoinToken(token);
        return submit(
                new MembershipInput.Join(
                        token,
                        serverName(name),
                        isWitness,
                        address,
                        replacedNode.map(ServerName::new),
                        Optional.empty()));
    }

    private void createJoinToken(String tokenHash) {
        assertThat(submit(new MembershipInput.CreateJoinToken(tokenHash))).isEmpty();
    }

    private Optional<String> tryJoin(String tokenHash, String name, String address) {
        return submit(
                new MembershipInput.Join(
                        tokenHash,
                        serverName(name),
                        false,
                        address,
                        Optional.empty(),
                        Optional.empty()));
    }

    private List<String> voterIds() {
        return members.nodes().stream().filter(Member::hasVote).map(Member::raftId).toList();
    }

    private Optional<String> submit(MembershipInput input) {
        return switch (MembershipStateMachine.decide(members, now, input)) {
            case Decision.Accepted<MembershipEvent, Void>(var events, _) -> {
                events.forEach(event -> members = MembershipStateMachine.apply(members, event));
                yield Optional.empty();
            }
            case Decision.Ignored<MembershipEvent, Void> _ -> Optional.empty();
            case Decision.Rejected<MembershipEvent, Void>(_, var message) -> Optional.of(message);
        };
    }

    private static ServerName serverName(String name) {
        return new ServerName(name);
    }
}
