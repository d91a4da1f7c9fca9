package dev.belay.explore;

import dev.belay.decision.Qemu;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.LeaseTerms;
import dev.belay.model.Level;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * What does not change in a world.
 *
 * @param lease in ticks of virtual time, from the sending of the request; an operator may give a
 *     server a longer one
 * @param margin ticks that a waiter waits longer than the longest lease
 * @param second ticks of a second, for the pauses that decisions ask for; 0: every pause is a tick
 * @param agents whether the servers have a fence agent
 * @param shared whether the VMs' disks are shared by the servers
 * @param level of the VMs; at SYSTEM each has a disk that is mirrored
 * @param mirrored at RESTART, too, so that another server keeps a copy of it
 * @param maintenance whether somebody works on servers now and then, or they get sick
 * @param operator whether an operator changes the lease terms of servers now and then, and disarms
 *     automatic moves
 * @param off rules that are switched off
 */
@RecordBuilder
public record Setup(
        List<ServerName> servers,
        List<VmName> vms,
        int lease,
        int margin,
        int second,
        boolean agents,
        boolean shared,
        Level level,
        boolean mirrored,
        boolean maintenance,
        boolean operator,
        Set<Rule> off) {
    static final int MEMORY = 1024;
    static final int SERVER_MEMORY = 8192;

    /** Of all servers, and proven: which may pair is for examples, not for a search. */
    static final Qemu QEMU = new Qemu("11.1.3", "pc", "kvm", "default", Optional.empty());

    /**
     * Ticks without a word of the other one of a pair that are borne. Less than a lease, and two at
     * least: whoever looks once a tick must not seem to have slept.
     */
    static final int SILENCE = 2;

    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    private static final List<String> SERVER_NAMES =
            List.of("alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta", "theta");
    private static final List<String> VM_NAMES =
            List.of("web", "mail", "db", "wiki", "git", "chat", "cache", "proxy");
    static final int MOST = SERVER_NAMES.size();

    public Setup {
        servers = List.copyOf(servers);
        vms = List.copyOf(vms);
        off = Set.copyOf(off);
    }

    static Setup of(int servers, int vms, Set<Rule> off) {
        return of(servers, vms, Level.RESTART, off);
    }

    static Setup of(int servers, int vms, Level level, Set<Rule> off) {
        return new Setup(
                SERVER_NAMES.subList(0, servers).stream().map(ServerName::new).toList(),
                VM_NAMES.subList(0, vms).stream().map(VmName::new).toList(),
                6,
                2,
                2,
                true,
                false,
                level,
                false,
                false,
                false,
                off);
    }

    /** At level RESTART, with disks of which another server keeps a copy. */
    static Setup mirrored(int servers, int vms, Set<Rule> off) {
        return of(servers, vms, off).mirrored(true);
    }

    Setup mirrored(boolean copies) {
        return SetupBuilder.builder(this).mirrored(copies).build();
    }

    /** Somebody works on servers now and then. */
    Setup maintained(boolean somebody) {
        return SetupBuilder.builder(this).maintenance(somebody).build();
    }

    /** An operator changes lease terms and disarms automatic moves now and then. */
    Setup operated(boolean somebody) {
        return SetupBuilder.builder(this).operator(somebody).build();
    }

    /** Time as coarse as it can be, so that a search sees much of it. */
    Setup coarse() {
        return SetupBuilder.builder(this).lease(2).margin(2).second(0).build();
    }

    Setup with(boolean fenceAgents, boolean sharedDisks) {
        return SetupBuilder.builder(this).agents(fenceAgents).shared(sharedDisks).build();
    }

    boolean isCoarse() {
        return second == 0;
    }

    /** Messages that may be on their way in a search of all orders; a pair says more. */
    int mostMessages() {
        return pairs() ? 4 : 6;
    }

    /** Whether the VMs' disks are on two servers, and at level SYSTEM their memory. */
    boolean pairs() {
        return level == Level.SYSTEM || mirrored;
    }

    boolean holds(Rule rule) {
        return !off.contains(rule);
    }

    /** The lease that an operator may give a server instead of the usual one. */
    int longerLease() {
        return 2 * lease;
    }

    private int longestLease() {
        return operator ? longerLease() : lease;
    }

    /** Ticks after which no lease is live, whichever server has it. */
    int proofWait() {
        return longestLease() + keptMargin();
    }

    private int keptMargin() {
        return holds(Rule.MARGIN) ? margin : 0;
    }

    /**
     * What a server whose leases last {@code length} ticks says of them; a tick is a second there.
     */
    LeaseTerms terms(int length) {
        return new LeaseTerms(
                Duration.ofSeconds(length),
                Duration.ofSeconds(1),
                Duration.ofSeconds(keptMargin()));
    }

    /** A clock may gain or lose a tick once in so many, or the margin would not be enough. */
    int slipEvery() {
        return longestLease() + margin + 1;
    }

    VmSpec spec(VmName vm) {
        return VmSpec.of(vm, MEMORY)
                .withDisks(pairs() ? List.of(DISK) : List.of())
                .withLevel(level)
                .withPriority(0);
    }

    int server(ServerName name) {
        return servers.indexOf(name);
    }

    int vm(VmName name) {
        return vms.indexOf(name);
    }

    static Set<Rule> parse(List<Rule> rules) {
        return rules.isEmpty()
                ? EnumSet.noneOf(Rule.class)
                : EnumSet.copyOf(new ArrayList<>(rules));
    }
}
