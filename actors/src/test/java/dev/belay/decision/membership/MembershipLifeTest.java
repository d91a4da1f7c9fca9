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

/** Nodes join with a token, leave, and get votes. */
class MembershipLifeTest {
    private static final Instant START = Instant.parse("2026-12-01T12:00:00Z");

    private MemberList roster = MemberList.NEW;
    private Instant now = START;

    @Test
    void aClusterGrowsFromOneVoteToThree() {
        found();
        join("bravo", false);
        assertThat(votes()).containsExactly("alpha");

        join("witness", true);

        assertThat(votes()).containsExactly("alpha", "bravo.2", "witness.3");
        join("delta", false);
        assertThat(votes()).containsExactly("alpha", "bravo.2", "witness.3");
    }

    /** A server joined before the witness, and gives it its vote. */
    @Test
    void aWitnessVotesWhereThereIsOne() {
        found();
        Stream.of("bravo", "charlie").forEach(name -> join(name, false));
        assertThat(votes()).containsExactly("alpha", "bravo.2", "charlie.3");

        join("witness", true);

        assertThat(votes()).containsExactly("alpha", "bravo.2", "witness.4");
    }

    @Test
    void fiveVoteOnRequestWhereThereAreAsMany() {
        found();
        Stream.of("bravo", "charlie", "delta").forEach(name -> join(name, false));
        assertThat(tell(new MembershipInput.Choose(5))).isEmpty();
        assertThat(votes()).containsExactly("alpha", "bravo.2", "charlie.3");

        join("echo", false);
        assertThat(votes()).containsExactly("alpha", "bravo.2", "charlie.3", "delta.4", "echo.5");
        join("foxtrot", false);
        assertThat(votes()).hasSize(5);

        assertThat(tell(new MembershipInput.Choose(3))).isEmpty();
        assertThat(votes()).containsExactly("alpha", "bravo.2", "charlie.3");
        var chosen = roster;
        assertThat(tell(new MembershipInput.Choose(3))).isEmpty();
        assertThat(roster).isEqualTo(chosen);
    }

    @Test
    void aNodeThatIsReplacedGivesItsVoteToTheNewOne() {
        found();
        join("bravo", false);
        join("witness", true);
        assertThat(join("delta", false, "10.0.0.2", Optional.of("bravo"))).isEmpty();

        assertThat(votes()).containsExactly("alpha", "witness.3", "delta.4");
        assertThat(join("bravo", false, "10.0.0.9", Optional.empty()))
                .get()
                .asString()
                .contains("former member", "--name");
    }

    @Test
    void whoeverIsLeftGoesOnVotingAlone() {
        found();
        join("bravo", false);
        join("witness", true);

        assertThat(tell(new MembershipInput.Remove(name("alpha"), Optional.empty()))).isEmpty();

        assertThat(votes()).containsExactly("bravo.2");
        assertThat(tell(new MembershipInput.Remove(name("bravo"), Optional.empty())))
                .get()
                .asString()
                .contains("only server");
    }

    @Test
    void aTokenLetsOneMachineJoinHoweverOftenItAsks() {
        found();
        invite("one");
        assertThat(ask("one", "bravo", "10.0.0.2")).isEmpty();
        var joined = roster;

        assertThat(ask("one", "bravo", "10.0.0.2")).isEmpty();
        assertThat(roster).isEqualTo(joined);
        assertThat(ask("one", "charlie", "10.0.0.3")).get().asString().contains("used by bravo");
        assertThat(ask("one", "bravo", "10.0.0.3")).get().asString().contains("another machine");

        now = START.plus(Duration.ofMinutes(61));
        assertThat(ask("one", "bravo", "10.0.0.2")).get().asString().contains("used by bravo");
    }

    @Test
    void badTokensNamesAndAddressesAreRefusedWithTheRemedy() {
        found();
        invite("old");
        now = START.plus(Duration.ofMinutes(61));
        assertThat(ask("old", "bravo", "10.0.0.2")).get().asString().contains("expired");
        assertThat(ask("foreign", "bravo", "10.0.0.2"))
                .get()
                .asString()
                .contains("does not belong", "belay server add");
        invite("good");
        assertThat(ask("good", "alpha", "10.0.0.2")).get().asString().contains("--name");
        assertThat(ask("good", "bravo", "10.0.0.1")).get().asString().contains("--address");
        assertThat(
                        tell(
                                new MembershipInput.Enter(
                                        "good",
                                        name("bravo"),
                                        false,
                                        "10.0.0.2",
                                        Optional.of(name("alpha")),
                                        Optional.of("alpha may run VMs"))))
                .contains("alpha may run VMs");
        assertThat(roster.nodes()).hasSize(1);
        assertThat(ask("good", "bravo", "10.0.0.2")).isEmpty();
    }

    @Test
    void withoutAFounderNothingIsStored() {
        assertThat(tell(new MembershipInput.Invite("one")))
                .get()
                .asString()
                .contains("in a moment");
        assertThat(roster).isEqualTo(MemberList.NEW);
    }

    private void found() {
        var founder = new Member(name("alpha"), false, "10.0.0.1", "alpha");
        assertThat(tell(new MembershipInput.Establish(founder))).isEmpty();
        assertThat(tell(new MembershipInput.Establish(founder))).isEmpty();
        assertThat(roster.nodes()).containsExactly(founder);
    }

    private void join(String name, boolean witness) {
        var address = "10.0.0." + (roster.nodes().size() + 1);
        assertThat(join(name, witness, address, Optional.empty())).isEmpty();
    }

    private Optional<String> join(
            String name, boolean witness, String address, Optional<String> insteadOf) {
        var token = "token of " + name + " at " + address;
        invite(token);
        return tell(
                new MembershipInput.Enter(
                        token,
                        name(name),
                        witness,
                        address,
                        insteadOf.map(ServerName::new),
                        Optional.empty()));
    }

    private void invite(String hash) {
        assertThat(tell(new MembershipInput.Invite(hash))).isEmpty();
    }

    private Optional<String> ask(String hash, String name, String address) {
        return tell(
                new MembershipInput.Enter(
                        hash, name(name), false, address, Optional.empty(), Optional.empty()));
    }

    private List<String> votes() {
        return roster.nodes().stream().filter(Member::votes).map(Member::vote).toList();
    }

    /** Why it was refused; empty: it was not. */
    private Optional<String> tell(MembershipInput input) {
        return switch (MembershipLife.decide(roster, now, input)) {
            case Decision.Accepted<MembershipEvent, Void>(var events, _) -> {
                events.forEach(event -> roster = MembershipLife.apply(roster, event));
                yield Optional.empty();
            }
            case Decision.Ignored<MembershipEvent, Void> _ -> Optional.empty();
            case Decision.Rejected<MembershipEvent, Void>(_, var message) -> Optional.of(message);
        };
    }

    private static ServerName name(String name) {
        return new ServerName(name);
    }
}
