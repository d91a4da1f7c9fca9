package dev.belay.decision.vm.placement;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.CopyVerdict;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.QemuInfo;
import dev.belay.decision.QemuVersions;
import dev.belay.decision.StartReport;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.PlacementRefusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.VmSpec;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Determines whether a server can become a running VM's lockstep secondary, migration target or
 * disk mirror. A secondary or migration target receives QEMU's internal state and resumes the
 * guest, so it needs a compatible QEMU and CPU. A mirror has no such requirements.
 */
public final class PairEligibility {
    /** Each attempt slows the guest down, and fills the link. */
    public static final Duration DELAY_AFTER_DECLINED_COPY = Duration.ofMinutes(30);

    private PairEligibility() {}

    public static int secondServerMemoryMiB(VmSpec spec, PairPurpose purpose) {
        return switch (purpose) {
            case LOCKSTEP -> LockstepMemory.onSecondary(spec);
            case MIRROR -> 0;
            case MIGRATION -> spec.memoryMiB();
        };
    }

    public static boolean hasCandidate(
            Vm vm, PairPurpose purpose, ReplicaId sourceReplica, ClusterView view) {
        return candidates(vm, purpose, view, sourceReplica, List.of()).findAny().isPresent();
    }

    /** Returns the servers that appear eligible for this purpose, best first. */
    public static Stream<ServerView> candidates(
            Vm vm,
            PairPurpose purpose,
            ClusterView view,
            ReplicaId sourceReplica,
            List<PlacementRefusal> priorRefusals) {
        var source = view.server(sourceReplica.server());
        if (damagedSourceRefusal(vm, sourceReplica).isPresent()
                || sourceRefusal(purpose, sourceReplica.server(), source).isPresent()) {
            return Stream.empty();
        }
        Predicate<ServerView> isEligible =
                server ->
                        refusal(vm, purpose, view, source.orElseThrow(), server, priorRefusals)
                                .or(() ->
                                        PairDisks.syncRefusal(
                                                vm, sourceReplica, server.name(), view))
                                .isEmpty();
        var otherServers =
                ServerEligibility.rankServers(vm.spec(), view)
                        .filter(server -> !server.name().equals(sourceReplica.server()))
                        .toList();
        var eligibleServers = otherServers.stream().filter(isEligible).toList();
        // Quarantined servers are the last resort.
        return eligibleServers.isEmpty()
                ? otherServers.stream()
                        .filter(ServerView::quarantined)
                        .map(ServerView::withoutQuarantine)
                        .filter(isEligible)
                : eligibleServers.stream();
    }

    public static List<PlacementRefusal> refusals(
            Vm vm,
            PairPurpose purpose,
            ClusterView view,
            ReplicaId sourceReplica,
            List<PlacementRefusal> priorRefusals) {
        var source = view.server(sourceReplica.server());
        return damagedSourceRefusal(vm, sourceReplica)
                .or(() -> sourceRefusal(purpose, sourceReplica.server(), source))
                .map(List::of)
                .orElseGet(() ->
                        view.servers().stream()
                                .filter(server -> !server.name().equals(sourceReplica.server()))
                                .sorted(Comparator.comparing(server -> server.name().value()))
                                .flatMap(server ->
                                        refusal(
                                                vm,
                                                purpose,
                                                view,
                                                source.orElseThrow(),
                                                server,
                                                priorRefusals)
                                                .or(() ->
                                                        PairDisks.syncRefusal(
                                                                vm,
                                                                sourceReplica,
                                                                server.name(),
                                                                view))
                                                .stream())
                                .toList());
    }

    /**
     * Returns why {@code target} is not eligible for this purpose. No server is eligible while the
     * cluster is disarmed, that is, while automatic failover is turned off.
     *
     * @param source the server that runs the VM
     */
    public static Optional<PlacementRefusal> refusal(
            Vm vm,
            PairPurpose purpose,
            ClusterView view,
            ServerView source,
            ServerView target,
            List<PlacementRefusal> priorRefusals) {
        int neededMiB = secondServerMemoryMiB(vm.spec(), purpose);
        return wrongTargetRefusal(vm, purpose, target)
                .or(() ->
                        ServerEligibility.findRefusal(
                                vm,
                                neededMiB,
                                isAdoptedVmWithSoleMirrorCandidate(vm, purpose, view)
                                        ? target.withStartReports(
                                                Map.of(vm.spec().name(), StartReport.PASSED))
                                        : target,
                                priorRefusals))
                .or(() -> compatibilityRefusal(vm.spec(), purpose, source, target))
                .or(() -> tscScalingRefusal(vm.spec(), purpose, view.servers(), source, target))
                .or(() -> healthRefusal(vm, purpose, source, target))
                .or(() ->
                        vm.mirror()
                                .filter(mirror -> mirror.server().equals(target.name()))
                                .flatMap(mirror -> PairDisks.detachment(vm, mirror))
                                .map(reason -> new PlacementRefusal(target.name(), reason, false)))
                .or(() ->
                        PeerSlowness.reason(vm, source, target)
                                .filter(_ -> purpose != PairPurpose.MIGRATION)
                                .map(reason -> new PlacementRefusal(target.name(), reason, false)))
                .or(() ->
                        view.disarmPeriod()
                                .map(disarmPeriod ->
                                        new PlacementRefusal(
                                                target.name(), disarmPeriod.describe(), false)))
                .or(() -> VmPriority.priorityRefusal(vm.spec(), neededMiB, target, view));
    }

    /**
     * Returns whether an adopted (libvirt-launched) VM has only one possible mirror server. The
     * caller then ignores that server's missing prerequisites, because a disk copy is useful even
     * on a server that cannot start the VM.
     */
    private static boolean isAdoptedVmWithSoleMirrorCandidate(
            Vm vm, PairPurpose purpose, ClusterView view) {
        return purpose == PairPurpose.MIRROR
                && vm.spec().adopted().isPresent()
                && view.servers().size() == 2;
    }

    /**
     * If a migration to a specific server was requested, rules out every other server, except as a
     * mirror.
     */
    private static Optional<PlacementRefusal> wrongTargetRefusal(
            Vm vm, PairPurpose purpose, ServerView server) {
        return vm.migrationTarget()
                .filter(target -> purpose != PairPurpose.MIRROR && !target.equals(server.name()))
                .map(target ->
                        new PlacementRefusal(
                                server.name(), "the VM is migrating to server " + target, false));
    }

    /**
     * Returns a refusal in two cases: the VM has mirrored disks and the target's storage has
     * failed, or the VM is leaving an unhealthy server and the target is no healthier.
     */
    static Optional<PlacementRefusal> healthRefusal(
            Vm vm, PairPurpose purpose, ServerView source, ServerView target) {
        var worstComponent = target.worstUnhealthyComponent(vm.spec());
        if (worstComponent.isEmpty()) {
            return Optional.empty();
        }
        var failedDisk =
                target.worstUnhealthyComponent(Kind.DISK)
                        .filter(component ->
                                component.health() == Health.FAILED && vm.spec().isMirrored());
        if (failedDisk.isPresent()) {
            return failedDisk.map(component ->
                    new PlacementRefusal(
                            target.name(), ServerExplanation.unhealthyReason(component), false));
        }
        boolean isLeavingUnhealthyServer =
                purpose == PairPurpose.MIGRATION
                        && source.maintenance().isEmpty()
                        && source.worstUnhealthyComponent(vm.spec()).isPresent();
        return worstComponent
                .filter(_ -> isLeavingUnhealthyServer && !isTargetHealthier(vm, source, target))
                .map(component ->
                        new PlacementRefusal(
                                target.name(),
                                "also unhealthy: " + ServerExplanation.unhealthyReason(component),
                                false));
    }

    static boolean isTargetHealthier(Vm vm, ServerView source, ServerView target) {
        return ServerEligibility.worstHealth(vm.spec(), target)
                        .compareTo(ServerEligibility.worstHealth(vm.spec(), source))
                < 0;
    }

    /**
     * Returns whether the guest could continue on a mirror after a local storage failure. Every
     * disk must be mirrored, because the VM's disks share one storage daemon and fail together.
     */
    public static boolean areAllDisksMirrored(Vm vm) {
        return vm.spec().hasOnlyMirroredDisks();
    }

    /** Any other copy may hold what the damaged one has lost (safety rule 47). */
    private static Optional<PlacementRefusal> damagedSourceRefusal(Vm vm, ReplicaId source) {
        return Optional.of(vm.copyHealth().checkOf(source))
                .filter(check ->
                        check.verdict() == CopyVerdict.DAMAGED && vm.diskLender().isEmpty())
                .map(check ->
                        new PlacementRefusal(
                                source.server(),
                                "the VM is running there, but its disk copy is damaged, and is not copied elsewhere: "
                                        + check.reason(),
                                false));
    }

    /**
     * Returns a refusal if the VM's current server cannot be paired with any target.
     *
     * @param sourceView empty if the server's status is unknown, in which case compatibility cannot
     *     be checked
     */
    static Optional<PlacementRefusal> sourceRefusal(
            PairPurpose purpose, ServerName sourceName, Optional<ServerView> sourceView) {
        return sourceView
                .map(source -> qemuProblem(purpose, source))
                .orElse(Optional.of("the server's status is not known yet"))
                .map(reason ->
                        new PlacementRefusal(
                                sourceName, "the VM is running there, but " + reason, false));
    }

    /** Returns why the target's QEMU or CPU cannot receive a VM from the source. */
    static Optional<PlacementRefusal> compatibilityRefusal(
            VmSpec spec, PairPurpose purpose, ServerView source, ServerView target) {
        if (spec.runsOnXen()) {
            return Optional.of(
                    new PlacementRefusal(
                            target.name(), "Xen guests cannot be live-migrated", false));
        }
        return qemuProblem(purpose, target)
                .or(() ->
                        purpose == PairPurpose.MIRROR
                                ? Optional.empty()
                                : incompatibility(spec, purpose, source, target))
                .map(reason -> new PlacementRefusal(target.name(), reason, false));
    }

    private static Optional<String> qemuProblem(PairPurpose purpose, ServerView server) {
        if (purpose == PairPurpose.MIRROR) {
            return Optional.empty();
        }
        if (server.qemu().isEmpty()) {
            return Optional.of("the server has not reported its QEMU version yet");
        }
        return purpose == PairPurpose.LOCKSTEP
                ? server.qemu().get().lockstepProblem()
                : Optional.empty();
    }

    private static Optional<String> incompatibility(
            VmSpec spec, PairPurpose purpose, ServerView source, ServerView target) {
        var sourceQemu = source.qemu().orElseThrow();
        var targetQemu = target.qemu().orElseThrow();
        if (spec.adopted().isPresent()) {
            // Compare the CPUs only if the VM uses the host's CPU model. For a named model, libvirt
            // checks that the target supports it. libvirt also pins the machine type.
            return spec.hardware()
                    .cpu()
                    .filter(_ ->
                            !sourceQemu
                                    .cpu()
                                    .hostFeatureHash()
                                    .equals(targetQemu.cpu().hostFeatureHash()))
                    .map(_ ->
                            "has different CPU features than %s, and the VM uses the host's CPU (choose a named CPU model in libvirt)"
                                    .formatted(source.name()));
        }
        boolean isMigration = purpose == PairPurpose.MIGRATION;
        if (!isMigration && spec.firmware() == Firmware.UEFI_SECURE) {
            for (var server : List.of(source, target)) {
                if (!server.qemu().orElseThrow().supportsSecureBootInLockstep()) {
                    return Optional.of(
                            "%s does not support Secure Boot in lockstep: its QEMU has failed a self-test, or its Secure Boot VMs need a restart or live migration after an update"
                                    .formatted(server.name()));
                }
            }
        }
        boolean isUpgrade =
                isMigration && QemuVersions.isNewer(targetQemu.version(), sourceQemu.version());
        if (!isUpgrade && !sourceQemu.version().equals(targetQemu.version())) {
            return Optional.of(
                    "has QEMU %s but %s has %s, and %s"
                            .formatted(
                                    targetQemu.version(),
                                    source.name(),
                                    sourceQemu.version(),
                                    isMigration
                                            ? "a VM cannot migrate to an older version"
                                            : "the versions must match"));
        }
        var model = spec.hardware().cpu().orElseGet(() -> sourceQemu.cpu().model());
        if (!QemuVersions.canMigrate(sourceQemu.version(), targetQemu.version(), model)) {
            return Optional.of(
                    "has QEMU %s but %s has %s, and CPU model %s may differ between them (stop and start the VM instead)"
                            .formatted(
                                    targetQemu.version(),
                                    source.name(),
                                    sourceQemu.version(),
                                    model));
        }
        // A newer QEMU on the target may have a newer default machine type. That is harmless,
        // because a migrated VM keeps its own type.
        if (!isUpgrade && !sourceQemu.machine().equals(targetQemu.machine())) {
            return Optional.of(
                    "uses machine type %s but %s uses %s, and the types must match (belay.qemu.machine)"
                            .formatted(targetQemu.machine(), source.name(), sourceQemu.machine()));
        }
        if (!sourceQemu.accelerator().equals(targetQemu.accelerator())) {
            return Optional.of(
                    "uses accelerator %s but %s uses %s, and the accelerators must match (belay.qemu.accel, /dev/kvm)"
                            .formatted(
                                    targetQemu.accelerator(),
                                    source.name(),
                                    sourceQemu.accelerator()));
        }
        // The guest detects CPU features only at boot, so they must not change while it runs.
        var sourceCpu = sourceQemu.cpu();
        var nativeTargetCpu = targetQemu.cpu();
        var targetCpu =
                isMigration ? nativeTargetCpu.afterMigrationFrom(sourceCpu) : nativeTargetCpu;
        return spec.hardware()
                .cpu()
                .map(vmCpuModel ->
                        targetCpu.incompatibilityWith(sourceCpu, source.name(), vmCpuModel))
                .orElseGet(() -> targetCpu.incompatibilityWith(sourceCpu, source.name()))
                .or(() ->
                        targetCpu
                                .unsupportedFlags(spec.hardware().cpuFlagsOrEmpty())
                                .map("lacks the VM's CPU flags "::concat));
    }

    /**
     * Refuses a migration after which a second migration could change the rate of the guest's time
     * stamp counter (TSC).
     *
     * <p>Suppose that the source has rate A and the target has rate B. With TSC scaling, the guest
     * keeps rate A on the target. Belay compares only the rates of servers, so it would then allow
     * a migration to a third server with rate B. If that server cannot scale, the guest's rate
     * would change to B.
     */
    static Optional<PlacementRefusal> tscScalingRefusal(
            VmSpec spec,
            PairPurpose purpose,
            Collection<ServerView> servers,
            ServerView source,
            ServerView target) {
        if (purpose != PairPurpose.MIGRATION || spec.adopted().isPresent()) {
            return Optional.empty();
        }
        var targetCpu = cpuOf(target);
        return servers.stream()
                .filter(_ -> targetCpu.scalesTsc() && !targetCpu.hasSameTscRate(cpuOf(source)))
                .filter(server -> spec.placement().allows(server.name()))
                .filter(server ->
                        !cpuOf(server).scalesTsc() && cpuOf(server).hasSameTscRate(targetCpu))
                .findFirst()
                .map(server ->
                        new PlacementRefusal(
                                target.name(),
                                "has a different CPU clock rate (TSC), which %1$s shares but cannot scale, so a later migration there would change the guest's clock rate (exclude %1$s with placement.only)"
                                        .formatted(server.name()),
                                false));
    }

    private static CpuIdentity cpuOf(ServerView server) {
        return server.qemu().map(QemuInfo::cpu).orElse(CpuIdentity.UNKNOWN);
    }
}
