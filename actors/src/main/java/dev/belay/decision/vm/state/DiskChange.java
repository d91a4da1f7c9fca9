package dev.belay.decision.vm.state;

import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.model.Desired;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a new specification does to the disks whose bytes Belay keeps. A disk is known by its name:
 * one that is taken away and comes back goes on with what it held, and the VM starts only where the
 * newest bytes of all its disks are.
 */
public final class DiskChange {
    private final Vm vm;
    private final VmSpec wish;
    private final List<String> fresh;
    private final List<String> unwritten;
    private final List<Remains> kept;

    /**
     * The servers with the newest bytes of all disks. Empty: any server will do, as there are no
     * bytes yet.
     */
    private Optional<Set<ServerName>> newest;

    private Optional<String> refusal = Optional.empty();

    private DiskChange(Vm vm, VmSpec wish) {
        this.vm = vm;
        this.wish = wish;
        fresh = new ArrayList<>(vm.past().fresh());
        unwritten = unwritten(vm);
        kept = new ArrayList<>(vm.past().kept());
        newest = Optional.of(vm.legs()).filter(legs -> !legs.isEmpty() && keepsSome());
        for (var disk : mirrored(vm.spec())) {
            find(wish, disk.name()).ifPresentOrElse(to -> compare(disk, to), () -> take(disk));
        }
        for (var disk : mirrored(wish)) {
            if (find(vm.spec(), disk.name()).isEmpty()) {
                add(disk);
            }
        }
    }

    /**
     * The VM with its new specification. No rule is checked here, as this is part of the VM's
     * history.
     */
    static Vm apply(Vm vm, VmSpec wish) {
        var change = new DiskChange(vm, wish);
        return vm.changed(
                wish, change.newest.orElse(Set.of()), vm.past().with(change.fresh, change.kept));
    }

    /** Why the disks cannot become these, in a sentence. */
    public static Optional<String> refusal(Vm vm, VmSpec wish) {
        var change = new DiskChange(vm, wish);
        return change.refusal.or(change::nowhere);
    }

    /** A new VM as if it had the disks of an earlier one. */
    public static Vm withDisksOf(Vm vm, Remains remains, Optional<VmName> from) {
        return vm.changed(
                vm.spec().withDisks(remains.disks()),
                remains.newest(),
                from.map(other -> vm.past().heirTo(other, remains))
                        .orElseGet(() -> vm.past().heirTo(remains)));
    }

    /** Disowns all existing disk copies, so that the next start makes new ones (safety.md 29). */
    static Vm reverted(Vm vm) {
        var past = new Past(vm.epoch(), false).with(List.of(), remains(vm));
        return vm.changed(vm.wish().revert().orElseThrow().spec(), Set.of(), past)
                .desiring(Desired.STOPPED, false);
    }

    /** What is left when the VM is deleted, the latest first. */
    public static List<Remains> remains(Vm vm) {
        var disks =
                mirrored(vm.spec()).stream()
                        .filter(disk -> !unwritten(vm).contains(disk.name()))
                        .toList();
        // Without any start the other VM's disks are still under its name. A start that failed may
        // have taken them over; whoever asks for them looks where the files are.
        boolean untouched =
                vm.past().legacy().isPresent() && !vm.epoch().isAfter(vm.past().before());
        return disks.isEmpty() || vm.legs().isEmpty() || untouched
                ? vm.past().kept()
                : Stream.concat(
                                Stream.of(
                                        new Remains(
                                                disks,
                                                vm.legs(),
                                                vm.past().own(vm.epoch()),
                                                false)),
                                vm.past().kept().stream())
                        .toList();
    }

    /**
     * New disks that no guest can have written to. Where all are new, nothing but a run with them
     * tells where the newest bytes are, also one whose start was never answered.
     */
    private static List<String> unwritten(Vm vm) {
        var fresh = vm.past().fresh();
        boolean mayHaveRun =
                !vm.legs().isEmpty()
                        && vm.spec().disks().stream().noneMatch(d -> d.kind() == DiskKind.LOCAL)
                        && mirrored(vm.spec()).stream().allMatch(d -> fresh.contains(d.name()));
        return mayHaveRun ? List.of() : fresh;
    }

    private static List<DiskSpec> mirrored(VmSpec spec) {
        return spec.mirroredDisks().stream().map(spec.disks()::get).toList();
    }

    private static Optional<DiskSpec> find(VmSpec spec, String name) {
        return mirrored(spec).stream().filter(disk -> disk.name().equals(name)).findFirst();
    }

    /** Whether a disk stays that may have bytes, or is a file on one server. */
    private boolean keepsSome() {
        return wish.disks().stream()
                .anyMatch(disk ->
                        disk.kind() == DiskKind.MIRRORED
                                ? find(vm.spec(), disk.name()).isPresent()
                                : disk.kind() == DiskKind.LOCAL
                                        && vm.spec().disks().stream()
                                                .filter(old -> old.kind() == DiskKind.LOCAL)
                                                .anyMatch(old -> old.path().equals(disk.path())));
    }

    private void take(DiskSpec disk) {
        fresh.remove(disk.name());
        if (!unwritten.contains(disk.name()) && !vm.legs().isEmpty()) {
            kept.addFirst(new Remains(List.of(disk), vm.legs(), vm.past().own(vm.epoch()), true));
        }
    }

    private void add(DiskSpec disk) {
        var old =
                kept.stream()
                        .filter(remains -> remains.taken() && vm.past().owns(remains.last()))
                        .filter(remains -> remains.disks().getFirst().name().equals(disk.name()))
                        .findFirst();
        if (old.isEmpty()) {
            fresh.add(disk.name());
            return;
        }
        kept.remove(old.get());
        compare(old.get().disks().getFirst(), disk);
        var there = new HashSet<>(old.get().newest());
        newest.ifPresent(there::retainAll);
        if (there.isEmpty() && disk.isTpm()) {
            // This disk cannot get another name.
            fresh.add(disk.name());
            return;
        }
        if (there.isEmpty()) {
            refuse(
                    "Disk '%s' was removed when its up-to-date copy was on %s, but the other disks are now on %s. Give the new disk a different name"
                            .formatted(
                                    disk.name(),
                                    words(old.get().newest()),
                                    words(newest.orElse(Set.of()))));
        }
        newest = Optional.of(there);
    }

    private void compare(DiskSpec from, DiskSpec to) {
        if (vm.legs().isEmpty() || unwritten.contains(to.name())) {
            return;
        }
        if (to.sizeMiB() < from.sizeMiB()) {
            refuse(
                    "Disk '%s' is %d MiB and contains data, so it cannot be shrunk"
                            .formatted(from.name(), from.sizeMiB()));
        }
        if (to.path().isPresent() && !to.path().equals(from.path())) {
            refuse(
                    "Disk '%s' contains data, so its source image cannot be changed%s. To create a new disk, use a different name; the old disk's files are kept"
                            .formatted(
                                    from.name(),
                                    from.path().map(path -> " from " + path).orElse("")));
        }
    }

    private void refuse(String why) {
        if (refusal.isEmpty()) {
            refusal = Optional.of(why);
        }
    }

    /** Why the VM would wait for ever: it may not run where the newest bytes of its disks are. */
    private Optional<String> nowhere() {
        return newest.filter(servers ->
                        !servers.isEmpty() && servers.stream().noneMatch(wish.placement()::allows))
                .map(servers ->
                        "The VM's up-to-date disks are on %s, which placement.only excludes"
                                .formatted(words(servers)));
    }

    private static String words(Set<ServerName> servers) {
        return servers.stream()
                .map(ServerName::value)
                .sorted()
                .collect(Collectors.joining(" and "));
    }
}
