package dev.belay.decision.vm.fit;

import dev.belay.decision.Component.Health;
import dev.belay.decision.Component.Kind;
import dev.belay.decision.CpuIdentity;
import dev.belay.decision.Qemu;
import dev.belay.decision.QemuVersions;
import dev.belay.decision.cluster.ClusterView;
import dev.belay.decision.cluster.ClusterView.ServerView;
import dev.belay.decision.server.ServerExplanation;
import dev.belay.decision.vm.state.Refusal;
import dev.belay.decision.vm.state.Vm;
import dev.belay.model.DiskKind;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Whether a second server can take a running VM: it gets what the first one's QEMU sends of itself,
 * which only the same QEMU certainly understands, and the guest goes on there on the CPU that it
 * knows. A copy of its disks any server can have.
 */
public final class PairFit {
    /**
     * The secondary keeps the guest's memory twice: as it is, and as it was at the last checkpoint.
     */
    private static final int COPIES_OF_MEMORY = 2;

    private PairFit() {}

    /** How much memory the second server has to keep for the VM. */
    public static int secondaryMiB(VmSpec spec, PairPurpose purpose) {
        return switch (purpose) {
            case LOCKSTEP -> COPIES_OF_MEMORY * spec.memoryMiB();
            case MIRROR -> 0;
            case MIGRATION -> spec.memoryMiB();
        };
    }

    /** Whether any server looks able to take the VM for this purpose. */
    public static boolean mayTake(Vm vm, PairPurpose purpose, RunRight right, ClusterView view) {
        return candidates(vm, purpose, view, right, List.of()).findAny().isPresent();
    }

    /** The servers that look able to take the VM for this purpose, the best first. */
    public static Stream<ServerView> candidates(
            Vm vm, PairPurpose purpose, ClusterView view, RunRight right, List<Refusal> asked) {
        var here = view.server(right.server());
        if (first(purpose, right.server(), here).isPresent()) {
            return Stream.empty();
        }
        Predicate<ServerView> takesIt =
                server -> refusal(vm, purpose, view, here.orElseThrow(), server, asked).isEmpty();
        var others =
                Candidates.sorted(vm.spec(), view)
                        .filter(server -> !server.name().equals(right.server()))
                        .toList();
        var fit = others.stream().filter(takesIt).toList();
        // A server in quarantine is better than none.
        return fit.isEmpty()
                ? others.stream()
                        .filter(ServerView::quarantined)
                        .map(ServerView::released)
                        .filter(takesIt)
                : fit.stream();
    }

    public static List<Refusal> refusals(
            Vm vm, PairPurpose purpose, ClusterView view, RunRight right, List<Refusal> asked) {
        var here = view.server(right.server());
        return first(purpose, right.server(), here)
                .map(List::of)
                .orElseGet(() ->
                        view.servers().stream()
                                .filter(server -> !server.name().equals(right.server()))
                                .sorted(Comparator.comparing(server -> server.name().value()))
                                .flatMap(server ->
                                        refusal(
                                                vm,
                                                purpose,
                                                view,
                                                here.orElseThrow(),
                                                server,
                                                asked)
                                                .stream())
                                .toList());
    }

    /**
     * @param here the server on which it runs
     */
    public static Optional<Refusal> refusal(
            Vm vm,
            PairPurpose purpose,
            ClusterView view,
            ServerView here,
            ServerView server,
            List<Refusal> asked) {
        int needed = secondaryMiB(vm.spec(), purpose);
        return elsewhere(vm, purpose, server)
                .or(() ->
                        Candidates.refusal(
                                vm,
                                needed,
                                isOnlyMirror(vm, purpose, view)
                                        ? server.withLacks(Map.of(vm.spec().name(), ""))
                                        : server,
                                asked))
                .or(() -> second(vm.spec(), purpose, here, server))
                .or(() -> unsafeScaling(vm.spec(), purpose, view.servers(), here, server))
                .or(() -> tooSick(vm, purpose, here, server))
                .or(() ->
                        view.disarming()
                                .map(off -> new Refusal(server.name(), off.inWords(), false)))
                .or(() -> VmPriority.leftTo(vm.spec(), needed, server, view));
    }

    /**
     * With no third server to choose, a copy is worth having even where libvirt cannot start the
     * VM.
     */
    private static boolean isOnlyMirror(Vm vm, PairPurpose purpose, ClusterView view) {
        return purpose == PairPurpose.MIRROR
                && vm.spec().adopted().isPresent()
                && view.servers().size() == 2;
    }

    /** Only where the VM is to go on it needs all of itself. */
    private static Optional<Refusal> elsewhere(Vm vm, PairPurpose purpose, ServerView server) {
        return vm.place()
                .filter(place -> purpose != PairPurpose.MIRROR && !place.equals(server.name()))
                .map(place ->
                        new Refusal(
                                server.name(), "the VM is migrating to server " + place, false));
    }

    /**
     * Why a second server is too sick to help: the disk that is to get a copy has failed, or the VM
     * is to leave for a sick part and would be as badly off there.
     */
    static Optional<Refusal> tooSick(
            Vm vm, PairPurpose purpose, ServerView here, ServerView other) {
        var worst = other.sick(vm.spec());
        if (worst.isEmpty()) {
            return Optional.empty();
        }
        var disk =
                other.sick(Kind.DISK)
                        .filter(part -> part.health() == Health.FAILED && vm.spec().isMirrored());
        if (disk.isPresent()) {
            return disk.map(part -> new Refusal(other.name(), ServerExplanation.sick(part), false));
        }
        boolean isForSickness =
                purpose == PairPurpose.MIGRATION
                        && here.maintenance().isEmpty()
                        && here.sick(vm.spec()).isPresent();
        return worst.filter(_ -> isForSickness && !isBetter(vm, here, other))
                .map(part ->
                        new Refusal(
                                other.name(),
                                "also unhealthy: " + ServerExplanation.sick(part),
                                false));
    }

    static boolean isBetter(Vm vm, ServerView here, ServerView other) {
        return Candidates.sickness(vm.spec(), other).compareTo(Candidates.sickness(vm.spec(), here))
                < 0;
    }

    /**
     * Whether the mirror has all disks of the VM. One daemon serves them all, so they fail
     * together, and the guest needs each of them elsewhere.
     */
    public static boolean isMirrorEnough(Vm vm) {
        return vm.spec().disks().stream().allMatch(disk -> disk.kind() == DiskKind.MIRRORED);
    }

    /**
     * What speaks against the server on which the VM runs, and so against every second one.
     *
     * @param server empty: not known here, and so not what fits it
     */
    static Optional<Refusal> first(
            PairPurpose purpose, ServerName name, Optional<ServerView> server) {
        return server.map(known -> unfit(purpose, known))
                .orElse(Optional.of("the server's status is not known yet"))
                .map(why -> new Refusal(name, "the VM is running there, but " + why, false));
    }

    /** What speaks against {@code second} for a VM that runs on {@code first}. */
    static Optional<Refusal> second(
            VmSpec spec, PairPurpose purpose, ServerView first, ServerView second) {
        if (spec.runsOnXen()) {
            return Optional.of(
                    new Refusal(second.name(), "Xen guests cannot be live-migrated", false));
        }
        return unfit(purpose, second)
                .or(() ->
                        purpose == PairPurpose.MIRROR
                                ? Optional.empty()
                                : unlike(spec, purpose, first, second))
                .map(why -> new Refusal(second.name(), why, false));
    }

    private static Optional<String> unfit(PairPurpose purpose, ServerView server) {
        if (purpose == PairPurpose.MIRROR) {
            return Optional.empty();
        }
        if (server.qemu().isEmpty()) {
            return Optional.of("the server has not reported its QEMU version yet");
        }
        return purpose == PairPurpose.LOCKSTEP ? server.qemu().get().unproven() : Optional.empty();
    }

    private static Optional<String> unlike(
            VmSpec spec, PairPurpose purpose, ServerView first, ServerView second) {
        var one = first.qemu().orElseThrow();
        var other = second.qemu().orElseThrow();
        if (spec.adopted().isPresent()) {
            // libvirt pins the machine type, and refuses to start a target that lacks the CPU
            // model.
            return spec.hardware()
                    .cpu()
                    .filter(_ ->
                            !CpuIdentity.parse(one.cpu())
                                    .host()
                                    .equals(CpuIdentity.parse(other.cpu()).host()))
                    .map(_ ->
                            "has other CPU features than %s, and the VM uses the host's CPU (choose a named CPU model in libvirt)"
                                    .formatted(first.name()));
        }
        boolean isMigration = purpose == PairPurpose.MIGRATION;
        boolean isUpgrade = isMigration && QemuVersions.isNewer(other.version(), one.version());
        if (!isUpgrade && !one.version().equals(other.version())) {
            return Optional.of(
                    "has QEMU %s but %s has %s, and %s"
                            .formatted(
                                    other.version(),
                                    first.name(),
                                    one.version(),
                                    isMigration
                                            ? "a VM cannot migrate to an older version"
                                            : "the versions must match"));
        }
        var model = spec.hardware().cpu().orElseGet(() -> CpuIdentity.parse(one.cpu()).model());
        if (!QemuVersions.canMigrate(one.version(), other.version(), model)) {
            return Optional.of(
                    "has QEMU %s but %s has %s, and CPU model %s may differ between them (stop and start the VM instead)"
                            .formatted(other.version(), first.name(), one.version(), model));
        }
        // A newer QEMU has a newer default type, but the VM keeps its own.
        if (!isUpgrade && !one.machine().equals(other.machine())) {
            return Optional.of(
                    "uses machine type %s but %s uses %s, and the types must match (belay.qemu.machine)"
                            .formatted(other.machine(), first.name(), one.machine()));
        }
        if (!one.accelerator().equals(other.accelerator())) {
            return Optional.of(
                    "uses accelerator %s but %s uses %s, and the accelerators must match (belay.qemu.accel, /dev/kvm)"
                            .formatted(other.accelerator(), first.name(), one.accelerator()));
        }
        // The guest has looked at its CPU once, and would go on with another one.
        var here = CpuIdentity.parse(one.cpu());
        var target = CpuIdentity.parse(other.cpu());
        var there = isMigration ? target.receivingFrom(here) : target;
        return spec.hardware()
                .cpu()
                .map(cpu -> there.differenceFrom(here, first.name(), cpu))
                .orElseGet(() -> there.differenceFrom(here, first.name()))
                .or(() ->
                        there.lackingFlags(spec.hardware().flags())
                                .map("lacks the VM's CPU flags "::concat));
    }

    /**
     * A guest keeps its first TSC rate, but only servers' rates are compared. It must therefore not
     * reach a server from which it could continue to one that cannot scale.
     */
    static Optional<Refusal> unsafeScaling(
            VmSpec spec,
            PairPurpose purpose,
            Collection<ServerView> servers,
            ServerView source,
            ServerView target) {
        if (purpose != PairPurpose.MIGRATION || spec.adopted().isPresent()) {
            return Optional.empty();
        }
        var there = cpu(target);
        return servers.stream()
                .filter(_ -> there.scalesTsc() && !there.hasRateOf(cpu(source)))
                .filter(server -> spec.placement().allows(server.name()))
                .filter(server -> !cpu(server).scalesTsc() && cpu(server).hasRateOf(there))
                .findFirst()
                .map(server ->
                        new Refusal(
                                target.name(),
                                "has another CPU clock rate (TSC), which %1$s shares but cannot scale, so a later move there would upset the guest's clock (exclude %1$s with placement.only)"
                                        .formatted(server.name()),
                                false));
    }

    private static CpuIdentity cpu(ServerView server) {
        return CpuIdentity.parse(server.qemu().map(Qemu::cpu).orElse(CpuIdentity.DEFAULT_MODEL));
    }
}
