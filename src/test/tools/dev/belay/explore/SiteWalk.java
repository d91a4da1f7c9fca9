package dev.belay.explore;

import dev.belay.decision.Replication;
import dev.belay.decision.Replication.Role;
import dev.belay.decision.SiteInput;
import dev.belay.decision.VmInput;
import dev.belay.decision.site.SiteSteps;
import dev.belay.decision.vm.state.VmState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Explores random orders of two sites' takeovers, power cuts and messages (safety rules 57 and 58).
 * Every message may arrive late, twice or never. The admin confirms only what is true.
 */
final class SiteWalk {
    private static final int MAX_MESSAGES = 12;
    private static final int SETTLING_ROUNDS = 60;

    /** A mistake that the walk must find. */
    enum Mistake {
        NONE,
        /** A site that was off starts the VM without asking the other. */
        TRUSTS_ITSELF,
        /** The standby starts the VM before the source has committed the handover. */
        SKIPS_HANDOVER,
        /** A point from before the source stopped the VM counts as the last one. */
        ACCEPTS_ANY_POINT
    }

    private record Message(SiteModel to, Runnable delivery) {}

    private final Random random;
    private final Mistake mistake;
    private final List<String> trace = new ArrayList<>();
    private long minutes;
    private final SiteModel first = new SiteModel("hamburg", () -> minutes, trace::add);
    private final SiteModel second = new SiteModel("berlin", () -> minutes, trace::add);
    private final List<Message> messages = new ArrayList<>();
    private long writeCount;
    private long acknowledged;
    int plannedTakeovers;
    int forcedTakeovers;

    SiteWalk(long seed, Mistake mistake) {
        this.random = new Random(seed);
        this.mistake = mistake;
    }

    /** Returns the violation, after the steps that led to it. */
    Optional<String> run(int steps) {
        first.send(new VmInput.Create(SiteModel.SPEC, true));
        first.send(new VmInput.Site(new SiteInput.Replicate(SiteModel.ID, second.name, 60)));
        second.send(
                new VmInput.Site(
                        new SiteInput.CreateStandby(
                                SiteModel.SPEC,
                                Replication.of(SiteModel.ID, first.name, 60, 1, Role.STANDBY)
                                        .withServer(Optional.of(second.host().server())))));
        try {
            for (int step = 0; step < steps; step++) {
                step(random.nextBoolean() ? first : second);
                check();
            }
            settle();
            return Optional.empty();
        } catch (InvariantViolationException e) {
            return Optional.of(
                    String.join("\n", trace.subList(Math.max(0, trace.size() - 40), trace.size()))
                            + "\n"
                            + e.getMessage());
        }
    }

    private SiteModel otherThan(SiteModel site) {
        return site.equals(first) ? second : first;
    }

    private void step(SiteModel site) {
        minutes++;
        int dice = random.nextInt(100);
        if (!site.isOn) {
            if (dice < 8) {
                site.powerOn();
            }
        } else if (dice < 30 && !messages.isEmpty()) {
            int index = random.nextInt(messages.size());
            deliver(random.nextInt(4) == 0 ? messages.get(index) : messages.remove(index));
        } else if (dice < 92) {
            var work = workOf(site);
            work.get(random.nextInt(work.size())).run();
        } else {
            disturb(site);
        }
    }

    private List<Runnable> workOf(SiteModel site) {
        return List.of(
                site::work,
                site::work,
                site::retire,
                () -> write(site),
                () -> announce(site),
                () -> extendTrust(site),
                () -> pull(site),
                () -> advanceTakeover(site));
    }

    private void disturb(SiteModel site) {
        switch (random.nextInt(12)) {
            case 0 -> site.powerOff();
            case 1 -> site.rebootHost();
            case 2 -> site.send(new VmInput.Stop(false));
            case 3, 4 -> site.send(new VmInput.Start());
            case 5 ->
                    site.send(
                            new SiteInput.CancelTakeover(
                                    site.own().takeover().attempt(), "canceled"));
            default ->
                    site.send(
                            new SiteInput.BeginTakeover(
                                    Optional.of(Duration.ZERO).filter(_ -> !otherThan(site).isOn)));
        }
    }

    private void post(SiteModel to, Runnable delivery) {
        if (messages.size() == MAX_MESSAGES) {
            messages.remove(random.nextInt(MAX_MESSAGES));
        }
        messages.add(new Message(to, delivery));
    }

    private static void deliver(Message message) {
        if (message.to().isOn) {
            message.delivery().run();
        }
    }

    private void write(SiteModel site) {
        if (site.guest.isPresent()) {
            acknowledged = ++writeCount;
            site.data = acknowledged;
        }
    }

    private void announce(SiteModel site) {
        var other = otherThan(site);
        var claim = site.claim();
        post(
                other,
                () ->
                        SiteSteps.onClaim(other.own(), claim)
                                .ifPresent(step -> other.send(new VmInput.Site(step))));
    }

    private void extendTrust(SiteModel site) {
        var incarnations = site.incarnations();
        long term = site.own().term();
        SiteSteps.vouch(site.own(), site.spare(), incarnations)
                .ifPresent(step -> site.send(new VmInput.Site(step)));
        if (site.own().role() == Role.SOURCE && SiteSteps.lacksTrust(site.own(), incarnations)) {
            askToConcede(
                    site,
                    term,
                    0,
                    mistake == Mistake.TRUSTS_ITSELF,
                    () -> site.send(term, new SiteInput.Trust(incarnations)),
                    () -> {});
        }
    }

    private void askToConcede(
            SiteModel site,
            long term,
            long attempt,
            boolean skipsAnswer,
            Runnable onConceded,
            Runnable onRefused) {
        var other = otherThan(site);
        if (skipsAnswer) {
            onConceded.run();
        }
        post(
                other,
                () -> {
                    if (!other.send(term, new SiteInput.Concede(attempt))) {
                        post(site, onRefused);
                    } else if (SiteSteps.hasConceded(other.state, term)) {
                        post(site, onConceded);
                    }
                });
    }

    private void pull(SiteModel site) {
        var source = otherThan(site);
        var theirs = source.own();
        boolean isStopped = source.state instanceof VmState.Stopped;
        if (Set.of(Role.STANDBY, Role.TAKING_OVER).contains(site.own().role())
                && source.isOn
                && theirs.role().isOwner()
                && theirs.term() == site.own().term()
                && (isStopped || source.guest.isPresent())) {
            boolean isReleased = theirs.role() == Role.RELEASING;
            site.point =
                    Optional.of(
                            new SiteModel.Point(
                                    source.data,
                                    isReleased && isStopped ? theirs.takeover().attempt() : 0,
                                    isReleased
                                            ? theirs.takeover().shouldRun()
                                            : source.present().vm().shouldRun()));
        }
    }

    /** Follows {@code TakeoverRun}. */
    private void advanceTakeover(SiteModel site) {
        var own = site.own();
        if (own.role() != Role.TAKING_OVER) {
            return;
        }
        var source = otherThan(site);
        long attempt = own.takeover().attempt();
        Runnable giveUp =
                () -> site.send(own.term(), new SiteInput.CancelTakeover(attempt, "given up"));
        if (site.point.isEmpty()
                || (own.takeover().forced() && !own.trusted().contains(site.host()))) {
            giveUp.run();
            return;
        }
        var point = site.point.get();
        var incarnations = site.incarnations();
        Runnable commit = () -> commit(site, own, point, incarnations);
        if (own.takeover().forced()) {
            commit.run();
        } else if (point.attempt() == attempt
                || (source.isOn && !source.own().role().isOwner() && point.attempt() != 0)) {
            askToConcede(
                    site,
                    own.term() + 1,
                    point.attempt(),
                    mistake == Mistake.SKIPS_HANDOVER,
                    commit,
                    giveUp);
        } else {
            post(
                    source,
                    () -> {
                        if (!source.send(own.term(), new SiteInput.Release(attempt))) {
                            post(site, giveUp);
                        } else if (mistake == Mistake.ACCEPTS_ANY_POINT) {
                            askToConcede(site, own.term() + 1, attempt, false, commit, () -> {});
                        }
                    });
        }
    }

    private void commit(
            SiteModel site,
            Replication own,
            SiteModel.Point point,
            List<Replication.Trusted> incarnations) {
        var spec =
                SiteModel.SPEC.withDisks(
                        List.of(
                                SiteModel.SPEC
                                        .disks()
                                        .getFirst()
                                        .withPath(
                                                "/imports/"
                                                        + Replication.TAKEN_OVER_PREFIX
                                                        + own.term()
                                                        + "/root.raw")));
        if (site.send(
                own.term(),
                new SiteInput.TakeOver(
                        own.takeover().attempt(), spec, point.shouldRun(), incarnations))) {
            site.data = point.data();
            site.point = Optional.empty();
            if (own.takeover().forced()) {
                acknowledged = point.data();
                forcedTakeovers++;
            } else {
                plannedTakeovers++;
            }
        }
    }

    private void check() {
        if (first.guest.isPresent() && second.guest.isPresent()) {
            throw new InvariantViolationException("the VM runs at both sites");
        }
        for (var site : List.of(first, second)) {
            if (site.guest.isPresent() && site.data != acknowledged) {
                throw new InvariantViolationException(
                        "%s runs the VM from write %d instead of %d"
                                .formatted(site.name, site.data, acknowledged));
            }
        }
    }

    /** Once all works again, one site runs the VM and the other has its standby. */
    private void settle() {
        trace.add("all faults end");
        Stream.of(first, second).filter(site -> !site.isOn).forEach(SiteModel::powerOn);
        for (int round = 0; round < SETTLING_ROUNDS; round++) {
            if (round == SETTLING_ROUNDS / 4
                    && Stream.of(first, second)
                            .allMatch(site -> site.own().role() == Role.STANDBY)) {
                // A takeover was canceled after the handover. The alert asks for another, at either
                // site.
                (random.nextBoolean() ? first : second)
                        .send(new SiteInput.BeginTakeover(Optional.empty()));
            }
            for (var site : List.of(first, second)) {
                workOf(site).forEach(Runnable::run);
                while (!messages.isEmpty()) {
                    deliver(messages.removeFirst());
                }
                if (round > SETTLING_ROUNDS / 2 && site.own().role() == Role.SOURCE) {
                    site.send(new VmInput.Start());
                }
                check();
            }
        }
        if (Stream.of(first, second)
                .noneMatch(site ->
                        site.guest.isPresent()
                                && otherThan(site).own().role() == Role.STANDBY
                                && otherThan(site).point.isPresent())) {
            throw new InvariantViolationException(
                    "the sites end as %s and %s".formatted(first.claim(), second.claim()));
        }
    }
}
