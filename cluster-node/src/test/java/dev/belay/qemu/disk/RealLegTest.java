package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.belay.decision.Past;
import dev.belay.decision.Remains;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Level;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.replica.DiskFile;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Legs and their overlays with the real qemu-img. */
@Tag("disks")
class RealLegTest {
    private static final int MIB = 1024 * 1024;
    private static final Epoch EPOCH = new Epoch(8);
    private static final VmName VM = new VmName("web");

    @TempDir
    @SuppressWarnings("NullAway.Init")
    private Path dir;

    @SuppressWarnings("NullAway.Init")
    private LegFiles legs;

    @SuppressWarnings("NullAway.Init")
    private QemuSettings settings;

    @BeforeEach
    void open() {
        settings = QemuLab.settings(dir, "leg", "BELAY_QEMU");
        legs = new LegFiles(settings);
    }

    private static VmSpec spec(DiskSpec... disks) {
        return VmSpec.of(VM, 64).withDisks(List.of(disks)).withLevel(Level.SYSTEM);
    }

    private static DiskSpec disk(String name) {
        return new DiskSpec(name, DiskKind.MIRRORED, Optional.empty(), "raw", 1);
    }

    private void img(String... words) {
        var command = new ArrayList<>(List.of(settings.img().toString()));
        command.addAll(List.of(words));
        var result = Tool.run(Duration.ofSeconds(20), command);
        assertThat(result.ok()).describedAs(result.complaint()).isTrue();
    }

    /** As a guest would: 4 KiB of one byte. */
    private void write(Path overlay, int offset, int value) {
        img(
                "bench",
                "-w",
                "-c",
                "1",
                "-d",
                "1",
                "-s",
                "4096",
                "-o",
                Integer.toString(offset),
                "--pattern=" + value,
                "-f",
                "qcow2",
                overlay.toString());
    }

    private static int read(Path leg, int offset) throws IOException {
        try (var file = new RandomAccessFile(leg.toFile(), "r")) {
            file.seek(offset);
            return file.read();
        }
    }

    @Test
    @Tag("smoke")
    void aStartTakesInWhatATakeoverLeftAbove() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        legs.makeAnew(spec, EPOCH, Past.RAN, true);
        for (var disk : spec.disks()) {
            write(legs.paths().hidden(VM, disk, EPOCH), 0, 65);
            write(legs.paths().hidden(VM, disk, EPOCH), 8192, 65);
            write(legs.paths().active(VM, disk, EPOCH), 8192, 66);
        }
        legs.overlaid(VM, EPOCH, spec.disks().stream().map(DiskSpec::name).toList());
        legs.makeReady(spec, EPOCH, Past.RAN);
        for (var disk : spec.disks()) {
            assertThat(read(legs.paths().leg(VM, disk), 0)).isEqualTo(65);
            assertThat(read(legs.paths().leg(VM, disk), 8192)).isEqualTo(66);
            assertThat(read(legs.paths().leg(VM, disk), 4096)).isEqualTo(0);
        }
        assertThat(dir.resolve("data/legs/web").toFile().list())
                .containsExactlyInAnyOrder("a.raw", "b.raw", "since.json");
    }

    /** Repeated while it is being filled is one thing; what was in lockstep may be the newest. */
    @Test
    void whatWasFilledOnceIsNotMadeAnewForTheSameEpoch() throws IOException {
        var spec = spec(disk("a"));
        var leg = legs.paths().leg(VM, spec.disks().getFirst());
        legs.makeAnew(spec, EPOCH, Past.RAN, true);
        legs.makeAnew(spec, EPOCH, Past.RAN, true);
        try (var file = new RandomAccessFile(leg.toFile(), "rw")) {
            file.writeBytes("newest");
        }
        legs.filled(VM, EPOCH);

        assertThatThrownBy(() -> new LegFiles(settings).makeAnew(spec, EPOCH, Past.RAN, true))
                .hasMessageContaining("is stale");
        assertThat(Files.readString(leg)).startsWith("newest");
        legs.makeReady(spec, EPOCH, Past.RAN);

        legs.makeAnew(spec, EPOCH.next(), Past.RAN, true);
        assertThat(legs.isFilling(VM, EPOCH.next())).isTrue();
    }

    /** It may be the only state of the disk that is left. */
    @Test
    void withoutTheImageALegKeepsItsSizeAndStaysUntouchedIfAnotherSizeIsUnknown()
            throws IOException {
        var image = Files.write(dir.resolve("image.raw"), new byte[8192]);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "raw", 0);
        var spec = spec(disk);
        legs.makeReady(spec, EPOCH, Past.NONE);
        legs.inUse(VM);
        var leg = legs.paths().leg(VM, disk);
        try (var file = new RandomAccessFile(leg.toFile(), "rw")) {
            file.write(68);
        }
        Files.delete(image);

        var absent = new DiskSpec("b", DiskKind.MIRRORED, disk.path(), "raw", 0);
        var both = spec.withDisks(List.of(disk, absent));
        assertThatThrownBy(() -> legs.makeAnew(both, EPOCH.next(), Past.RAN, false))
                .hasMessageContaining("sizeMiB");

        assertThat(read(leg, 0)).isEqualTo(68);
        assertThat(legs.isFilling(VM, EPOCH.next())).isFalse();

        legs.makeAnew(spec, EPOCH.next(), Past.RAN, false);

        assertThat(leg).hasSize(8192);
        assertThat(read(leg, 0)).isEqualTo(68);
        assertThat(legs.isFilling(VM, EPOCH.next())).isTrue();
    }

    /** Filled at this epoch, and untouched since. */
    private VmSpec filled() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        assertThat(legs.makeAnew(spec, EPOCH, Past.RAN, false)).isEmpty();
        for (var disk : spec.disks()) {
            try (var file = new RandomAccessFile(legs.paths().leg(VM, disk).toFile(), "rw")) {
                file.write(68);
            }
        }
        legs.filled(VM, EPOCH);
        return spec;
    }

    @Test
    void whatNobodyTouchedSinceIsKept() throws IOException {
        var spec = filled();
        assertThat(new LegFiles(settings).makeAnew(spec, EPOCH.next(), Past.RAN, false))
                .contains(EPOCH);
        for (var disk : spec.disks()) {
            assertThat(read(legs.paths().leg(VM, disk), 0)).isEqualTo(68);
        }
        // Worth nothing all the same until it is filled.
        assertThat(legs.isFilling(VM, EPOCH.next())).isTrue();
        // It may have been filled in part.
        assertThat(legs.makeAnew(spec, EPOCH.next().next(), Past.RAN, false)).isEmpty();
        // But not all of it has to be copied again.
        assertThat(read(legs.paths().leg(VM, spec.disks().getFirst()), 0)).isEqualTo(68);
    }

    @Test
    void whatMayHaveBeenWrittenSinceIsOfNoKnownAge() throws IOException {
        var spec = filled();
        legs.makeReady(spec, EPOCH, Past.RAN);
        assertThat(legs.makeAnew(spec, EPOCH.next(), Past.RAN, false)).isEmpty();
        legs.filled(VM, EPOCH.next());
        legs.overlaid(VM, EPOCH.next(), List.of("a"));
        legs.writtenBack(VM, EPOCH.next(), spec.disks().getFirst());
        assertThat(legs.makeAnew(spec, EPOCH.next().next(), Past.RAN, false)).isEmpty();
    }

    @Test
    void whatAnotherBootHasWrittenIsOfNoKnownAge() throws IOException {
        var spec = filled();
        var base = dir.resolve("data/legs/web/base.json");
        var boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        assertThat(base).content().contains(boot);
        Files.writeString(base, Files.readString(base).replace(boot, "another"));
        assertThat(legs.makeAnew(spec, EPOCH.next(), Past.RAN, false)).isEmpty();
    }

    @Test
    void whatHasAnotherSizeIsMadeAnew() throws IOException {
        var spec = filled();
        try (var file =
                new RandomAccessFile(legs.paths().leg(VM, spec.disks().getLast()).toFile(), "rw")) {
            file.setLength(512);
        }
        assertThat(legs.makeAnew(spec, EPOCH.next(), Past.RAN, false)).isEmpty();
        assertThat(legs.paths().leg(VM, spec.disks().getLast())).hasSize(MIB);
    }

    /** A guest has written this to the first byte of its disk. */
    private void ranWith(int value, DiskSpec disk) throws IOException {
        legs.makeReady(spec(disk), EPOCH, Past.NONE);
        legs.inUse(VM);
        try (var file = new RandomAccessFile(legs.paths().leg(VM, disk).toFile(), "rw")) {
            file.write(value);
        }
    }

    /** Of the VM that is created after one whose newest epoch was EPOCH. */
    private static final Past LATER = new Past(EPOCH, false);

    private static final Epoch NEXT = EPOCH.next();

    private Path aside() {
        return asideFolder().resolve("a.raw");
    }

    private Path asideFolder() {
        return dir.resolve("data/legs/web.before-" + NEXT);
    }

    @Test
    void aFirstStartSetsAsideWhatAnEarlierVmOfThatNameLeft() throws IOException {
        ranWith(69, disk("a"));
        var larger = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 2);
        legs.makeReady(spec(larger), NEXT, LATER);
        assertThat(legs.paths().leg(VM, larger)).hasSize(2 * MIB);
        assertThat(read(legs.paths().leg(VM, larger), 0)).isZero();
        assertThat(read(aside(), 0)).isEqualTo(69);
    }

    @Test
    void soDoesASecondCopy() throws IOException {
        ranWith(69, disk("a"));
        legs.makeAnew(spec(disk("a")), NEXT, new Past(EPOCH, true), true);
        assertThat(read(legs.paths().leg(VM, disk("a")), 0)).isZero();
        assertThat(read(aside(), 0)).isEqualTo(69);
        // Its own is filled anew.
        legs.makeAnew(spec(disk("a")), NEXT.next(), new Past(EPOCH, true), true);
        assertThat(dir.resolve("data/legs").toFile().list()).hasSize(2);
    }

    /** It may be the last one there is. */
    @Test
    void soIsACopyThatWasNotWhole() throws IOException {
        legs.makeAnew(spec(disk("a")), EPOCH, Past.RAN, true);
        legs.makeReady(spec(disk("a")), NEXT, LATER);
        assertThat(aside()).hasSize(MIB);
        assertThat(asideFolder().toFile().list())
                .containsExactlyInAnyOrder("a.raw", "mark.json", "since.json");
    }

    /** An earlier Belay did not note whose they are; the next start does. */
    @Test
    void soIsOneThatAnEarlierBelayMade() throws IOException {
        ranWith(73, disk("a"));
        Files.delete(dir.resolve("data/legs/web/since.json"));
        legs.makeReady(spec(disk("a")), EPOCH, Past.RAN);
        legs.makeAnew(spec(disk("a")), NEXT, new Past(EPOCH, true), true);
        assertThat(read(aside(), 0)).isEqualTo(73);
    }

    /** Overlays name what is below them by its path, where another disk is soon. */
    @Test
    void whatIsSetAsideIsWhole() throws IOException {
        var spec = spec(disk("a"));
        legs.makeAnew(spec, EPOCH, Past.RAN, true);
        write(legs.paths().active(VM, disk("a"), EPOCH), 0, 71);
        legs.filled(VM, EPOCH);
        legs.overlaid(VM, EPOCH, List.of("a"));
        legs.makeReady(spec, NEXT, LATER);
        assertThat(read(aside(), 0)).isEqualTo(71);
    }

    /** What cannot be made whole keeps nobody waiting, and reaches into nobody's disk. */
    @Test
    void whatLacksAnOverlayIsSetAsideAsItIs() throws IOException {
        var spec = spec(disk("a"), disk("b"));
        legs.makeAnew(spec, EPOCH, Past.RAN, true);
        write(legs.paths().active(VM, disk("b"), EPOCH), 0, 74);
        legs.filled(VM, EPOCH);
        legs.overlaid(VM, EPOCH, List.of("a", "b"));
        Files.delete(legs.paths().hidden(VM, disk("a"), EPOCH));
        legs.makeReady(spec, NEXT, LATER);
        assertThat(read(legs.paths().leg(VM, disk("b")), 0)).isZero();
        for (var overlay : List.of("b.active.e8.qcow2", "b.hidden.e8.qcow2")) {
            img("commit", "-q", "-d", "-f", "qcow2", asideFolder().resolve(overlay).toString());
        }
        assertThat(read(asideFolder().resolve("b.raw"), 0)).isEqualTo(74);
        assertThat(read(legs.paths().leg(VM, disk("b")), 0)).isZero();
    }

    /** Nor does one fill the disk with copies that no guest has written to. */
    @ParameterizedTest
    @ValueSource(longs = {0, 8})
    void aFirstStartThatCameToNothingLeavesNothing(long before) throws IOException {
        legs.makeReady(spec(disk("a")), EPOCH, Past.NONE);
        Files.writeString(legs.paths().leg(VM, disk("a")), "half an image");
        legs.makeReady(spec(disk("a")), NEXT, new Past(new Epoch(before), false));
        assertThat(legs.paths().leg(VM, disk("a"))).hasSize(MIB);
        assertThat(dir.resolve("data/legs").toFile().list()).containsExactly("web");
    }

    /** Its image would be an older state of it, and would be copied over the newest one. */
    @Test
    void aDiskThatIsGoneIsNotMadeAgain() throws IOException {
        ranWith(70, disk("a"));
        Files.delete(legs.paths().leg(VM, disk("a")));
        assertThatThrownBy(() -> legs.makeReady(spec(disk("a")), EPOCH.next(), Past.RAN))
                .hasMessageContaining("is missing from")
                .hasMessageContaining("data/legs/web/a.raw");
        assertThat(legs.paths().leg(VM, disk("a"))).doesNotExist();
    }

    /** Whose answer was lost: its guest may have written. */
    @Test
    void aFirstStartThatMayHaveRunKeepsItsDisk() throws IOException {
        ranWith(72, disk("a"));
        legs.makeReady(spec(disk("a")), NEXT, Past.NONE);
        assertThat(read(legs.paths().leg(VM, disk("a")), 0)).isEqualTo(72);
    }

    /** The journal's voter may live on the same disk, and needs room. */
    @Test
    void anImageThatDoesNotFitIsNotCopied() throws IOException {
        var data = dir.resolve("data.raw");
        Files.write(data, "four MiB".repeat(MIB / 2).getBytes(StandardCharsets.US_ASCII));
        // Much smaller itself.
        var image = dir.resolve("image.qcow2");
        img("convert", "-c", "-O", "qcow2", data.toString(), image.toString());
        assertThat(image.toFile().length()).isLessThan(MIB);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "qcow2", 1);
        var small = Files.createDirectories(dir.resolve("data/legs")).toString();
        run("mount", "-t", "tmpfs", "-o", "size=2m", "small", small);
        try {
            assertThatThrownBy(() -> legs.makeReady(spec(disk), EPOCH, Past.NONE))
                    .hasMessageContaining("needs 4 MiB for a copy")
                    .hasMessageContaining("Free up space");
            assertThat(dir.resolve("data/legs/web").toFile().list())
                    .containsExactlyInAnyOrder("since.json", "mark.json");
        } finally {
            run("umount", small);
        }
    }

    /** A size in bytes where MiB are meant is so large. */
    @Test
    void aDiskThatNoFileThereCanHoldIsRefused() throws IOException {
        var image = dir.resolve("ext4.img");
        img("create", "-q", "-f", "raw", image.toString(), "64M");
        var folder = Files.createDirectories(legs.paths().root()).toString();
        run("mkfs.ext4", "-q", "-b", "4096", image.toString());
        run("mount", "-o", "loop", image.toString(), folder);
        try {
            var room = new LegRoom(settings);
            var large = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 64 << 20);
            assertThat(room.of(VM, large))
                    .isInstanceOf(LegRoom.None.class)
                    .asString()
                    .contains("is 64 TiB", "file size of 15.9 TiB");
            assertThatThrownBy(() -> legs.makeReady(spec(large), EPOCH, Past.NONE))
                    .hasMessageContaining("file size of 15.9 TiB");

            var possible = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 1024);
            assertThat(room.of(VM, possible))
                    .isInstanceOf(LegRoom.Little.class)
                    .asString()
                    .contains("grow to 1 GiB");
            assertThat(room.of(VM, disk("b"))).isEqualTo(new LegRoom.Enough());
            assertThat(Files.list(Path.of(folder))).allMatch(file -> !file.toFile().isHidden());
        } finally {
            run("umount", folder);
        }
    }

    /** ZFS has them by default; XFS can be told to, from Linux 6.12 on. */
    @Test
    void aDiskWithLargeBlocksWorksAndIsCompared() throws IOException {
        var image = dir.resolve("large-blocks.img");
        try (var file = new RandomAccessFile(image.toFile(), "rw")) {
            file.setLength(400L * MIB);
        }
        var folder = Files.createDirectories(dir.resolve("large-blocks"));
        assumeThat(can("mkfs.xfs", "-q", "-b", "size=64k", image.toString())).isTrue();
        assumeThat(can("mount", "-o", "loop", image.toString(), folder.toString())).isTrue();
        try {
            assertThat(DiskSensor.trouble(folder)).isEmpty();
            var leg = Files.write(folder.resolve("root.raw"), new byte[] {1});
            assertThat(LegSums.of(leg, 5, (_, _) -> {}).size()).isEqualTo(1);
        } finally {
            run("umount", folder.toString());
        }
    }

    private static boolean can(String... command) {
        return Tool.run(Duration.ofSeconds(20), List.of(command)).ok();
    }

    private static void run(String... command) {
        assertThat(Tool.run(Duration.ofSeconds(30), List.of(command)).ok()).isTrue();
    }

    @Test
    void aFirstStartCopiesTheImageAndMakesRoom() throws IOException {
        var image = dir.resolve("image.qcow2");
        img("create", "-q", "-f", "qcow2", image.toString(), "1M");
        write(image, 4096, 67);
        var disk = new DiskSpec("a", DiskKind.MIRRORED, Optional.of(image.toString()), "qcow2", 64);
        legs.makeReady(spec(disk), EPOCH, Past.NONE);
        var leg = legs.paths().leg(VM, disk);
        assertThat(read(leg, 4096)).isEqualTo(67);
        assertThat(leg).hasSize(64 * MIB);
        // Sparse: what the image does not hold takes no room.
        assertThat(512 * blocks(leg)).isLessThan(2L * MIB);
        legs.inUse(VM);
        Files.delete(image);
        legs.makeReady(spec(disk), EPOCH, Past.RAN);
    }

    private static long blocks(Path file) {
        var result = Tool.run(Duration.ofSeconds(30), List.of("stat", "-c", "%b", file.toString()));
        return Long.parseLong(result.output().strip());
    }

    private static final DiskSpec ROOT = disk("a");
    private static final DiskSpec DATA = disk("b");

    /** Its guest has run with ROOT; DATA came later. */
    private static final Past GOT_DATA = Past.RAN.with(List.of("b"), List.of());

    private int firstByte(DiskSpec disk) throws IOException {
        return read(legs.paths().leg(VM, disk), 0);
    }

    private void write(DiskSpec disk, int value) throws IOException {
        try (var file = new RandomAccessFile(legs.paths().leg(VM, disk).toFile(), "rw")) {
            file.write(value);
        }
    }

    @Test
    void aDiskThatCameLaterIsMadeAndTheOthersStay() throws IOException {
        ranWith(65, ROOT);
        legs.makeReady(spec(ROOT, DATA), NEXT, GOT_DATA);
        assertThat(firstByte(ROOT)).isEqualTo(65);
        assertThat(firstByte(DATA)).isZero();

        // Not used yet: made anew, from what its image is by then.
        write(DATA, 66);
        legs.makeReady(spec(ROOT, DATA), NEXT.next(), GOT_DATA);
        assertThat(firstByte(DATA)).isZero();

        // A guest may have written to it, though nobody knows for certain.
        legs.inUse(VM);
        write(DATA, 66);
        legs.makeReady(spec(ROOT, DATA), NEXT.next().next(), GOT_DATA);
        assertThat(firstByte(DATA)).isEqualTo(66);
        assertThat(firstByte(ROOT)).isEqualTo(65);
    }

    /** One that is lost is no new one. */
    @Test
    void aDiskWithDataIsNeverMadeAnew() throws IOException {
        ranWith(65, ROOT);
        legs.makeReady(spec(ROOT, DATA), NEXT, GOT_DATA);
        legs.inUse(VM);
        Files.delete(legs.paths().leg(VM, DATA));
        assertThatThrownBy(() -> legs.makeReady(spec(ROOT, DATA), NEXT.next(), Past.RAN))
                .hasMessageContaining("'b' of web is missing");
    }

    @Test
    void aDiskGrowsAtTheNextStartAndKeepsItsBytes() throws IOException {
        ranWith(65, ROOT);
        var larger = new DiskSpec("a", DiskKind.MIRRORED, Optional.empty(), "raw", 3);
        legs.makeReady(spec(larger), NEXT, Past.RAN);
        assertThat(legs.paths().leg(VM, larger)).hasSize(3 * MIB);
        assertThat(firstByte(larger)).isEqualTo(65);
        // Never the other way round.
        legs.makeReady(spec(ROOT), NEXT.next(), Past.RAN);
        assertThat(legs.paths().leg(VM, larger)).hasSize(3 * MIB);
    }

    /** It was taken away from the VM, whose second copy is made here now. */
    @Test
    void whatATakeoverLeftAboveADiskThatIsNotUsedGoesIntoIt() throws IOException {
        legs.makeAnew(spec(ROOT, DATA), EPOCH, Past.RAN, true);
        write(legs.paths().active(VM, DATA, EPOCH), 0, 71);
        legs.filled(VM, EPOCH);
        legs.overlaid(VM, EPOCH, List.of("a", "b"));
        legs.makeAnew(spec(ROOT), NEXT, Past.RAN, true);
        assertThat(firstByte(DATA)).isEqualTo(71);
    }

    /** The heir comes after another VM of that name, for which the disks were set aside. */
    @Test
    void anHeirGetsBackWhatWasSetAside() throws IOException {
        ranWith(65, ROOT);
        legs.makeReady(spec(ROOT), NEXT, LATER);
        legs.inUse(VM);
        write(ROOT, 66);

        var heir =
                new Past(
                        NEXT,
                        true,
                        List.of(new Past.Span(Epoch.NONE, EPOCH)),
                        List.of(),
                        List.of(),
                        Optional.empty());
        legs.makeReady(spec(ROOT), NEXT.next(), heir);
        assertThat(firstByte(ROOT)).isEqualTo(65);
        assertThat(read(dir.resolve("data/legs/web.before-e10/a.raw"), 0)).isEqualTo(66);
        // And again: it is its own from then on.
        legs.makeReady(spec(ROOT), NEXT.next().next(), heir);
        assertThat(firstByte(ROOT)).isEqualTo(65);
    }

    /** Also when whoever did that died in the middle. */
    @ParameterizedTest
    @ValueSource(strings = {"web", "shop.before-e1.of-web"})
    void aVmOfAnotherNameTakesItsDisksOver(String where) throws IOException {
        ranWith(65, ROOT);
        legs.filled(VM, EPOCH);
        var root = dir.resolve("data/legs");
        if (!where.equals("web")) {
            Files.move(root.resolve("web"), root.resolve(where));
        }
        var shop = new VmName("shop");
        var left =
                new Remains(
                        List.of(ROOT), Set.of(), List.of(new Past.Span(Epoch.NONE, EPOCH)), false);
        var spec = VmSpec.of(shop, 64).withDisks(List.of(ROOT));
        var first = new Epoch(1);
        legs.makeReady(spec, first, Past.NONE.heirTo(VM, left));
        assertThat(read(legs.paths().leg(shop, ROOT), 0)).isEqualTo(65);
        assertThat(root.toFile().list()).containsExactly("shop");
        // Its own from then on, in its own epochs.
        legs.makeReady(spec, first.next(), Past.RAN);
        legs.makeAnew(spec, first.next().next(), Past.RAN, false);
    }

    @Test
    void allFilesAreListedAndOneIsRemovedWithItsNotes() throws IOException {
        ranWith(65, ROOT);
        legs.makeReady(spec(ROOT), NEXT, LATER);
        legs.inUse(VM);
        var inventory = new LegInventory(settings);

        var all = inventory.all();
        assertThat(all).extracting(DiskFile::aside).containsExactly(false, true);
        assertThat(all).allMatch(file -> file.vm().equals(VM) && file.whole());
        assertThat(all)
                .extracting(DiskFile::began)
                .containsExactly(Optional.of(NEXT), Optional.of(EPOCH));

        inventory.remove(all.getLast());
        inventory.remove(all.getLast());
        assertThat(dir.resolve("data/legs").toFile().list()).containsExactly("web");
    }

    /** It was listed before another VM began there. */
    @Test
    void aFileThatIsAnotherVmsByNowIsNotRemoved() throws IOException {
        ranWith(65, ROOT);
        var inventory = new LegInventory(settings);
        var listed = inventory.all().getFirst();
        legs.makeReady(spec(ROOT), NEXT, LATER);
        assertThatThrownBy(() -> inventory.remove(listed)).hasMessageContaining("another VM");
    }
}
