package dev.belay.qemu.disk;

import dev.belay.decision.Past;
import dev.belay.model.Adopted;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegMarks.Mark;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.UefiFiles;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * This server's legs of MIRRORED disks. They stay when the server reboots, and when nothing of the
 * VM runs here; the journal knows which server's are worth something. Beside them a mark says when
 * a leg alone is not the disk (safety.md 18). Blocks.
 */
public final class LegFiles {
    private static final Logger log = LoggerFactory.getLogger(LegFiles.class);

    private final LegPaths paths;
    private final LegMarks marks;
    private final QemuImg images;
    private final NewLegs made;
    private final UefiFiles uefi;
    private final EarlierLegs earlier;

    /** For changes that come from several threads at once; a disk that hangs holds up no others. */
    private final Map<VmName, Object> locks = new ConcurrentHashMap<>();

    public LegFiles(QemuSettings settings) {
        this(settings, CopyWatch.NONE);
    }

    LegFiles(QemuSettings settings, CopyWatch watch) {
        this.paths = new LegPaths(settings);
        this.marks = new LegMarks(paths);
        this.images = new QemuImg(settings, watch);
        this.uefi = settings.uefi();
        this.made = new NewLegs(paths, marks, images, ImportedDisks.of(settings), watch);
        this.earlier = new EarlierLegs(paths, marks, this::settle);
    }

    private boolean areAsLarge(VmName vm, List<DiskSpec> disks, List<Long> sizes) {
        for (var k = 0; k < disks.size(); k++) {
            if (!isAsLarge(paths.leg(vm, disks.get(k)), sizes.get(k))) {
                return false;
            }
        }
        return true;
    }

    private static boolean isAsLarge(Path leg, long size) {
        return Files.exists(leg) && leg.toFile().length() == size;
    }

    private static List<DiskSpec> mirrored(VmSpec spec) {
        return spec.disks().stream().filter(disk -> disk.kind() == DiskKind.MIRRORED).toList();
    }

    /**
     * Without the images of disks that are here: a guest that has run goes on from those alone, and
     * an image may be gone or lie on storage that is away.
     */
    public VmSpec withoutSpentImages(VmSpec spec) throws IOException {
        return LegMarks.isUnused(marks.of(spec.name()))
                ? spec
                : spec.withDisks(
                        spec.disks().stream()
                                .map(disk -> withoutSpent(spec.name(), disk))
                                .toList());
    }

    private DiskSpec withoutSpent(VmName vm, DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED && Files.exists(paths.leg(vm, disk))
                // One without an image needs a size.
                ? disk.withoutPath().withSizeMiB(Math.max(1, disk.sizeMiB()))
                : disk;
    }

    public LegPaths paths() {
        return paths;
    }

    // --- For a start ---------------------------------------------------------------------------

    /** Makes each leg the whole disk; those of a VM that never ran from their images. */
    public void makeReady(VmSpec spec, Epoch epoch, Past past) throws IOException {
        var disks = mirrored(spec);
        if (disks.isEmpty()) {
            return;
        }
        var vm = spec.name();
        earlier.makeWay(vm, epoch, past);
        refuseOlder(vm);
        var mark = marks.of(vm);
        boolean neverMade =
                disks.stream().noneMatch(disk -> Files.exists(paths.leg(vm, disk)))
                        && (past.fresh().isEmpty() || paths.legs(vm).isEmpty());
        if (!past.ran() && (neverMade || LegMarks.isUnused(mark))) {
            made.first(vm, epoch, disks);
            reserve(vm, disks);
            enrollCertificates(spec, past);
            return;
        }
        for (var disk : disks) {
            if (!past.fresh().contains(disk.name())) {
                refuseMissing(vm, disk);
            }
        }
        if (mark.isPresent()) {
            if (mark.get().kind() == Mark.Kind.FILLING) {
                throw new HypervisorException(
                        "The disks of "
                                + vm
                                + " on this server are incomplete because their sync was interrupted. The VM was not started; start it on the server where it last ran.",
                        true);
            }
            settle(vm, mark.get());
        }
        marks.begin(vm, epoch);
        marks.touched(vm);
        made.later(vm, disks.stream().filter(disk -> past.fresh().contains(disk.name())).toList());
        made.enlarge(vm, disks);
        reserve(vm, disks);
        enrollCertificates(spec, past);
    }

    /**
     * New Secure Boot variables get the current certificates; existing or restored ones only on
     * request.
     */
    private void enrollCertificates(VmSpec spec, Past past) throws IOException {
        for (var disk : spec.disks()) {
            boolean isNew = !past.ran() || past.fresh().contains(disk.name());
            if (disk.isFlash()
                    && (spec.secureBoot2023()
                            || (isNew
                                    && disk.path()
                                            .equals(
                                                    Optional.of(
                                                            uefi.firstVariables().toString()))))) {
                UefiVariables.enroll(paths.leg(spec.name(), disk));
            }
        }
    }

    /** Enlarges the files of a running VM. Whoever has them open still sees the old size. */
    public void enlarge(VmSpec spec) throws IOException {
        made.enlarge(spec.name(), mirrored(spec));
        reserve(spec.name(), mirrored(spec));
    }

    /** A thin copy is better than a VM that is down or has no mirror. */
    private void reserve(VmName vm, List<DiskSpec> disks) {
        for (var disk : disks) {
            try {
                LegRoom.reserve(images, paths.leg(vm, disk), disk)
                        .ifPresent(why -> log.warn("A disk of {} stays thin. {}", vm, why));
            } catch (IOException | HypervisorException e) {
                log.warn("A disk of {} stays thin", vm, e);
            }
        }
    }

    /** Wherever such a disk should be and is not, its image would be an older state of it. */
    private void refuseMissing(VmName vm, DiskSpec disk) {
        var leg = paths.leg(vm, disk);
        if (!Files.exists(leg)) {
            throw new HypervisorException(
                    "Disk '%s' of %s is missing from %s, so the VM cannot start on this server. Check that the file system is mounted, or restore the file; the VM then starts automatically. If the file is lost, another server may have an older copy in the same directory. If there is no usable copy, delete and recreate the VM."
                            .formatted(disk.name(), vm, leg),
                    true);
        }
    }

    /**
     * Returns the complete disk files of a stopped VM, by disk name. Nothing of the VM may run
     * here.
     */
    public Map<String, Path> atRest(VmSpec spec, Past past) throws IOException {
        var vm = spec.name();
        var files =
                mirrored(spec).stream()
                        .collect(Collectors.toMap(DiskSpec::name, disk -> paths.leg(vm, disk)));
        var mark = marks.of(vm);
        if (!earlier.isOwn(vm, past)
                || Files.exists(paths.setBackFile(vm))
                || mark.filter(m -> m.kind() != Mark.Kind.OVERLAID).isPresent()
                || !files.values().stream().allMatch(Files::exists)) {
            throw new HypervisorException(
                    "%s does not have a complete, up-to-date copy of every disk of '%s'. Newly added or inherited disks appear there at the next start. See: belay vm disks %2$s"
                            .formatted(paths.root(), vm),
                    true);
        }
        if (mark.isPresent()) {
            settle(vm, mark.get());
        }
        return files;
    }

    /** A guest may write to them from here on. */
    public void inUse(VmName vm) throws IOException {
        marks.touched(vm);
        marks.used(vm);
        if (LegMarks.isUnused(marks.of(vm))) {
            marks.remove(vm);
        }
    }

    /**
     * What {@link LegPaths#active} and {@link LegPaths#hidden} hold goes into the leg, however
     * often it is tried.
     */
    private void settle(VmName vm, Mark mark) throws IOException {
        var left = new TreeSet<>(mark.disks());
        for (var disk : mark.disks()) {
            takeIn(vm, disk, mark.epoch());
            left.remove(disk);
            marks.put(vm, new Mark(mark.kind(), mark.epoch(), List.copyOf(left)));
        }
        marks.remove(vm);
        paths.removeOverlays(vm);
    }

    private void takeIn(VmName vm, String disk, Epoch epoch) throws IOException {
        var overlays = List.of(paths.active(vm, disk, epoch), paths.hidden(vm, disk, epoch));
        if (!Files.exists(paths.leg(vm, disk)) && overlays.stream().noneMatch(Files::exists)) {
            // Taken away from the VM, and removed by an operator. Its own were looked for before.
            return;
        }
        for (var file : overlays) {
            if (!Files.exists(file)) {
                throw new HypervisorException(
                        "The latest writes to disk '"
                                + disk
                                + "' of "
                                + vm
                                + " are in "
                                + file
                                + ", which is missing. The VM was not started. Restore the file. Only if it is permanently lost and you accept an older state of the disk, delete "
                                + paths.markFile(vm)
                                + ".",
                        false);
            }
        }
        images.requireOverlayOf(disk, overlays.getFirst(), overlays.getLast(), "qcow2");
        images.requireOverlayOf(disk, overlays.getLast(), paths.leg(vm, disk), "raw");
        for (var file : overlays) {
            images.commit(disk, file);
        }
        DurableFile.force(paths.leg(vm, disk), StandardOpenOption.WRITE);
    }

    // --- For a secondary -----------------------------------------------------------------------

    /**
     * Legs that are worth nothing until {@link #filled}. Once they were filled for an epoch, they
     * may be the newest there are: an order that comes so late is refused.
     *
     * @param overlaid with fresh overlays
     * @return whose bytes they still hold, so that only what has changed since has to be copied;
     *     empty: nobody knows how old their bytes are, or they are new, and zero
     */
    Optional<Epoch> makeAnew(VmSpec spec, Epoch epoch, Past past, boolean overlaid)
            throws IOException {
        var vm = spec.name();
        var disks = mirrored(spec);
        if (disks.isEmpty()) {
            return Optional.empty();
        }
        earlier.makeWay(vm, epoch, past);
        marks.begin(vm, epoch);
        var filled = marks.filled(vm);
        if (filled.filter(before -> !epoch.isAfter(before)).isPresent()) {
            throw new HypervisorException(
                    "The disks of %s on this server were already in sync at epoch %s, so the sync request for epoch %s is stale. Nothing was changed."
                            .formatted(vm, filled.get(), epoch),
                    true);
        }
        // Before anything is touched: an image that cannot be read any more may be why a leg is
        // needed.
        var sizes = new ArrayList<Long>();
        for (var disk : disks) {
            sizes.add(
                    spec.adopted()
                            .filter(_ -> disk.isFlash())
                            .map(Adopted::flashBytes)
                            .orElseGet(() -> size(vm, disk)));
        }
        var base =
                areAsLarge(vm, disks, sizes)
                        ? marks.base(vm, Files.exists(paths.flushCounter(vm)))
                        : Optional.<Epoch>empty();
        takeInOthers(vm, disks);
        marks.put(
                vm,
                new Mark(Mark.Kind.FILLING, epoch, disks.stream().map(DiskSpec::name).toList()));
        marks.touched(vm);
        marks.used(vm);
        marks.trust(vm);
        paths.removeOverlays(vm);
        for (var k = 0; k < disks.size(); k++) {
            var disk = disks.get(k);
            var leg = paths.leg(vm, disk);
            if (!isAsLarge(leg, sizes.get(k))) {
                if (Files.exists(leg) && Files.size(leg) > sizes.get(k)) {
                    log.warn(
                            "{} was larger than the VM specification allows and is being recreated. To grow a disk, use belay vm change",
                            leg);
                    Files.delete(leg);
                }
                LegRoom.setLength(leg, disk, sizes.get(k));
            }
            // What is the same there will not be written again, and may be in memory only.
            DurableFile.force(leg, StandardOpenOption.WRITE);
            if (overlaid) {
                images.overlay(disk, paths.hidden(vm, disk, epoch), leg, "raw");
                images.overlay(
                        disk,
                        paths.active(vm, disk, epoch),
                        paths.hidden(vm, disk, epoch),
                        "qcow2");
            }
        }
        reserve(vm, disks);
        DurableFile.force(paths.folder(vm));
        return base;
    }

    /**
     * Returns the size for a second copy, without the disk's image where possible: that may be long
     * gone.
     */
    private long size(VmName vm, DiskSpec disk) {
        long stated = disk.sizeMiB() * QemuImg.MIB;
        long here = paths.leg(vm, disk).toFile().length();
        if (stated > 0 && stated == here) {
            return stated;
        }
        if (disk.path().map(Path::of).filter(image -> !Files.isReadable(image)).isEmpty()) {
            return images.size(disk);
        }
        if (disk.isFlash() && here == 0) {
            return uefi.firstVariables().toFile().length();
        }
        if (stated == 0 && here == 0) {
            throw new HypervisorException(
                    "The size of disk '%s' is unknown on this server because its image %s is missing. Restore the image, or stop the VM and replace 'image' with 'sizeMiB' in its file (belay vm disks shows the size)."
                            .formatted(disk.name(), disk.path().orElseThrow()),
                    true);
        }
        return stated > 0 ? stated : here;
    }

    /** A disk that was taken away from the VM may come back to it, and has to be whole then. */
    private void takeInOthers(VmName vm, List<DiskSpec> disks) throws IOException {
        var names = disks.stream().map(DiskSpec::name).toList();
        var mark = marks.of(vm);
        if (mark.filter(m -> m.kind() == Mark.Kind.OVERLAID).isPresent()) {
            for (var disk : mark.get().disks()) {
                if (!names.contains(disk)) {
                    takeIn(vm, disk, mark.get().epoch());
                }
            }
        }
    }

    /** In lockstep, or mirrored: each leg is the whole disk from here on. Any thread. */
    public void filled(VmName vm, Epoch epoch) throws IOException {
        synchronized (lock(vm)) {
            if (marks.isMarked(vm, Mark.Kind.FILLING, epoch)) {
                marks.untouched(vm, epoch);
                marks.noteFilled(vm, epoch);
                marks.remove(vm);
            }
        }
    }

    private Object lock(VmName vm) {
        return locks.computeIfAbsent(vm, _ -> new Object());
    }

    /** Whether the secondary of this epoch was never seen in lockstep. */
    public boolean isFilling(VmName vm, Epoch epoch) throws IOException {
        return marks.isMarked(vm, Mark.Kind.FILLING, epoch);
    }

    /**
     * From here on these disks' legs alone are not the disks; on the disk when this returns.
     *
     * @return these, and those that an earlier attempt marked and {@link #writtenBack} did not
     *     unmark yet
     */
    public List<String> overlaid(VmName vm, Epoch epoch, List<String> disks) throws IOException {
        synchronized (lock(vm)) {
            var marked = overlaid(vm, epoch);
            var all = new TreeSet<>(marked);
            all.addAll(disks);
            if (all.size() > marked.size()) {
                // Durable with the mark.
                Files.deleteIfExists(paths.baseFile(vm));
                marks.put(vm, new Mark(Mark.Kind.OVERLAID, epoch, List.copyOf(all)));
            }
            return List.copyOf(all);
        }
    }

    private List<String> overlaid(VmName vm, Epoch epoch) throws IOException {
        return marks.of(vm)
                .filter(m -> m.kind() == Mark.Kind.OVERLAID && m.epoch().equals(epoch))
                .map(Mark::disks)
                .orElse(List.of());
    }

    /**
     * The disk's overlays are written back, and its leg is the whole disk again. Before the guest
     * writes anything into it: at the next start the overlays would be written over that.
     */
    public void writtenBack(VmName vm, Epoch epoch, DiskSpec disk) throws IOException {
        synchronized (lock(vm)) {
            var left = new TreeSet<>(overlaid(vm, epoch));
            if (!left.remove(disk.name())) {
                return;
            }
            DurableFile.force(paths.leg(vm, disk), StandardOpenOption.WRITE);
            if (left.isEmpty()) {
                marks.remove(vm);
            } else {
                marks.put(vm, new Mark(Mark.Kind.OVERLAID, epoch, List.copyOf(left)));
            }
        }
    }

    // --- Clearing away -------------------------------------------------------------------------

    /** Deletes this epoch's overlays, unless they are part of the disk. */
    public void discard(VmSpec spec, Epoch epoch) throws IOException {
        if (!marks.isMarked(spec.name(), Mark.Kind.OVERLAID, epoch)) {
            for (var disk : mirrored(spec)) {
                Files.deleteIfExists(paths.active(spec.name(), disk, epoch));
                Files.deleteIfExists(paths.hidden(spec.name(), disk, epoch));
            }
        }
    }

    /**
     * Deletes all VMs' overlays that are no part of a disk; legs stay, they are the users' data,
     * and so does what is not ours. Whatever is wrong with one folder keeps no server from being
     * clean: an overlay that is left over is in nobody's way.
     */
    public void sweep() throws IOException {
        vms().forEach(this::sweep);
    }

    private List<VmName> vms() throws IOException {
        var vms = new ArrayList<VmName>();
        for (var folder : paths.folders()) {
            paths.vmOf(folder)
                    .filter(name -> folder.equals(paths.folder(name)))
                    .ifPresentOrElse(
                            vms::add,
                            () -> log.debug("{} does not belong to a VM; ignoring it", folder));
        }
        return vms;
    }

    /**
     * Notes of all legs that they are older than the journal knows, also of those that were set
     * aside when that was: an heir may have taken them since.
     */
    public void distrustAll() throws IOException {
        for (var folder : paths.folders()) {
            if (paths.vmOf(folder).isPresent()) {
                LegMarks.distrust(folder);
            }
        }
    }

    private void refuseOlder(VmName vm) {
        var note = paths.setBackFile(vm);
        if (Files.exists(note)) {
            throw new HypervisorException(
                    "This server was rolled back to a backup or snapshot, including the disks of %s. The VM was not started here; a server with newer disks can start it. Only if there is none and you accept the older data, delete %s."
                            .formatted(vm, note),
                    true);
        }
    }

    /** Sets aside all legs: they are of VMs of an earlier cluster. */
    public void leaveAll() throws IOException {
        for (var folder : paths.folders()) {
            var vm = paths.vmOf(folder);
            if (vm.isPresent()) {
                earlier.leave(vm.get(), folder);
            }
        }
    }

    /**
     * What others go on with is copied here anew after the next boot only where it has changed.
     * Once nothing runs here any more, and before the machine is shut down.
     */
    public void sync() throws IOException {
        for (var vm : vms()) {
            try {
                marks.sync(vm);
            } catch (IOException e) {
                log.warn(
                        "Disk copies in {} will need a comparison or a full resync: {}",
                        paths.folder(vm),
                        e.getMessage());
            }
        }
    }

    private void sweep(VmName vm) {
        try {
            if (marks.of(vm).filter(m -> m.kind() == Mark.Kind.OVERLAID).isEmpty()) {
                paths.removeOverlays(vm);
            }
        } catch (IOException e) {
            log.warn(
                    "Cannot scan {}: {}. Its contents are left untouched. The VM cannot start from this directory until its mark.json is readable; other VMs are not affected.",
                    paths.folder(vm),
                    e.getMessage());
        }
    }

    /** Whether something can be written to the legs' disk now, within that time. */
    public boolean canWrite(Duration limit) {
        return DiskWatch.works(paths.root(), limit);
    }
}
