package dev.belay.qemu.disk;

import dev.belay.model.Epoch;
import dev.belay.model.VmName;
import dev.belay.os.DurableFile;
import dev.belay.qemu.host.Boot;
import dev.belay.qemu.host.StoredJson;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What is noted beside a VM's legs, durably: when a leg alone is not the disk, since when the VM
 * has something here, and whose bytes the legs still hold.
 */
final class LegMarks {
    private static final List<String> SAME_FILE = List.of("ino", "creationTime", "size");
    private static final List<String> SAME_CONTENTS = List.of("ino", "ctime", "size");

    private final LegPaths paths;

    LegMarks(LegPaths paths) {
        this.paths = paths;
    }

    /**
     * Why a leg is not the whole disk. Kept in a file from before it becomes true until after it
     * has ceased to be.
     *
     * @param disks names of those of which it is true
     */
    record Mark(Kind kind, Epoch epoch, List<String> disks) {
        enum Kind {
            /** No guest has written to them: they were made for a first start. */
            UNUSED,
            /** The secondary of this epoch is being filled, or died before it was in lockstep. */
            FILLING,
            /** A secondary took over: its overlays, written back bit by bit, are above the leg. */
            OVERLAID
        }
    }

    Optional<Mark> of(VmName vm) throws IOException {
        return of(paths.folder(vm));
    }

    /** Reads the mark in a folder that may have been set aside. */
    static Optional<Mark> of(Path folder) throws IOException {
        return read(folder.resolve(LegPaths.MARK), Mark.class);
    }

    void put(VmName vm, Mark mark) throws IOException {
        DurableFile.write(paths.markFile(vm), StoredJson.MAPPER.writeValueAsString(mark));
    }

    void remove(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.markFile(vm))) {
            DurableFile.force(paths.folder(vm));
        }
    }

    static boolean isUnused(Optional<Mark> mark) {
        return mark.filter(m -> m.kind() == Mark.Kind.UNUSED).isPresent();
    }

    boolean isMarked(VmName vm, Mark.Kind kind, Epoch epoch) throws IOException {
        return of(vm).filter(m -> m.kind() == kind && m.epoch().equals(epoch)).isPresent();
    }

    /** The VM has something here from this epoch on. */
    void begin(VmName vm, Epoch epoch) throws IOException {
        Files.createDirectories(paths.folder(vm));
        if (!Files.exists(paths.sinceFile(vm))) {
            DurableFile.write(paths.sinceFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
        }
    }

    /** Disks of a VM of another name: what was noted in its epochs means nothing any more. */
    static void beginAnew(Path folder, Epoch epoch) throws IOException {
        forgetEpochs(folder);
        DurableFile.write(
                folder.resolve(LegPaths.SINCE), StoredJson.MAPPER.writeValueAsString(epoch));
    }

    static void forgetEpochs(Path folder) throws IOException {
        for (var note : LegPaths.notes(folder)) {
            // Why a leg is not the whole disk, or not the newest, stays true.
            if (!Set.of(LegPaths.MARK, LegPaths.SET_BACK).contains(note.getFileName().toString())) {
                Files.deleteIfExists(note);
            }
        }
        DurableFile.force(folder);
    }

    Optional<Epoch> since(VmName vm) throws IOException {
        return since(paths.folder(vm));
    }

    /** Reads since when a folder has been there, which may have been set aside. */
    static Optional<Epoch> since(Path folder) throws IOException {
        return read(folder.resolve(LegPaths.SINCE), Epoch.class);
    }

    Optional<Epoch> filled(VmName vm) throws IOException {
        return read(paths.filledFile(vm), Epoch.class);
    }

    void noteFilled(VmName vm, Epoch epoch) throws IOException {
        DurableFile.write(paths.filledFile(vm), StoredJson.MAPPER.writeValueAsString(epoch));
    }

    /** Disks that a start made and no guest has used; more such may be there. */
    private record Unused(List<String> disks) {}

    List<String> unused(VmName vm) throws IOException {
        return read(paths.unusedFile(vm), Unused.class).map(Unused::disks).orElse(List.of());
    }

    void putUnused(VmName vm, List<String> disks) throws IOException {
        DurableFile.write(
                paths.unusedFile(vm), StoredJson.MAPPER.writeValueAsString(new Unused(disks)));
    }

    void used(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.unusedFile(vm))) {
            DurableFile.force(paths.folder(vm));
        }
    }

    /**
     * What a whole leg held when its secondary or mirror ended: all that was acknowledged till
     * then, but for what its primary noted.
     *
     * @param boot of this server, in which it was written: after another one some of it may be lost
     * @param synced unless its files are these, as they were when all of it had reached the disk
     * @param files their inodes and sizes when the initial sync was durable
     */
    private record Base(
            Epoch epoch, String boot, Map<String, String> synced, Map<String, String> files) {
        /** The maps may be null in what an earlier version wrote. */
        private Base(
                Epoch epoch,
                String boot,
                @Nullable Map<String, String> synced,
                @Nullable Map<String, String> files) {
            this.epoch = epoch;
            this.boot = boot;
            this.synced = synced == null ? Map.of() : Map.copyOf(synced);
            this.files = files == null ? Map.of() : Map.copyOf(files);
        }
    }

    void untouched(VmName vm, Epoch epoch) throws IOException {
        flush(vm);
        DurableFile.write(
                paths.baseFile(vm),
                StoredJson.MAPPER.writeValueAsString(
                        new Base(epoch, Boot.current(), Map.of(), stamps(vm, SAME_FILE))));
    }

    private void flush(VmName vm) throws IOException {
        for (var disk : paths.legs(vm)) {
            DurableFile.force(paths.leg(vm, disk), StandardOpenOption.WRITE);
        }
    }

    /** Has {@link #base} outlive this boot. Only when nothing here writes to the legs any more. */
    void sync(VmName vm) throws IOException {
        var base = base(vm, false);
        if (base.isPresent()) {
            flush(vm);
            DurableFile.write(
                    paths.baseFile(vm),
                    StoredJson.MAPPER.writeValueAsString(
                            new Base(
                                    base.get(),
                                    Boot.current(),
                                    stamps(vm, SAME_CONTENTS),
                                    Map.of())));
        }
    }

    /** Whoever writes to a file changes its own, and whoever puts another in its place. */
    private Map<String, String> stamps(VmName vm, List<String> attributes) throws IOException {
        var stamps = new HashMap<String, String>();
        for (var disk : paths.legs(vm)) {
            var file =
                    Files.readAttributes(
                            paths.leg(vm, disk), "unix:" + String.join(",", attributes));
            stamps.put(
                    disk,
                    attributes.stream()
                            .map(name -> String.valueOf(file.get(name)))
                            .collect(Collectors.joining(" ")));
        }
        return stamps;
    }

    void touched(VmName vm) throws IOException {
        if (Files.deleteIfExists(paths.baseFile(vm))) {
            DurableFile.force(paths.folder(vm));
        }
    }

    /**
     * Whose bytes the legs hold, if nobody wrote to them since. Before one is marked as half a
     * copy.
     *
     * @param unflushedAreTracked whether the primary knows what a power cut here may have dropped
     */
    Optional<Epoch> base(VmName vm, boolean unflushedAreTracked) throws IOException {
        if (of(vm).isPresent()) {
            return Optional.empty();
        }
        var boot = Boot.current();
        var base = read(paths.baseFile(vm), Base.class);
        boolean holds =
                base.isPresent()
                        && (base.get().boot().equals(boot)
                                || matches(base.get().synced(), vm, SAME_CONTENTS)
                                || (unflushedAreTracked
                                        && matches(base.get().files(), vm, SAME_FILE)));
        return base.filter(_ -> holds).map(Base::epoch);
    }

    private boolean matches(Map<String, String> known, VmName vm, List<String> attributes)
            throws IOException {
        return !known.isEmpty() && known.equals(stamps(vm, attributes));
    }

    /** These legs are older than the journal knows, also where they are whole. */
    static void distrust(Path folder) throws IOException {
        DurableFile.write(folder.resolve(LegPaths.SET_BACK), "");
        if (Files.deleteIfExists(folder.resolve(LegPaths.BASE))) {
            DurableFile.force(folder);
        }
    }

    /** They are marked as half a copy now, and will be filled from a newer one. */
    void trust(VmName vm) throws IOException {
        Files.deleteIfExists(paths.setBackFile(vm));
    }

    private static <T> Optional<T> read(Path file, Class<T> type) throws IOException {
        return Files.exists(file)
                ? Optional.of(StoredJson.MAPPER.readValue(file.toFile(), type))
                : Optional.empty();
    }
}
