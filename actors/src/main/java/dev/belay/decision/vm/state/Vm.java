package dev.belay.decision.vm.state;

import dev.belay.decision.CopyStage;
import dev.belay.decision.DiskJob;
import dev.belay.decision.Failover;
import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.model.Desired;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * What holds of a VM in every state.
 *
 * <p>It is stored with each snapshot. New components of this record and of its parts stand last,
 * and {@link #created} says what they are for a VM from before they existed.
 *
 * @param epoch the newest that was given; the next right is one more
 * @param trouble what went wrong with it last, until it is well again
 * @param jobs the long jobs that are reading its disks
 */
@RecordBuilder
public record Vm(
        Wish wish,
        Epoch epoch,
        Tries tries,
        Copies copies,
        Second second,
        Optional<Trouble> trouble,
        List<DiskJob> jobs)
        implements VmBuilder.With {
    private static final int KEPT_REPORTS = 20;

    public Vm {
        jobs = List.copyOf(jobs);
    }

    public Vm(
            Wish wish,
            Epoch epoch,
            Tries tries,
            Copies copies,
            Second second,
            Optional<Trouble> trouble) {
        this(wish, epoch, tries, copies, second, trouble, List.of());
    }

    /**
     * What its user wants.
     *
     * @param place the server on which it is to go on, until it is there or ends
     * @param growing whether its running instance may have smaller disks than {@code spec} says
     */
    @RecordBuilder
    public record Wish(
            VmSpec spec,
            Desired desired,
            boolean deleting,
            Optional<ServerName> place,
            boolean growing,
            Optional<Revert> revert)
            implements VmWishBuilder.With {
        public Wish(VmSpec spec, Desired desired, boolean deleting, Optional<ServerName> place) {
            this(spec, desired, deleting, place, false, Optional.empty());
        }
    }

    /**
     * A revert that takes effect once the VM has stopped.
     *
     * @param spec its mirrored disks name the images to start from
     * @param start whether the VM starts afterward
     */
    public record Revert(VmSpec spec, boolean start) {}

    /**
     * How it went so far.
     *
     * @param failures in a row, without a settled run between them
     * @param failover the one that goes on now
     * @param reports finished failovers, newest last, the last twenty
     */
    @RecordBuilder
    public record Tries(
            int failures, int failoverCount, Optional<Failover> failover, List<Failover> reports)
            implements VmTriesBuilder.With {
        public Tries {
            reports = List.copyOf(reports);
        }
    }

    /**
     * Where its disks are.
     *
     * @param legs servers whose copies of the mirrored disks have the newest bytes, or the one with
     *     its local disk; empty: it has neither, or its guest never ran. A start changes them only
     *     once the guest may have run
     * @param past once its guest has run, each of {@code legs} must be there
     */
    @RecordBuilder
    public record Copies(Set<ServerName> legs, Past past) implements VmCopiesBuilder.With {
        public Copies {
            legs = inOrder(legs);
        }

        /** The same history always gives the same words. */
        private static Set<ServerName> inOrder(Set<ServerName> servers) {
            var sorted = new TreeSet<>(Comparator.comparing(ServerName::value));
            sorted.addAll(servers);
            return Collections.unmodifiableSet(new LinkedHashSet<>(sorted));
        }
    }

    /**
     * What it has, or had, beside the server that runs it.
     *
     * @param pursuit of a second server
     * @param mirror below level SYSTEM: keeps a copy of the mirrored disks that gets every write
     *     before the guest hears that it was written; never runs the guest by itself
     * @param ending rights that lost or were given up, and of which something may still run: never
     *     heard, never to be promoted
     */
    @RecordBuilder
    public record Second(Pursuit pursuit, Optional<RunRight> mirror, List<RunRight> ending)
            implements VmSecondBuilder.With {
        public Second {
            ending = List.copyOf(ending);
        }
    }

    /** What is wrong with a VM, or was when it last failed, until it is well again. */
    public record Trouble(Instant since, String what) {}

    /**
     * How a VM that should be on two servers and is not looks for the second one.
     *
     * @param failures pairs in a row that came to nothing; one in lockstep counts until it has
     *     lasted a while
     * @param refusals why no other server takes its copy, or did not the last time
     */
    public record Pursuit(int failures, List<Refusal> refusals) {
        public static final Pursuit NONE = new Pursuit(0, List.of());

        public Pursuit {
            refusals = List.copyOf(refusals);
        }
    }

    /**
     * A VM that has just been created.
     *
     * @param last the newest epoch of an earlier VM of that name
     */
    public static Vm created(VmSpec spec, Desired desired, Epoch last) {
        return created(spec, desired, last, List.of());
    }

    /**
     * A VM that has just been created where there were others of its name.
     *
     * @param remains of the earlier ones
     */
    static Vm created(VmSpec spec, Desired desired, Epoch last, List<Remains> remains) {
        return new Vm(
                new Wish(spec, desired, false, Optional.empty()),
                last,
                new Tries(0, 0, Optional.empty(), List.of()),
                new Copies(Set.of(), new Past(last, false).with(List.of(), remains)),
                new Second(Pursuit.NONE, Optional.empty(), List.of()),
                Optional.empty());
    }

    // --- Its parts' components, for those who do not care where they stand ---------------------

    public VmSpec spec() {
        return wish.spec();
    }

    public Desired desired() {
        return wish.desired();
    }

    public boolean deleting() {
        return wish.deleting();
    }

    public Optional<ServerName> place() {
        return wish.place();
    }

    public int failures() {
        return tries.failures();
    }

    public int failoverCount() {
        return tries.failoverCount();
    }

    public Optional<Failover> failover() {
        return tries.failover();
    }

    public List<Failover> reports() {
        return tries.reports();
    }

    public Set<ServerName> legs() {
        return copies.legs();
    }

    public Past past() {
        return copies.past();
    }

    public Pursuit pursuit() {
        return second.pursuit();
    }

    public Optional<RunRight> mirror() {
        return second.mirror();
    }

    public List<RunRight> ending() {
        return second.ending();
    }

    // --- What it wants -------------------------------------------------------------------------

    public boolean isWanted() {
        return desired() == Desired.RUNNING && !deleting();
    }

    /** Whether it is to go on elsewhere, as somebody asked. */
    public boolean isToLeave(ServerName server) {
        return place().filter(place -> !place.equals(server)).isPresent();
    }

    /** While this holds, the VM gives up its second copy and gets no new one (safety.md 30). */
    public boolean isGrowing() {
        return wish.growing();
    }

    Vm growing(boolean growing) {
        return withWish(wish.withGrowing(growing));
    }

    Vm goingTo(Optional<ServerName> place) {
        return withWish(wish.withPlace(place));
    }

    /** Whether it should run on two servers. */
    public boolean wantsPair() {
        return isWanted() && spec().level() == Level.SYSTEM;
    }

    /** Whether another server should have a copy of its disks, which gets every write. */
    public boolean wantsMirror() {
        return isWanted()
                && spec().level() != Level.SYSTEM
                && spec().isMirrored()
                && !spec().isPinned();
    }

    /** What its level asks of a second server. */
    public PairPurpose purpose() {
        return wantsMirror() ? PairPurpose.MIRROR : PairPurpose.LOCKSTEP;
    }

    /** What a raise to that begins with. */
    public CopyStage first() {
        return CopyStage.first(purpose());
    }

    /** Whether a second server is to be looked for when it runs on one. */
    public boolean wantsSecond() {
        return mirror().isEmpty() && (wantsPair() || wantsMirror());
    }

    /** The VM with another specification, and with what that does to its disks. */
    Vm changed(VmSpec other, Set<ServerName> newest, Past disks) {
        return withSpec(other).withCopies(new Copies(newest, disks));
    }

    private Vm withSpec(VmSpec other) {
        return withWish(wish.withSpec(other));
    }

    Vm withoutBootOnce() {
        return spec().bootOnce().isEmpty() ? this : withSpec(spec().withBootOnce(Optional.empty()));
    }

    public Vm at(Level level) {
        return as(level).withSecond(second.withPursuit(Pursuit.NONE));
    }

    /** What it would want at that level; never stored. */
    public Vm as(Level level) {
        return withSpec(spec().at(level));
    }

    public Vm desiring(Desired desired, boolean delete) {
        return withWish(
                new Wish(spec(), desired, delete, Optional.empty(), isGrowing(), Optional.empty()));
    }

    // --- How it goes ---------------------------------------------------------------------------

    public Vm at(Epoch granted) {
        return withEpoch(granted);
    }

    public Vm failed(int inARow) {
        return withTries(tries.withFailures(inARow));
    }

    public Vm failingOver(Failover now) {
        return withTries(
                new Tries(
                        failures(),
                        Math.max(failoverCount(), now.number()),
                        Optional.of(now),
                        reports()));
    }

    Vm reported(Failover done) {
        var all = new ArrayList<>(reports());
        all.add(done);
        var kept = all.subList(Math.max(0, all.size() - KEPT_REPORTS), all.size());
        return withTries(new Tries(failures(), failoverCount(), Optional.empty(), kept));
    }

    // --- Its disks -----------------------------------------------------------------------------

    public Vm hasRun() {
        return withCopies(copies.withPast(past().thatRan()));
    }

    /** The newest bytes of its own disks are only there, and in its mirror, from here on. */
    public Vm newestOn(ServerName... servers) {
        var all = new TreeSet<>(Comparator.comparing(ServerName::value));
        all.addAll(List.of(servers));
        mirror().map(RunRight::server).ifPresent(all::add);
        return spec().keepsDisks() ? withLegs(all) : this;
    }

    private Vm withLegs(Set<ServerName> newest) {
        return withCopies(copies.withLegs(newest));
    }

    /** Whether no other server has the newest bytes of its disks. */
    public boolean isOnlyOn(ServerName server) {
        return legs().equals(Set.of(server));
    }

    public Vm mirroredBy(RunRight holder) {
        return withSecond(second.withMirror(Optional.of(holder)));
    }

    /**
     * Who lends it disks: its own missed a write, and the guest goes on over its mirror's, which
     * alone are the newest.
     */
    public Optional<RunRight> lender() {
        return mirror().filter(holder -> isOnlyOn(holder.server()));
    }

    Vm borrowingFrom(RunRight holder) {
        return withLegs(Set.of(holder.server())).mirroredBy(holder);
    }

    /** Until now its guest may have written there, or to what it borrows. */
    Vm mayHaveWrittenOn(ServerName server) {
        return lender().isPresent() ? this : newestOn(server);
    }

    /** Its copy is as good as ever, but gets no further write. */
    public Vm unmirrored() {
        return withSecond(second.withMirror(Optional.empty()));
    }

    // --- Its second server ---------------------------------------------------------------------

    public Vm giveUp(RunRight right) {
        return ending().contains(right)
                ? this
                : withEnding(Stream.concat(ending().stream(), Stream.of(right)).toList());
    }

    Vm ended(RunRight right) {
        return withEnding(ending().stream().filter(r -> !r.equals(right)).toList());
    }

    private Vm withEnding(List<RunRight> losers) {
        return withSecond(second.withEnding(losers));
    }

    public Vm pursuing(int inARow, List<Refusal> refusals) {
        return withSecond(second.withPursuit(new Pursuit(inARow, refusals)));
    }
}
