package dev.belay.replica;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.cluster.LeaseAuthority;
import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.TakenOut;
import dev.belay.decision.replica.ReplicaState.Bonded;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.pekko.actor.testkit.typed.javadsl.ActorTestKit;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class PairHeartbeatsTest {
    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final RunRight OWN = right(7, "alpha");
    private static final RunRight PARTNER = right(8, "beta");
    private static final Duration LENGTH = Duration.ofSeconds(3);
    private static final LeaseKeeper LEASE =
            new LeaseKeeper(
                    OWN.server(),
                    (_, _) -> CompletableFuture.completedFuture(LeaseAuthority.Verdict.GRANTED),
                    System::nanoTime,
                    LENGTH,
                    LENGTH,
                    (_, _) -> {});
    private final List<RunRight> beats = new CopyOnWriteArrayList<>();
    private final List<RunRight> hearing = new CopyOnWriteArrayList<>();
    private final List<RunRight> questions = new CopyOnWriteArrayList<>();
    private final List<RunRight> resting = new CopyOnWriteArrayList<>();
    private final List<PairHeartbeats.Vouches> vouched = new CopyOnWriteArrayList<>();
    private final FakePairWork work = new FakePairWork();
    private final List<ReplicaEvent> lost = new CopyOnWriteArrayList<>();
    private final AtomicBoolean bothHear = new AtomicBoolean();

    @BeforeAll
    static void begin() {
        LEASE.hold(OWN.incarnation());
    }

    @AfterAll
    static void end() {
        LEASE.close();
        KIT.shutdownTestKit();
    }

    private static RunRight right(long epoch, String server) {
        return new RunRight(
                new VmName("web"), new Epoch(epoch), new ServerName(server), new Incarnation(1));
    }

    private ActorRef<PairHeartbeats.Message> heartbeats(Duration limit) {
        return KIT.spawn(
                PairHeartbeats.create(limit, LEASE, work, (_, word) -> sent(word), lost::add));
    }

    private void sent(PairHeartbeats.Message word) {
        switch (word) {
            case PairHeartbeats.Heard(var from, _, var hears) ->
                    (hears ? hearing : beats).add(from);
            case PairHeartbeats.Asks(var from, _, _) -> questions.add(from);
            case PairHeartbeats.Rests(var from, _) -> resting.add(from);
            case PairHeartbeats.Vouches vouches -> vouched.add(vouches);
            default -> throw new AssertionError("This is for nobody else: " + word);
        }
    }

    @Test
    void aHalfVouchesForItsPartnerWhileItsServerHoldsTheIncarnation() {
        var heartbeats = heartbeats(Duration.ofSeconds(30));
        work.vouches = true;
        var other = new RunRight(OWN.vm(), OWN.epoch(), OWN.server(), new Incarnation(2));
        heartbeats.tell(new PairHeartbeats.Asks(PARTNER, other, 4));
        heartbeats.tell(new PairHeartbeats.Asks(PARTNER, OWN, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !vouched.isEmpty());
        assertThat(vouched).containsExactly(new PairHeartbeats.Vouches(OWN, PARTNER, 5));
    }

    @Test
    void aHalfThatDoesNotVouchSaysNothing() {
        var heartbeats = heartbeats(Duration.ofSeconds(30));
        heartbeats.tell(new PairHeartbeats.Asks(PARTNER, OWN, 5));
        heartbeats.tell(new PairHeartbeats.Vouches(PARTNER, OWN, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !work.extended.isEmpty());
        assertThat(vouched).isEmpty();
    }

    /** From when it asked, however late the answer comes (safety.md 8, 14). */
    @Test
    void aHalfLivesByItsPartnersWordForALeaseFromWhenItAsked() {
        var heartbeats = heartbeats(Duration.ofSeconds(30));
        var other = new RunRight(OWN.vm(), OWN.epoch(), OWN.server(), new Incarnation(2));
        heartbeats.tell(new PairHeartbeats.Vouches(PARTNER, other, 4));
        heartbeats.tell(new PairHeartbeats.Vouches(PARTNER, OWN, 5));
        await().atMost(Duration.ofSeconds(60)).until(() -> !work.extended.isEmpty());
        assertThat(work.extended).isEqualTo(Map.of(OWN, 5 + LENGTH.toNanos()));
    }

    /** Nodes between which the wire was just mended connect late. */
    @Test
    void theFirstWordMayTakeItsTime() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.size() > 20);
        assertThat(lost).isEmpty();
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
        assertThat(hearing).contains(OWN);
    }

    /** It may have been parted from the other one, and have to be quiet. */
    @Test
    void oneThatWasFoundRunningBearsNoLongerSilenceThanEver() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        var raised = right(9, "alpha");
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(raised, right(10, "beta"), true), true));
        // Were both alike, the one that is held longer would tell first.
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.size() > 2);
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), false));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
        assertThat(lost).extracting(ReplicaEvent::right).containsExactly(OWN);
    }

    /** Both do so when a partition heals, not quite at the same time. */
    @Test
    void oneWhoseNodeStartsAnewIsWaitedForLikeANewOne() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), false));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        heartbeats.tell(new PairHeartbeats.Rests(PARTNER, OWN));
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.size() > 20);
        assertThat(lost).isEmpty();
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
    }

    /** It has heard it, so it does not wait to be spoken to: that may never come. */
    @Test
    void oneThatFollowsDoesNotWaitForEverEither() {
        var heartbeats = heartbeats(Duration.ofMillis(60));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, false), true));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        heartbeats.tell(new PairHeartbeats.Rests(PARTNER, OWN));
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.contains(OWN));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
    }

    @Test
    void oneOfAnotherPairThatRestsChangesNothing() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), false));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        heartbeats.tell(new PairHeartbeats.Rests(right(5, "beta"), OWN));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
        // One that rested would be borne for more. After a moment without a processor beats come at
        // once that should have come meanwhile.
        assertThat(beats.size()).isLessThan(80);
    }

    @Test
    void theOthersAreToldThatThisNodeStartsAnewAndHearNothingAfterThat() {
        var heartbeats = heartbeats(Duration.ofMillis(60));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), true));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        await().atMost(Duration.ofSeconds(30))
                .until(() -> {
                    // Whoever listens does so a moment after it was made.
                    Adapter.toClassic(KIT.system()).eventStream().publish(new TakenOut());
                    return resting.contains(OWN);
                });
        int said = hearing.size();
        int announced = lost.size();
        // One of another pair looks all the while; what was said last may let go of it, too.
        var other = new Bonded(right(9, "alpha"), right(10, "beta"), true);
        await().atMost(Duration.ofSeconds(30))
                .until(() -> {
                    heartbeats.tell(new PairHeartbeats.Hold(other, true));
                    return lost.size() > announced;
                });
        assertThat(hearing).hasSize(said);
        assertThat(resting).containsOnlyOnce(OWN);
    }

    @Test
    void oneThatLeadsDoesNotWaitForTheFirstWordForEver() {
        heartbeats(Duration.ofMillis(30))
                .tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
    }

    @Test
    void whoWaitsUntilBothHearIsToldWhenTheOtherOneSaysSoToo() {
        var heartbeats = heartbeats(Duration.ofSeconds(30));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, false), true));
        heartbeats.tell(new PairHeartbeats.WhenBothHear(OWN, PARTNER, () -> bothHear.set(true)));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, false));
        await().atMost(Duration.ofSeconds(30)).until(() -> hearing.contains(OWN));
        assertThat(bothHear).isFalse();
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        await().atMost(Duration.ofSeconds(30)).untilTrue(bothHear);
    }

    @Test
    void whoWaitsLateIsToldAtOnce() {
        var heartbeats = heartbeats(Duration.ofSeconds(30));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, false), true));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        heartbeats.tell(new PairHeartbeats.WhenBothHear(OWN, PARTNER, () -> bothHear.set(true)));
        await().atMost(Duration.ofSeconds(30)).untilTrue(bothHear);
    }

    @Test
    void oneThatLeadsSpeaksFirstAndTellsOfSilenceOnce() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !beats.isEmpty());
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, true));
        await().atMost(Duration.ofSeconds(30)).until(() -> !lost.isEmpty());
        int before = hearing.size();
        await().atMost(Duration.ofSeconds(30)).until(() -> hearing.size() > before + 20);
        assertThat(lost)
                .singleElement()
                .isInstanceOfSatisfying(
                        ReplicaEvent.PartnerLost.class,
                        event -> {
                            assertThat(event.right()).isEqualTo(OWN);
                            assertThat(event.partner()).isEqualTo(PARTNER);
                        });
    }

    @Test
    void oneThatFollowsIsMuteUntilItIsSpokenTo() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, false), true));
        // One of another pair looks all the while.
        var other = right(9, "alpha");
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(other, right(10, "beta"), true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.size() > 20);
        assertThat(beats).doesNotContain(OWN);
        assertThat(lost).noneMatch(event -> event.right().equals(OWN));
        heartbeats.tell(new PairHeartbeats.Heard(PARTNER, OWN, false));
        await().atMost(Duration.ofSeconds(30)).until(() -> hearing.contains(OWN));
    }

    /** When two lose each other and both live, that one shall go on. */
    @Test
    void oneThatLeadsBearsLessSilence() {
        var heartbeats = heartbeats(Duration.ofMillis(300));
        var leads = new Bonded(OWN, PARTNER, true);
        var follows = new Bonded(right(9, "alpha"), right(10, "beta"), false);
        for (var bond : List.of(leads, follows)) {
            heartbeats.tell(new PairHeartbeats.Hold(bond, false));
            heartbeats.tell(new PairHeartbeats.Heard(bond.partner(), bond.own(), true));
        }
        await().atMost(Duration.ofSeconds(30)).until(() -> lost.size() == 2);
        assertThat(lost)
                .containsExactlyInAnyOrder(
                        new ReplicaEvent.PartnerLost(
                                leads.own(), leads.partner(), "no heartbeat for 300 ms"),
                        new ReplicaEvent.PartnerLost(
                                follows.own(), follows.partner(), "no heartbeat for 350 ms"));
    }

    /** Its server can send but not hear, so it misses its partner long before it is missed. */
    @Test
    void oneThatHearsNoQuorumEitherClaimsAfterItsPartner() {
        var limit = Duration.ofSeconds(1);
        var asked = new AtomicInteger();
        try (var unanswered =
                new LeaseKeeper(
                        OWN.server(),
                        (_, _) -> {
                            asked.incrementAndGet();
                            return new CompletableFuture<>();
                        },
                        System::nanoTime,
                        LENGTH,
                        LENGTH,
                        (_, _) -> {})) {
            unanswered.hold(OWN.incarnation());
            KIT.spawn(PairHeartbeats.create(limit, unanswered, work, (_, _) -> {}, lost::add))
                    .tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), false));
            await().atMost(Duration.ofSeconds(30)).until(() -> asked.get() > 1 || !lost.isEmpty());

            heartbeats(Duration.ofMillis(60))
                    .tell(new PairHeartbeats.Hold(new Bonded(PARTNER, OWN, true), false));

            await().atMost(Duration.ofSeconds(30)).until(() -> lost.size() == 2);
            assertThat(lost).extracting(ReplicaEvent::right).containsExactly(PARTNER, OWN);
        }
    }

    @Test
    void whatIsLetGoIsForgotten() {
        var heartbeats = heartbeats(Duration.ofMillis(60));
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(OWN, PARTNER, true), true));
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.contains(OWN));
        heartbeats.tell(new PairHeartbeats.LetGo(OWN));
        var other = right(9, "alpha");
        heartbeats.tell(new PairHeartbeats.Hold(new Bonded(other, right(10, "beta"), true), true));
        await().atMost(Duration.ofSeconds(30))
                .until(() -> lost.stream().anyMatch(event -> event.right().equals(other)));
        beats.clear();
        await().atMost(Duration.ofSeconds(30)).until(() -> beats.size() > 10);
        assertThat(beats).doesNotContain(OWN);
    }
}
