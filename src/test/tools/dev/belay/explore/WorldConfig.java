package dev.belay.explore;

import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.model.LeaseTerms;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.ProtectionLevel;
import dev.belay.model.spec.VmSpec;
import io.soabase.recordbuilder.core.RecordBuilder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The fixed parameters of the model checker's simulated cluster. Time is measured in ticks.
 *
 * @param leaseTicks the default lease duration
 * @param marginTicks the extra wait after a lease has expired, to allow for clock drift
 * @param ticksPerSecond the factor that converts timer delays to ticks; if 0, every delay is one
 *     tick
 * @param level the VMs' protection level; SYSTEM (lockstep) implies a mirrored disk
 * @param mirrored whether VMs without lockstep also have a mirrored disk
 * @param allowsMaintenance whether servers may enter maintenance or become unhealthy
 * @param allowsOperatorChanges whether an operator may change the lease duration and disable
 *     automatic failover
 * @param allowsDamage whether disk copies are stamped and judged, and may be damaged
 * @param convertsMirrors false for a cluster that is being updated from the last release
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
        boolean allowsOperatorChanges,
        boolean hasLocalDisks,
        boolean allowsDamage,
        boolean convertsMirrors,
        Set<Rule> disabledRules) {
    static final int VM_MEMORY_MIB = 1024;
    static final int SERVER_MEMORY_MIB = 8192;

    /** The QEMU build of every server. Incompatible builds are covered by unit tests instead. */
    static final QemuInfo QEMU =
            new QemuInfo("11.1.3", "pc", "kvm", CpuIdentity.ofModel("default"), Optional.empty());

    /**
     * Must be shorter than a lease, and at least two ticks. Heartbeats are checked once per tick,
     * so with a one-tick timeout a node would mistake that normal gap for a pause of its own
     * process.
     */
    static final int HEARTBEAT_TIMEOUT_TICKS = 2;

    private static final DiskSpec DISK =
            new DiskSpec("root", DiskKind.MIRRORED, Optional.empty(), "raw", 64);
    private static final DiskSpec LOCAL_DISK =
            new DiskSpec("root", DiskKind.LOCAL, Optional.empty(), "raw", 64);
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

    static WorldConfig of(
            int serverCount, int vmCount, ProtectionLevel level, Set<Rule> disabledRules) {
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
                false,
                false,
                false,
                disabledRules);
    }

    static WorldConfig mirrored(int serverCount, int vmCount, Set<Rule> disabledRules) {
        return of(serverCount, vmCount, disabledRules).withMirrors(true);
    }

    WorldConfig withMirrors(boolean enabled) {
        return WorldConfigBuilder.builder(this).mirrored(enabled).build();
    }

    WorldConfig withLocalDisks(boolean enabled) {
        return WorldConfigBuilder.builder(this).hasLocalDisks(enabled).build();
    }

    WorldConfig withDamage(boolean enabled) {
        return WorldConfigBuilder.builder(this).allowsDamage(enabled).build();
    }

    WorldConfig withConversions(boolean enabled) {
        return WorldConfigBuilder.builder(this).convertsMirrors(enabled).build();
    }

    WorldConfig withMaintenance(boolean enabled) {
        return WorldConfigBuilder.builder(this).allowsMaintenance(enabled).build();
    }

    WorldConfig withOperatorChanges(boolean enabled) {
        return WorldConfigBuilder.builder(this).allowsOperatorChanges(enabled).build();
    }

    /** Uses the coarsest possible ticks, so that a search of limited depth covers more time. */
    WorldConfig withCoarseTicks() {
        return WorldConfigBuilder.builder(this)
                .leaseTicks(2)
                .marginTicks(2)
                .ticksPerSecond(0)
                .build();
    }

    WorldConfig withFenceAgentsAndSharedDisks(boolean fenceAgents, boolean sharedDisks) {
        return WorldConfigBuilder.builder(this)
                .hasFenceAgents(fenceAgents)
                .hasSharedDisks(sharedDisks)
                .build();
    }

    boolean hasCoarseTicks() {
        return ticksPerSecond == 0;
    }

    /**
     * Returns the maximum number of in-flight messages for an exhaustive search. Replicated VMs
     * send more messages, so they need a lower limit to keep the search small.
     */
    int maxMessagesInFlight() {
        return hasPairs() ? 4 : 6;
    }

    /** Returns whether each VM is replicated to a second server. */
    boolean hasPairs() {
        return level == ProtectionLevel.SYSTEM || mirrored;
    }

    boolean isEnabled(Rule rule) {
        return !disabledRules.contains(rule);
    }

    /** Returns the lease duration that an operator may configure instead of the default. */
    int extendedLeaseTicks() {
        return 2 * leaseTicks;
    }

    private int longestLeaseTicks() {
        return allowsOperatorChanges ? extendedLeaseTicks() : leaseTicks;
    }

    /** Returns how many ticks to wait until every server's lease has certainly expired. */
    int leaseWaitTicks() {
        return longestLeaseTicks() + effectiveMarginTicks();
    }

    private int effectiveMarginTicks() {
        return isEnabled(Rule.CLOCK_DRIFT_MARGIN) ? marginTicks : 0;
    }

    /** Returns the terms of a lease. Each tick is represented as one second. */
    LeaseTerms leaseTerms(int durationTicks) {
        return new LeaseTerms(
                Duration.ofSeconds(durationTicks),
                Duration.ofSeconds(1),
                Duration.ofSeconds(effectiveMarginTicks()));
    }

    /**
     * Returns how many ticks must pass before a clock may drift by another tick. Faster drift would
     * exceed the margin.
     */
    int minDriftIntervalTicks() {
        return longestLeaseTicks() + marginTicks + 1;
    }

    VmSpec spec(VmName vm) {
        return VmSpec.of(vm, VM_MEMORY_MIB)
                .withDisks(
                        hasPairs()
                                ? List.of(DISK)
                                : hasLocalDisks ? List.of(LOCAL_DISK) : List.of())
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
