package dev.belay.explore;

import dev.belay.decision.QemuInfo;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ProtectionLevel;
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
 * @param leaseTicks in ticks of virtual time, from the sending of the request; an operator may give a
 *     server a longer one
 * @param marginTicks ticks that a waiter waits longer than the longest lease
 * @param ticksPerSecond ticks of a second, for the pauses that decisions ask for; 0: every pause is a tick
 * @param hasFenceAgents whether the servers have a fence agent
 * @param hasSharedDisks whether the VMs' disks are shared by the servers
 * @param level of the VMs; at SYSTEM each has a disk that is mirrored
 * @param mirrored at RESTART, too, so that another server keeps a copy of it
 * @param allowsMaintenance whether somebody works on servers now and then, or they get sick
 * @param hasOperator whether an operator changes the lease terms of servers now and then, and disarms
 *     automatic moves
 * @param disabledRules rules that are switched off
 */
@RecordBuilder
public record WorldConfig(
        List<ServerName> servers,
        List<VmName> vms,
        int leaseTicks,
        int marginTicks,
        int ticksPerSecond,
        boolean hasFenceAgents,
        boolean hasSharedDisks,
        ProtectionLevel level,
        boolean mirrored,
        boolean allowsMaintenance,
        boolean hasOperator,
        Set<Rule> disabledRules) {
    static final int VM_MEMORY_MIB = 1024;
    static final int SERVER_MEMORY_MIB = 8192;

    /** Of all servers, and proven: which may pair is for examples, not for a search. */
    static final QemuInfo QEMU = new QemuInfo("11.1.3", "pc", "kvm", "default", Optional.empty());

    /**
     * Ticks without a word of the other one of a pair that are borne. Less than a lease, and two at
     * least: whoever looks once a tick must not seem to have slept.
     */
    static final int HEARTBEAT_TIMEOUT_TICKS = 2;

    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    private static final List<String> SERVER_NAMES =
            List.of("alpha", "beta", "gamma", "delta", "epsilon", "zeta", "eta", "theta");
    private static final List<String> VM_NAMES =
            List.of("web", "mail", "db", "wiki", "git", "chat", "cache", "proxy");
    static final int MAX_SERVERS_OR_VMS = SERVER_NAMES.size();

    public WorldConfig {
        servers = List.copyOf(servers);
        vms = List.copyOf(vms);
        disabledRules = Set.copyOf(disabledRules);
    }

    static WorldConfig of(int serverCount, int vmCount, Set<Rule> disabledRules) {
        return of(serverCount, vmCount, ProtectionLevel.RESTART, disabledRules);
    }

    static WorldConfig of(int serverCount, int vmCount, ProtectionLevel level, Set<Rule> disabledRules) {
        return new WorldConfig(
                SERVER_NAMES.subList(0, serverCount).stream().map(ServerName::new).toList(),
                VM_NAMES.subList(0, vmCount).stream().map(VmName::new).toList(),
                6,
                2,
                2,
                true,
                false,
                level,
                false,
                false,
                false,
                disabledRules);
    }

    /** At level RESTART, with disks of which another server keeps a copy. */
    static WorldConfig mirrored(int serverCount, int vmCount, Set<Rule> disabledRules) {
        return of(serverCount, vmCount, disabledRules).withMirrors(true);
    }

    WorldConfig withMirrors(boolean enabled) {
        return WorldConfigBuilder.builder(this).mirrored(enabled).build();
    }

    /** Somebody works on servers now and then. */
    WorldConfig withMaintenance(boolean enabled) {
        return WorldConfigBuilder.builder(this).allowsMaintenance(enabled).build();
    }

    /** An operator changes lease terms and disarms automatic moves now and then. */
    WorldConfig withOperator(boolean enabled) {
        return WorldConfigBuilder.builder(this).hasOperator(enabled).build();
    }

    /** Time as coarse as it can be, so that a search sees much of it. */
    WorldConfig withCoarseTicks() {
        return WorldConfigBuilder.builder(this).leaseTicks(2).marginTicks(2).ticksPerSecond(0).build();
    }

    WorldConfig withHardware(boolean fenceAgents, boolean sharedDisks) {
        return WorldConfigBuilder.builder(this).hasFenceAgents(fenceAgents).hasSharedDisks(sharedDisks).build();
    }

    boolean hasCoarseTicks() {
        return ticksPerSecond == 0;
    }

    /** Messages that may be on their way in a search of all orders; a pair says more. */
    int maxMessages() {
        return hasPairs() ? 4 : 6;
    }

    /** Whether the VMs' disks are on two servers, and at level SYSTEM their memory. */
    boolean hasPairs() {
        return level == ProtectionLevel.SYSTEM || mirrored;
    }

    boolean isEnabled(Rule rule) {
        return !disabledRules.contains(rule);
    }

    /** The lease that an operator may give a server instead of the usual one. */
    int longerLeaseTicks() {
        return 2 * leaseTicks;
    }

    private int longestLeaseTicks() {
        return hasOperator ? longerLeaseTicks() : leaseTicks;
    }

    /** Ticks after which no lease is live, whichever server has it. */
    int leaseWaitTicks() {
        return longestLeaseTicks() + effectiveMargin();
    }

    private int effectiveMargin() {
        return isEnabled(Rule.MARGIN) ? marginTicks : 0;
    }

    /**
     * What a server whose leases last {@code durationTicks} ticks says of them; a tick is a second there.
     */
    LeaseTerms leaseTerms(int durationTicks) {
        return new LeaseTerms(
                Duration.ofSeconds(durationTicks),
                Duration.ofSeconds(1),
                Duration.ofSeconds(effectiveMargin()));
    }

    /** A clock may gain or lose a tick once in so many, or the margin would not be enough. */
    int minDriftInterval() {
        return longestLeaseTicks() + marginTicks + 1;
    }

    VmSpec spec(VmName vm) {
        return VmSpec.of(vm, VM_MEMORY_MIB)
                .withDisks(hasPairs() ? List.of(DISK) : List.of())
                .withLevel(level)
                .withPriority(0);
    }

    int serverIndex(ServerName name) {
        return servers.indexOf(name);
    }

    int vmIndex(VmName name) {
        return vms.indexOf(name);
    }

    static Set<Rule> toRuleSet(List<Rule> rules) {
        return rules.isEmpty()
                ? EnumSet.noneOf(Rule.class)
                : EnumSet.copyOf(new ArrayList<>(rules));
    }
}
