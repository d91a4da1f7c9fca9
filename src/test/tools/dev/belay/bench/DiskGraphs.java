package dev.belay.bench;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.decision.DiskHistory;
import dev.belay.model.Epoch;
import dev.belay.model.Incarnation;
import dev.belay.model.PairPurpose;
import dev.belay.model.ReplicaId;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Await;
import dev.belay.os.BootClock;
import dev.belay.os.Directories;
import dev.belay.os.SparseFile;
import dev.belay.qemu.QemuHypervisor;
import dev.belay.qemu.disk.ChangeMap;
import dev.belay.qemu.disk.DiskChecksums;
import dev.belay.qemu.disk.DiskFiles;
import dev.belay.qemu.host.ConfinementSettings;
import dev.belay.qemu.host.PairSettings;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.QemuSettingsBuilder;
import dev.belay.qemu.host.StorageSettings;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.replica.QemuCommand;
import dev.belay.qemu.replica.RingExports;
import dev.belay.qemu.replication.PairQemuArguments;
import dev.belay.qemu.runtime.Manifest;
import dev.belay.qemu.runtime.ReplicaFiles;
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
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Builds the disk configurations (QEMU block graphs) that the disk benchmark compares. Storage
 * daemons on this machine each serve one copy of the disk. The "fast path" configurations open the
 * local file directly instead of through its daemon.
 */
final class DiskGraphs implements AutoCloseable {
    static final String PLAIN_QEMU_LABEL = "plain QEMU";

    static final String NBD_LABEL = "mirrored, without the ring";
    private static final int SIZE_MIB = 1024;
    private static final int CHUNK_BYTES = 64 * 1024;
    private static final int HOLE_COUNT = 8;
    private static final Epoch EPOCH = new Epoch(2);
    private static final Incarnation INCARNATION = new Incarnation(1);
    private static final DiskSpec DISK =
            new DiskSpec("data", DiskKind.MIRRORED, Optional.empty(), "raw", SIZE_MIB);

    private final Path disksDirectory;
    private final QemuSettings settings;
    private final QemuHypervisor hypervisor;
    private final Manifest localDaemon;
    private final Manifest remoteDaemon;

    /** A third daemon, because one with a ring does not use its I/O thread. */
    private final Manifest ringDaemon;

    private final Path ringSocket;

    DiskGraphs(Path directory, boolean fragmented) throws IOException {
        disksDirectory = Files.createTempDirectory(directory, "belay-bench");
        settings =
                QemuSettingsBuilder.builder()
                        .qemuBinary(programFromEnv("QEMU"))
                        .storageDaemon(programFromEnv("QSD"))
                        .qemuImg(programFromEnv("QEMU_IMG"))
                        .watchdog(programFromEnv("LEASH"))
                        .accel("tcg")
                        .machine("pc")
                        .cpu("")
                        .runDir(Files.createTempDirectory("bench"))
                        .disksDir(disksDirectory)
                        .serverName("disk-bench")
                        .nbdAddress("127.0.0.1")
                        .killBudget(Duration.ofMillis(250))
                        .sharedDiskPause(Duration.ofSeconds(90))
                        .timeout(LockstepTestbed.TIMEOUT)
                        .pairs(PairSettings.DEFAULT)
                        .confinement(ConfinementSettings.DEFAULT)
                        .storage(StorageSettings.DEFAULT)
                        .build();
        hypervisor = new QemuHypervisor(settings);
        try {
            localDaemon = startDaemon("local", fragmented);
            remoteDaemon = startDaemon("remote", fragmented);
            ringDaemon = startDaemon("ring", fragmented);
            ringSocket =
                    new RingExports(
                                    settings,
                                    ReplicaFiles.of(
                                            settings.runDir(), ringDaemon.spec().name(), EPOCH),
                                    Objects.requireNonNull(
                                            hypervisor.storageQmp(ringDaemon.replicaId())))
                            .add(0, "own0");
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /**
     * Returns the program that a BELAY_* variable names. BELAY_QSD is the storage daemon, and
     * {@code BELAY_LEASH} is the watchdog.
     */
    static Path programFromEnv(String name) {
        return Path.of(System.getenv("BELAY_" + name));
    }

    /** Postpones the deadline at which Belay's watchdog processes would stop the daemons. */
    void renewLease() {
        hypervisor
                .interfaces()
                .replicas()
                .extendDeadline(INCARNATION, BootClock.nanos() + LockstepTestbed.TIMEOUT.toNanos());
    }

    private Manifest startDaemon(String name, boolean fragmented) throws IOException {
        var spec = VmSpec.of(new VmName(name), 64).withDisks(List.of(DISK));
        var replicaId = new ReplicaId(spec.name(), EPOCH, new ServerName("alpha"), INCARNATION);
        var primaryReplicaId =
                new ReplicaId(spec.name(), new Epoch(1), new ServerName("bravo"), INCARNATION);
        renewLease();
        Await.result(
                hypervisor
                        .interfaces()
                        .pairs()
                        .prepareSecondary(
                                replicaId,
                                primaryReplicaId,
                                PairPurpose.MIRROR,
                                spec,
                                DiskHistory.HAS_RUN));
        fill(diskFile(spec), fragmented);
        return Manifest.read(ReplicaFiles.of(settings.runDir(), spec.name(), EPOCH).manifest())
                .orElseThrow();
    }

    /**
     * Fills the file with data. If {@code fragmented} is set, this method imitates a guest on a
     * thin-provisioned disk: it writes the chunks in random order and leaves a few holes.
     */
    private static void fill(Path file, boolean fragmented) throws IOException {
        int chunkCount = SIZE_MIB * (1024 * 1024 / CHUNK_BYTES);
        var chunks = new ArrayList<>(IntStream.range(0, chunkCount).boxed().toList());
        if (fragmented) {
            chunks.removeIf(chunk -> (chunk + 1) % (chunkCount / HOLE_COUNT) == 0);
            Collections.shuffle(chunks, new Random(1));
        }
        var bytes = new byte[CHUNK_BYTES];
        new Random(1).nextBytes(bytes);
        var block =
                ByteBuffer.allocateDirect(CHUNK_BYTES + 4096).alignedSlice(4096).put(bytes).flip();
        try (var out =
                FileChannel.open(file, StandardOpenOption.WRITE, ExtendedOpenOption.DIRECT)) {
            for (long chunk : chunks) {
                if (fragmented) {
                    // Allocate each chunk explicitly. Otherwise ext4 would preallocate neighboring
                    // blocks and prevent the fragmentation.
                    SparseFile.allocate(file, chunk * CHUNK_BYTES, CHUNK_BYTES);
                }
                out.write(block.duplicate(), chunk * CHUNK_BYTES);
            }
            out.force(true);
        }
    }

    private Path diskFile(VmSpec spec) {
        return new DiskFiles(settings).file(spec.name(), DISK, EPOCH);
    }

    String mirroredImageArgument() {
        return toImageArgument(mirroredBlockNode(DISK));
    }

    /** Call this before the first write, at which the daemons would open their maps. */
    void deleteChangeMaps() throws IOException {
        for (var daemon : List.of(localDaemon, remoteDaemon)) {
            Files.delete(ChangeMap.of(diskFile(daemon.spec())).file());
        }
    }

    Path localDiskFile() {
        return diskFile(localDaemon.spec());
    }

    /** Maps the label of each configuration to its image argument for qemu-img. */
    Map<String, String> imageArguments() {

        var fastPathNode =
                blockNode(
                        localDaemon,
                        new DiskSpec(
                                        "data",
                                        DiskKind.LOCAL,
                                        Optional.of(localDiskFile().toString()),
                                        "raw",
                                        0)
                                .withFastPath(true));
        // Disable locking, because the daemon already holds the lock on this file.
        fastPathNode.findParent("locking").put("locking", "off");
        var argumentsByLabel = new LinkedHashMap<String, String>();
        argumentsByLabel.put(PLAIN_QEMU_LABEL, toImageArgument(plainFileNode(localDaemon)));
        argumentsByLabel.put(
                "two local files",
                toImageArgument(quorumOf(plainFileNode(localDaemon), plainFileNode(remoteDaemon))));
        argumentsByLabel.put("unmirrored", toImageArgument(blockNode(localDaemon, DISK)));
        argumentsByLabel.put("unmirrored, fast path", toImageArgument(fastPathNode));
        var ring =
                QmpClient.arguments()
                        .put("driver", "raw")
                        .set("file", RingExports.clientNode("ring", ringSocket));
        argumentsByLabel.put(
                "mirrored", toImageArgument(quorumOf(ring, blockNode(remoteDaemon, DISK))));
        argumentsByLabel.put(NBD_LABEL, mirroredImageArgument());
        argumentsByLabel.put(
                "mirrored, fast path", toImageArgument(mirroredBlockNode(DISK.withFastPath(true))));
        return argumentsByLabel;
    }

    private ObjectNode blockNode(Manifest daemon, DiskSpec disk) {
        return QemuCommand.namedLocalCopyNode(
                daemon.spec().name().value(),
                settings,
                EPOCH,
                daemon.spec().withDisks(List.of(disk)),
                0,
                daemon.nbdPort());
    }

    private ObjectNode mirroredBlockNode(DiskSpec disk) {
        return quorumOf(blockNode(localDaemon, disk), blockNode(remoteDaemon, DISK));
    }

    private static ObjectNode quorumOf(ObjectNode local, ObjectNode remote) {
        var quorumNode = PairQemuArguments.quorumNode(0, EPOCH, "");
        quorumNode.putArray("children").add(local).add(remote);
        return quorumNode;
    }

    private ObjectNode plainFileNode(Manifest daemon) {
        return QmpClient.arguments()
                .put("driver", "file")
                .put("filename", diskFile(daemon.spec()).toString())
                .put("aio", "io_uring")
                .put("locking", "off");
    }

    /** Returns the prefix for a command that opens these graphs. */
    List<String> commandPrefix() {
        return List.of("env", "LD_PRELOAD=" + settings.ringLibrary());
    }

    private static String toImageArgument(ObjectNode child) {
        var topNode = QmpClient.arguments().put("driver", "raw");
        topNode.set("file", child);
        // One QEMU could not open several graphs with the same names.
        removeNodeNames(topNode);
        return "json:" + topNode;
    }

    private static void removeNodeNames(JsonNode node) {
        if (node instanceof ObjectNode object) {
            object.remove("node-name");
        }
        node.forEach(DiskGraphs::removeNodeNames);
    }

    double daemonCpuSeconds() {
        return Stream.of(localDaemon, remoteDaemon, ringDaemon)
                .mapToDouble(daemon ->
                        ProcessHandle.of(daemon.storage().orElseThrow().program().pid())
                                        .orElseThrow()
                                        .info()
                                        .totalCpuDuration()
                                        .orElseThrow()
                                        .toNanos()
                                / 1e9)
                .sum();
    }

    double checksumMibPerSecond() throws IOException {
        renewLease();
        long startNanos = System.nanoTime();
        DiskChecksums.of(localDiskFile(), 2, (_, _) -> {}).close();
        return SIZE_MIB * 1e9 / (System.nanoTime() - startNanos);
    }

    @Override
    public void close() throws IOException {
        Await.result(hypervisor.interfaces().replicas().killAll());
        hypervisor.close();
        Directories.delete(settings.runDir());
        Directories.delete(disksDirectory);
    }
}
