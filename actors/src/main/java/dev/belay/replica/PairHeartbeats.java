package dev.belay.replica;

import dev.belay.cluster.LeaseKeeper;
import dev.belay.cluster.TakenOut;
import dev.belay.decision.replica.PairSilence;
import dev.belay.decision.replica.ReplicaState.Bonded;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.eventstream.EventStream;
import org.apache.pekko.actor.typed.javadsl.AbstractBehavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.actor.typed.javadsl.Receive;

/**
 * The halves of this server's pairs and those on other servers hear from each other a few times in
 * each silence that is borne. One that hears nothing any more closes its output and asks; who goes
 * on, the journal says. It never waits for a disk.
 *
 * <pre>
 *  the one that leads                        the one that follows, mute until then
 *  Hold ------------ "I am there" ---------&gt; hears
 *  hears &lt;------ "I am there and hear you" --
 *        ------- "I am there and hear you" -&gt; both hear
 * </pre>
 */
public final class PairHeartbeats extends AbstractBehavior<PairHeartbeats.Message> {
    /** Child of {@code ServerNode}, so that other servers can address it by its path alone. */
    public static final String ACTOR_NAME = "pairs";

    private static final int BEATS_IN_SILENCE = 6;

    /**
     * A partner is asked to vouch more often than a lease is renewed, but not at each look: each
     * answer is work for the leashes and the kernel.
     */
    private static final int LOOKS_PER_QUESTION = BEATS_IN_SILENCE;

    /**
     * So many times that silence the first word may take: nodes that did not hear each other for a
     * while connect some seconds after they could. QEMU's own connections tell of most losses
     * meanwhile, and lockstep is not stored.
     */
    private static final int UNTIL_FIRST_WORD = 15;

    /**
     * A half that hears neither its partner nor the quorum waits for so many silences before it
     * claims. A healthy partner has usually claimed by then.
     */
    private static final int UNTIL_CLAIM_OF_THE_DEAF = 5;

    public sealed interface Message {}

    /** What goes to this actor of another server. */
    public sealed interface Abroad extends Message {}

    /**
     * Listen to this partner from now on.
     *
     * @param patient about the first word: the half was raised a moment ago, or an earlier process
     *     that was to start anew kept it, and the other one may do the same. Any other that was
     *     found running may have been parted from the other one already: it bears no longer silence
     *     than ever
     */
    public record Hold(Bonded bond, boolean patient) implements Message {}

    public record LetGo(RunRight own) implements Message {}

    /** This server holds no half any more. */
    public record LetGoAll() implements Message {}

    /**
     * From another server: {@code from} is there.
     *
     * @param hears {@code to}, too
     */
    public record Heard(RunRight from, RunRight to, boolean hears) implements Abroad {}

    /** Runs {@code then} once, as soon as each of the two has heard the other one. */
    public record WhenBothHear(RunRight own, RunRight partner, Runnable then) implements Message {}

    /**
     * From another server: the process of {@code from}'s node starts anew and leaves that one
     * alive. Its next word may take as long as a first one.
     */
    public record Rests(RunRight from, RunRight to) implements Abroad {}

    /**
     * From another server: does {@code to} here vouch for {@code from} there? That one lives by a
     * yes for a lease from {@code asked} on, which is a time on its own clock.
     */
    public record Asks(RunRight from, RunRight to, long asked) implements Abroad {}

    /** From another server, the answer when it is yes: {@code from} vouches for {@code to} here. */
    public record Vouches(RunRight from, RunRight to, long asked) implements Abroad {}

    /** This node's process starts anew. */
    record StartsAnew() implements Message {}

    record Look() implements Message {}

    /** It is time to tell that a half has lost its partner. */
    record Claim(ReplicaEvent.PartnerLost news) implements Message {}

    /**
     * @param patient as of {@link Hold}
     * @param hears that it was heard; before that the other one may not run in lockstep yet, or not
     *     be connected yet
     * @param heard that the other one says so
     * @param rests it was heard, and said that it would not be for a while
     * @param then what waits until both do
     */
    private record Pair(
            Bonded bond,
            boolean patient,
            PairSilence silence,
            boolean hears,
            boolean heard,
            boolean rests,
            Runnable then) {
        static Pair of(Bonded bond, boolean patient) {
            return new Pair(bond, patient, PairSilence.from(now()), false, false, false, NOTHING);
        }

        /**
         * When both live and lost each other, both ask. The one that leads shall do so first, as
         * the other one's disks then need only what has changed: it looks a beat later.
         */
        Duration borne(Duration limit) {
            if (patient && !hears) {
                return limit.multipliedBy(UNTIL_FIRST_WORD);
            }
            return bond.leads() ? limit : limit.plus(limit.dividedBy(BEATS_IN_SILENCE));
        }

        boolean isWith(RunRight partner) {
            return bond.partner().equals(partner);
        }

        boolean speaks() {
            return bond.leads() || hears || rests;
        }

        boolean bothHear() {
            return hears && heard;
        }

        Pair heard(boolean hearsUs) {
            return new Pair(
                    bond,
                    patient,
                    hears ? silence.heardAt(now()) : PairSilence.from(now()),
                    true,
                    heard || hearsUs,
                    false,
                    then);
        }

        Pair resting() {
            return new Pair(
                    bond, true, PairSilence.from(now()), false, heard, rests || hears, then);
        }

        Pair with(PairSilence next) {
            return new Pair(bond, patient, next, hears, heard, rests, then);
        }

        Pair with(Runnable next) {
            return new Pair(bond, patient, silence, hears, heard, rests, next);
        }
    }

    private static final Runnable NOTHING = () -> {};

    private final Duration limit;
    private final LeaseKeeper lease;
    private final PairWork work;
    private final BiConsumer<ServerName, Abroad> mail;
    private final Consumer<ReplicaEvent> lost;
    private final Map<RunRight, Pair> pairs = new HashMap<>();
    private int looks;

    /**
     * @param limit how long the other server of a pair may be silent until it is asked who goes on
     * @param mail sends to this actor of another server, best effort
     * @param lost is told who has lost a partner by its silence
     */
    public static Behavior<Message> create(
            Duration limit,
            LeaseKeeper lease,
            PairWork work,
            BiConsumer<ServerName, Abroad> mail,
            Consumer<ReplicaEvent> lost) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> {
                    timers.startTimerAtFixedRate(new Look(), limit.dividedBy(BEATS_IN_SILENCE));
                    return new PairHeartbeats(context, limit, lease, work, mail, lost);
                }));
    }

    private PairHeartbeats(
            ActorContext<Message> context,
            Duration limit,
            LeaseKeeper lease,
            PairWork work,
            BiConsumer<ServerName, Abroad> mail,
            Consumer<ReplicaEvent> lost) {
        super(context);
        context.setLoggerName(PairHeartbeats.class);
        this.limit = limit;
        this.lease = lease;
        this.work = work;
        this.mail = mail;
        this.lost = lost;
        var self = context.messageAdapter(TakenOut.class, _ -> new StartsAnew());
        context.getSystem().eventStream().tell(new EventStream.Subscribe<>(TakenOut.class, self));
    }

    @Override
    public Receive<Message> createReceive() {
        return newReceiveBuilder().onAnyMessage(this::onMessage).build();
    }

    private Behavior<Message> onMessage(Message message) {
        switch (message) {
            case Hold(var bond, var patient) -> hold(bond, patient);
            case LetGo(var own) -> pairs.remove(own);
            case LetGoAll() -> pairs.clear();
            case Heard(var from, var to, var hears) ->
                    pairs.computeIfPresent(
                            to, (_, pair) -> pair.isWith(from) ? heard(pair, hears) : pair);
            case WhenBothHear(var own, var partner, var then) ->
                    pairs.computeIfPresent(
                            own, (_, pair) -> pair.isWith(partner) ? told(pair.with(then)) : pair);
            case Rests(var from, var to) ->
                    pairs.computeIfPresent(
                            to, (_, pair) -> pair.isWith(from) ? pair.resting() : pair);
            case Asks(var from, var to, var asked) -> {
                if (holds(to) && work.vouchesFor(to, from)) {
                    mail.accept(from.server(), new Vouches(to, from, asked));
                }
            }
            case Vouches(var from, var to, var asked) -> {
                if (holds(to)) {
                    work.extendByPartner(to, from, lease.until(asked));
                }
            }
            case StartsAnew() -> {
                pairs.values()
                        .forEach(pair ->
                                send(pair, new Rests(pair.bond().own(), pair.bond().partner())));
                // One more beat, and silence would count again.
                pairs.clear();
            }
            case Claim(var news) -> {
                var pair = pairs.get(news.right());
                if (pair != null && pair.isWith(news.partner())) {
                    lost.accept(news);
                }
            }
            case Look() -> {
                looks++;
                pairs.replaceAll((_, pair) -> look(pair));
            }
        }
        return this;
    }

    /**
     * Whether the right's incarnation still holds, for all that is known here, under the same
     * terms.
     */
    private boolean holds(RunRight right) {
        return lease.held().equals(right.incarnation());
    }

    private void send(Pair pair, Abroad message) {
        mail.accept(pair.bond().partner().server(), message);
    }

    private void hold(Bonded bond, boolean patient) {
        var known = pairs.get(bond.own());
        if (known == null || !known.isWith(bond.partner())) {
            var pair = Pair.of(bond, patient);
            pairs.put(bond.own(), pair);
            speak(pair);
        }
    }

    /** The first word is answered at once: lockstep waits for it. */
    private Pair heard(Pair pair, boolean hearsUs) {
        var next = pair.heard(hearsUs);
        if (!pair.hears()) {
            speak(next);
        }
        return told(next);
    }

    private static Pair told(Pair pair) {
        if (!pair.bothHear()) {
            return pair;
        }
        pair.then().run();
        return pair.with(NOTHING);
    }

    private void speak(Pair pair) {
        var bond = pair.bond();
        // The partner must not wait for one that stands.
        if (pair.speaks() && !work.isPaused(bond.own())) {
            send(pair, new Heard(bond.own(), bond.partner(), pair.hears()));
        }
    }

    private Pair look(Pair pair) {
        if (!pair.speaks()) {
            return pair;
        }
        speak(pair);
        var bond = pair.bond();
        var borne = pair.borne(limit);
        var look = pair.silence().look(now(), borne);
        if (!look.next().told() && looks % LOOKS_PER_QUESTION == 0) {
            send(pair, new Asks(bond.own(), bond.partner(), lease.now()));
        }
        if (look.silent()) {
            silent(bond, borne);
        }
        return pair.with(look.next());
    }

    private void silent(Bonded bond, Duration borne) {
        getContext()
                .getLog()
                .warn(
                        "{} has had no heartbeat from {} for {} ms; requesting to continue alone",
                        bond.own(),
                        bond.partner(),
                        borne.toMillis());
        if (work.partnerSilent(bond.own())) {
            claim(
                    new ReplicaEvent.PartnerLost(
                            bond.own(),
                            bond.partner(),
                            "no heartbeat for %d ms".formatted(borne.toMillis())));
        }
    }

    /**
     * A server that can send but not hear misses its partner first. If its claim won, the healthy
     * half would be ended, and the VM would have to start anew (safety.md 7).
     */
    private void claim(ReplicaEvent.PartnerLost news) {
        getContext()
                .pipeToSelf(
                        lease.renewNow(limit.multipliedBy(UNTIL_CLAIM_OF_THE_DEAF)),
                        (_, _) -> new Claim(news));
    }

    /** On a clock that never jumps. */
    private static Duration now() {
        return Duration.ofNanos(System.nanoTime());
    }
}
