package dev.belay.qemu.disk;

import dev.belay.decision.Past;
import dev.belay.decision.Past.Legacy;
import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.disk.LegMarks.Mark;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What earlier VMs left where a VM of the same name has its legs. It is the users' data, also when
 * they deleted the VM: it is set aside for a new one, and comes back for an heir. Blocks.
 */
final class EarlierLegs {
    private static final Logger log = LoggerFactory.getLogger(EarlierLegs.class);

    interface Settle {
        void takeIn(VmName vm, Mark mark) throws IOException;
    }

    private final LegPaths paths;
    private final LegMarks marks;
    private final Settle settle;

    EarlierLegs(LegPaths paths, LegMarks marks, Settle settle) {
        this.paths = paths;
        this.marks = marks;
        this.settle = settle;
    }

    /** The VM's folder holds nothing but its own from here on. */
    void makeWay(VmName vm, Epoch epoch, Past past) throws IOException {
        boolean inherits = !past.heirTo().isEmpty() || past.legacy().isPresent();
        if (Files.exists(paths.folder(vm)) && (!isOwn(vm, past) || (inherits && isBare(vm)))) {
            setAside(vm, paths.aside(vm, epoch));
        }
        if (!Files.exists(paths.folder(vm)) && !past.heirTo().isEmpty()) {
            bringBack(vm, past);
        }
        if (!Files.exists(paths.folder(vm)) && past.legacy().isPresent()) {
            takeOver(vm, epoch, past.before(), past.legacy().get());
        }
    }

    /**
     * The disks of a VM of another name become this one's. On their way they lie under a name that
     * tells whose they will be: whoever dies in the middle goes on from there.
     */
    private void takeOver(VmName vm, Epoch epoch, Epoch before, Legacy legacy) throws IOException {
        var coming = paths.comingSince(vm, before, legacy.vm());
        if (coming.isEmpty()) {
            var old = find(legacy);
            if (old.isEmpty()) {
                return;
            }
            coming = Optional.of(paths.coming(vm, epoch, legacy.vm()));
            Files.move(old.get(), coming.get(), StandardCopyOption.ATOMIC_MOVE);
        }
        LegMarks.beginAnew(coming.get(), epoch);
        Files.move(coming.get(), paths.folder(vm), StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
        log.info("{} is reusing the disks of former VM '{}'", vm, legacy.vm());
    }

    private Optional<Path> find(Legacy legacy) throws IOException {
        var folders = new ArrayList<>(paths.asides(legacy.vm()));
        folders.add(paths.folder(legacy.vm()));
        for (var folder : folders) {
            if (LegMarks.since(folder).filter(legacy::began).isPresent()) {
                return Optional.of(folder);
            }
        }
        return Optional.empty();
    }

    boolean isOwn(VmName vm, Past past) throws IOException {
        return marks.since(vm).map(past::owns).orElse(past.ran());
    }

    /** Left by a removal that was cut short: whose it was is not known, and nothing is in it. */
    private boolean isBare(VmName vm) throws IOException {
        var mark = marks.of(vm);
        return marks.since(vm).isEmpty()
                && paths.legs(vm).isEmpty()
                && (mark.isEmpty() || LegMarks.isUnused(mark));
    }

    private void setAside(VmName vm, Path aside) throws IOException {
        var mark = marks.of(vm);
        var copies = LegMarks.isUnused(mark) ? mark.get().disks() : List.<String>of();
        if (isBare(vm) || (LegMarks.isUnused(mark) && copies.containsAll(paths.legs(vm)))) {
            // Copies of an image.
            remove(vm, copies);
            if (!Files.exists(paths.folder(vm))) {
                return;
            }
        }
        var state = takenIn(vm, mark);
        move(paths.folder(vm), aside);
        log.warn(
                "Disks of former VM '{}' were moved to {}{}. Remove them when they are no longer needed",
                vm,
                aside,
                state);
    }

    /** A new cluster waits for no file that cannot be read. */
    private void setAsideAnyhow(VmName vm, Path aside) throws IOException {
        try {
            setAside(vm, aside);
        } catch (IOException e) {
            log.warn(
                    "Moving the disks of former VM '{}' to {} unchanged: {}",
                    vm,
                    aside,
                    e.getMessage());
            move(paths.folder(vm), aside);
        }
    }

    private void move(Path folder, Path aside) throws IOException {
        Files.move(folder, aside, StandardCopyOption.ATOMIC_MOVE);
        DurableFile.force(paths.root());
    }

    /**
     * Sets aside what VMs of an earlier cluster left, for good: epochs begin anew in a new cluster,
     * so one that was noted there would be taken for one of a new VM.
     *
     * @param folder a VM's own, or one that was set aside before
     */
    void leave(VmName vm, Path folder) throws IOException {
        var aside = folder;
        if (!paths.isOfEarlierCluster(vm, folder)) {
            aside = paths.ofEarlierCluster(vm);
            if (folder.equals(paths.folder(vm))) {
                setAsideAnyhow(vm, aside);
            } else {
                move(folder, aside);
            }
        }
        if (Files.exists(aside)) {
            LegMarks.forgetEpochs(aside);
        }
    }

    private void bringBack(VmName vm, Past past) throws IOException {
        for (var aside : paths.asides(vm)) {
            if (LegMarks.since(aside).filter(past::owns).isPresent()) {
                Files.move(aside, paths.folder(vm), StandardCopyOption.ATOMIC_MOVE);
                DurableFile.force(paths.root());
                log.info("{} is reusing the disks from {}", vm, aside);
                return;
            }
        }
    }

    /** Makes them whole if they can be. Returns what is to be said of them. */
    private String takenIn(VmName vm, Optional<Mark> mark) throws IOException {
        if (mark.filter(m -> m.kind() == Mark.Kind.OVERLAID).isEmpty()) {
            paths.removeOverlays(vm);
            return mark.isEmpty() ? "" : "; they are incomplete copies";
        }
        try {
            settle.takeIn(vm, mark.get());
            return "";
        } catch (HypervisorException | IOException e) {
            // No reason to keep the new VM waiting: the overlays name what is below them by a path
            // that goes with them.
            log.warn(
                    "Could not merge the overlays of former VM '{}'; keeping them next to its disks",
                    vm,
                    e);
            return "; the latest writes are in overlay files next to them, which could not be merged";
        }
    }

    /** The folder stays only if somebody else's files are in it. */
    private void remove(VmName vm, List<String> disks) throws IOException {
        for (var disk : disks) {
            Files.deleteIfExists(paths.leg(vm, disk));
        }
        paths.removeOverlays(vm);
        LegPaths.removeUnfinished(paths.folder(vm));
        LegPaths.removeNotes(paths.folder(vm));
    }
}
