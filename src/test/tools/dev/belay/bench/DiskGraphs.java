package dev.belay.bench;

import com.fasterxml.jackson.databind.node.ObjectNode;
import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.decision.Past;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.RunRight;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.SparseFile;
import dev.belay.os.Waiting;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.disk.LegSums;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.pair.PairCommand;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.Manifest;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.ReplicaFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Two copies of a disk behind Belay's own storage daemons, and the block graphs that QEMU puts
 * above them.
 */
final class DiskGraphs implements AutoCloseable {
    static final String PLAIN = "plain QEMU";
    private static final int SIZE_MIB = 1024;
    private static final int PIECE = 64 * 1024;
    private static final int HOLES = 8;
    private static final Epoch EPOCH = new Epoch(2);
    private static final Incarnation INCARNATION = new Incarnation(1);
    private static final DiskSpec DISK =
            new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", SIZE_MIB);

    private final Path disks;
    private final QemuSettings settings;
    private final QemuHypervisor server;
    private final Manifest local;
    private final Manifest remote;

    DiskGraphs(Path directory, boolean fragmented) throws IOException {
        disks = Files.createTempDirectory(directory, "belay-bench");
        settings =
                QemuSettingsBuilder.builder()
                        .system(program("QEMU"))
                        .storageDaemon(program("QSD"))
                        .img(program("QEMU_IMG"))
                        .leash(program("LEASH"))
                        .accel("tcg")
                        .machine("pc")
                        .cpu("")
                        .runDir(Files.createTempDirectory("bench"))
                        .disksDir(disks)
                        .serverName("disk-bench")
                        .nbdAddress("127.0.0.1")
                        .killBudget(Duration.ofMillis(250))
                        .patience(PairStage.PATIENCE)
                        .pairs(PairSettings.DEFAULT)
                        .confinement(ConfinementSettings.DEFAULT)
                        .build();
        server = new QemuHypervisor(settings);
        try {
            local = serve("local", fragmented);
            remote = serve("remote", fragmented);
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    static Path program(String name) {
        return Path.of(System.getenv("BELAY_" + name));
    }

    /** Without this, the watchdogs end the daemons. */
    void renewLease() {
        server.ports()
                .replicas()
                .extend(INCARNATION, BootClock.nanos() + PairStage.PATIENCE.toNanos());
    }

    private Manifest serve(String name, boolean fragmented) throws IOException {
        var spec = VmSpec.of(new VmName(name), 64).withDisks(List.of(DISK));
        var right = new RunRight(spec.name(), EPOCH, new ServerName("alpha"), INCARNATION);
        var primary = new RunRight(spec.name(), new Epoch(1), new ServerName("bravo"), INCARNATION);
        renewLease();
        Waiting.reply(
                server.ports()
                        .pairs()
                        .prepareSecondary(right, primary, PairPurpose.MIRROR, spec, Past.RAN));
        fill(file(spec), fragmented);
        return Manifest.read(ReplicaFiles.of(settings.runDir(), spec.name(), EPOCH).manifest())
                .orElseThrow();
    }

    /**
     * A fragmented file is written in random order, as a thin disk grows, and keeps a few holes.
     */
    private static void fill(Path file, boolean fragmented) throws IOException {
        int count = SIZE_MIB * (1024 * 1024 / PIECE);
        var pieces = new ArrayList<>(IntStream.range(0, count).boxed().toList());
        if (fragmented) {
            pieces.removeIf(piece -> (piece + 1) % (count / HOLES) == 0);
            Collections.shuffle(pieces, new Random(1));
        }
        var bytes = new byte[PIECE];
        new Random(1).nextBytes(bytes);
        var block = ByteBuffer.allocateDirect(PIECE + 4096).alignedSlice(4096).put(bytes).flip();
        try (var out =
                FileChannel.open(file, StandardOpenOption.WRITE, ExtendedOpenOption.DIRECT)) {
            for (long piece : pieces) {
                if (fragmented) {
                    // Otherwise ext4 reserves the neighboring blocks, which only works for a while.
                    SparseFile.allocate(file, piece * PIECE, PIECE);
                }
                out.write(block.duplicate(), piece * PIECE);
            }
            out.force(true);
        }
    }

    private Path file(VmSpec spec) {
        return new DiskFiles(settings).file(spec.name(), DISK, EPOCH);
    }

    Path file() {
        return file(local.spec());
    }

    /** Image names for qemu-img. */
    Map<String, String> images() {
        var plain =
                QmpClient.arguments()
                        .put("driver", "file")
                        .put("filename", file().toString())
                        .put("aio", "io_uring")
                        .put("locking", "off");
        var unmirrored =
                node(
                        local,
                        new DiskSpec(
                                        "data",
                                        DiskKind.LOCAL,
                                        Optional.of(file().toString()),
                                        "raw",
                                        0)
                                .withFastPath(true));
        // The daemon holds the lock on this file.
        unmirrored.findParent("locking").put("locking", "off");
        var images = new LinkedHashMap<String, String>();
        images.put(PLAIN, image(plain));
        images.put("unmirrored", image(node(local, DISK)));
        images.put("unmirrored, fast path", image(unmirrored));
        images.put("mirrored", image(mirrored(DISK)));
        images.put("mirrored, fast path", image(mirrored(DISK.withFastPath(true))));
        return images;
    }

    private ObjectNode node(Manifest copy, DiskSpec disk) {
        return QemuCommand.localNode(
                copy.spec().name().value(),
                settings,
                EPOCH,
                copy.spec().withDisks(List.of(disk)),
                0,
                copy.nbdPort());
    }

    private ObjectNode mirrored(DiskSpec disk) {
        var quorum = PairCommand.quorumNode(0, EPOCH, "");
        quorum.putArray("children").add(node(local, disk)).add(node(remote, DISK));
        return quorum;
    }

    private static String image(ObjectNode below) {
        var top = QmpClient.arguments().put("driver", "raw");
        top.set("file", below);
        return "json:" + top;
    }

    double daemonCpuSeconds() {
        return Stream.of(local, remote)
                .mapToDouble(copy ->
                        ProcessHandle.of(copy.storage().orElseThrow().program().pid())
                                        .orElseThrow()
                                        .info()
                                        .totalCpuDuration()
                                        .orElseThrow()
                                        .toNanos()
                                / 1e9)
                .sum();
    }

    /**
     * @param fast false: MD5 without read-ahead, as with a 0.2.0 peer
     */
    double checksumMibPerSecond(boolean fast) throws IOException {
        renewLease();
        long begun = System.nanoTime();
        LegSums.of(file(), fast ? 2 : 1, (_, _) -> {}).close();
        return SIZE_MIB * 1e9 / (System.nanoTime() - begun);
    }

    @Override
    public void close() throws IOException {
        Waiting.reply(server.ports().replicas().clean());
        server.close();
        Directories.delete(settings.runDir());
        Directories.delete(disks);
    }
}
