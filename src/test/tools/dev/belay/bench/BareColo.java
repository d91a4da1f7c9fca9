package dev.belay.bench;

import dev.belay.lab.LabException;
import dev.belay.model.spec.KernelBoot;
import dev.belay.os.Await;
import dev.belay.os.Directories;
import dev.belay.os.Tool;
import dev.belay.qemu.host.LockstepRepair;
import dev.belay.qemu.qmp.QmpClient;
import dev.belay.qemu.qmp.QmpListener;
import dev.belay.qemu.qmp.QmpRecorder;
import dev.belay.qemu.replica.QemuCommand;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Runs one guest in COLO, QEMU's lockstep mode, without Belay and with default settings. The
 * lockstep benchmarks use it as their baseline. In lockstep, a secondary QEMU runs the same guest
 * as the primary, and periodic checkpoints copy the primary's state to it.
 */
final class BareColo implements AutoCloseable, QmpListener {
    static final String GUEST_ADDRESS = "10.215.0.2";
    private static final String BRIDGE = "colo-br";
    private static final String HOST_ADDRESS = "10.215.0.1";

    /** Matches the checkpoint interval that Belay uses for an idle guest. */
    private static final int CHECKPOINT_INTERVAL_MILLIS = 400;

    private static final String MACHINE_OPTIONS =
            """
            -nodefaults -display none -serial null -device VGA -device qemu-xhci -device usb-tablet
            -qmp unix:%1$s.qmp,server=on,wait=off -netdev tap,id=net,ifname=colo-%1$s,script=,downscript=
            -device virtio-net-pci,netdev=net,romfile= -device virtio-blk-pci,drive=disk
            -blockdev raw,node-name=local,file.driver=file,file.filename=%1$s.raw
            """;
    private static final String QUORUM_OPTION =
            "-blockdev quorum,node-name=disk,vote-threshold=1,read-pattern=fifo,children.0=";
    private static final String SECONDARY_OPTIONS =
            """
            -blockdev qcow2,node-name=hidden,backing=local,file.driver=file,file.filename=hidden
            -blockdev qcow2,node-name=active,backing=hidden,file.driver=file,file.filename=active
            -blockdev replication,node-name=copy,mode=secondary,top-id=disk,file=active
            -chardev socket,id=in,host=HOST,port=9003,server=on,wait=off
            -chardev socket,id=out,host=HOST,port=9004,server=on,wait=off
            -object filter-redirector,id=f1,netdev=net,queue=tx,indev=in,vnet_hdr_support=on
            -object filter-redirector,id=f2,netdev=net,queue=rx,outdev=out,vnet_hdr_support=on
            -object filter-rewriter,id=f3,netdev=net,queue=all,vnet_hdr_support=on -incoming defer
            """;
    private static final String CAPABILITY_COMMANDS =
            """
            migrate_set_capability return-path on
            migrate_set_capability x-colo on
            """;
    private static final String LISTEN_COMMANDS =
            """
            nbd_server_start HOST:9002
            nbd_server_add -w local
            migrate_incoming tcp:HOST:9001
            """;
    private static final String CONNECT_COMMANDS =
            """
            chardev-add socket,id=mirror,host=HOST,port=9003
            chardev-add socket,id=second,host=HOST,port=9004
            chardev-add socket,id=first,path=first,server=on,wait=off
            chardev-add socket,id=first-in,path=first
            chardev-add socket,id=out,path=out,server=on,wait=off
            chardev-add socket,id=out-in,path=out
            object_add filter-mirror,id=f1,netdev=net,queue=tx,outdev=mirror,vnet_hdr_support=on
            object_add filter-redirector,id=f2,netdev=net,queue=rx,indev=out,vnet_hdr_support=on
            object_add filter-redirector,id=f3,netdev=net,queue=rx,outdev=first,vnet_hdr_support=on
            object_add iothread,id=io
            object_add colo-compare,id=c,primary_in=first-in,secondary_in=second,outdev=out-in,iothread=io,vnet_hdr_support=on
            migrate_set_parameter max-bandwidth 0
            migrate_set_parameter x-checkpoint-delay %d
            migrate -d tcp:HOST:9001
            """
                    .formatted(CHECKPOINT_INTERVAL_MILLIS);

    /** How checkpoints send a changed page. */
    enum Encoding {
        WHOLE_PAGES("", ""),
        DELTAS(
                "",
                "migrate_set_capability xbzrle on\nmigrate_set_parameter xbzrle-cache-size 128M\n"),
        ZSTD(
                "migrate_set_capability multifd on\nmigrate_set_parameter multifd-compression zstd\n",
                "");

        private final String commandsForBoth;
        private final String commandsForPrimary;

        Encoding(String commandsForBoth, String commandsForPrimary) {
            this.commandsForBoth = commandsForBoth;
            this.commandsForPrimary = commandsForPrimary;
        }
    }

    private final Path dir = Files.createTempDirectory("colo");
    private final List<Process> qemus = new ArrayList<>();
    private final int memoryMib;
    private final KernelBoot boot;
    private final QmpClient primary;
    private String secondaryAddress = HOST_ADDRESS;
    private long checkpointStartNanos;
    private long checkpointCount;

    /** Counts the checkpoints that began before 85% of the regular interval had elapsed. */
    private long earlyCheckpointCount;

    private long pausedNanos;

    /**
     * Starts the primary QEMU.
     *
     * @param image the raw disk image to copy; if absent, the disk is blank
     */
    BareColo(int memoryMib, KernelBoot boot, Optional<Path> image) throws IOException {
        this.memoryMib = memoryMib;
        this.boot = boot;
        try {
            removeBridge();
            runProgram(
                    "ip",
                    "link",
                    "add",
                    BRIDGE,
                    "address",
                    "02:00:00:d7:00:01",
                    "up",
                    "type",
                    "bridge");
            runProgram("ip", "address", "add", HOST_ADDRESS + "/24", "dev", BRIDGE);
            image.ifPresentOrElse(
                    from -> runProgram("cp", from.toString(), file("a.raw")),
                    () -> runProgram("truncate", "-s", "64M", file("a.raw")));
            // The library does nothing unless deltas are enabled, and keeps them from corrupting
            // memory.
            var deltaRepair =
                    Path.of(System.getenv("BELAY_LEASH"))
                            .resolveSibling(LockstepRepair.DELTAS.baseName() + ".so");
            primary =
                    startQemu(
                            "a",
                            List.of("env", "LD_PRELOAD=" + deltaRepair),
                            QUORUM_OPTION + "local");
            runProgram("ip", "link", "set", "colo-a", "up", "master", BRIDGE);
        } catch (IOException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /**
     * Starts a QEMU process.
     *
     * @param name "a" for the primary, or "b" for the secondary
     */
    private QmpClient startQemu(String name, List<String> commandPrefix, String options)
            throws IOException {
        var command = new ArrayList<>(commandPrefix);
        command.addAll(
                List.of(
                        System.getenv("BELAY_QEMU"),
                        "-accel",
                        System.getenv().getOrDefault("BELAY_ACCEL", "tcg"),
                        "-m",
                        Integer.toString(memoryMib)));
        command.addAll(
                List.of(
                        "-kernel",
                        boot.kernel(),
                        "-initrd",
                        boot.initrd(),
                        "-append",
                        boot.commandLine()));
        command.addAll(
                List.of(
                        (MACHINE_OPTIONS.formatted(name)
                                        + options.replace("HOST", secondaryAddress))
                                .split("\\s+")));
        qemus.add(
                new ProcessBuilder(command)
                        .directory(dir.toFile())
                        .redirectError(ProcessBuilder.Redirect.INHERIT)
                        .start());
        return Await.result(
                QmpClient.connect(
                        dir.resolve(name + ".qmp"),
                        Duration.ofSeconds(30),
                        this,
                        QmpRecorder.NONE));
    }

    void enterLockstep() throws IOException {
        enterLockstep(List.of(), Encoding.WHOLE_PAGES);
    }

    void enterLockstep(LimitedLink link, Encoding encoding) throws IOException {
        secondaryAddress = LimitedLink.FAR_ADDRESS;
        enterLockstep(link.commandPrefix(), encoding);
    }

    /** The guest is paused for the whole copy, which therefore always ends. */
    private void enterLockstep(List<String> secondaryPrefix, Encoding encoding) throws IOException {
        runMonitorCommands(primary, "stop");
        runProgram("cp", file("a.raw"), file("b.raw"));
        runProgram("sync", file("b.raw"));
        for (var overlay : List.of("hidden", "active")) {
            runProgram(
                    System.getenv("BELAY_QEMU_IMG"),
                    "create",
                    "-f",
                    "qcow2",
                    file(overlay),
                    Long.toString(Files.size(dir.resolve("a.raw"))));
        }
        try (var secondary =
                startQemu("b", secondaryPrefix, SECONDARY_OPTIONS + QUORUM_OPTION + "copy")) {
            runMonitorCommands(
                    secondary, CAPABILITY_COMMANDS + encoding.commandsForBoth + LISTEN_COMMANDS);
        }
        var remoteDiskOptions =
                QmpClient.arguments()
                        .put("driver", "replication")
                        .put("node-name", "remote")
                        .put("mode", "primary");
        executeQmp(
                primary,
                "blockdev-add",
                remoteDiskOptions.set(
                        "file", QemuCommand.nbdNode("nbd", secondaryAddress, 9002, "local")));
        executeQmp(
                primary,
                "x-blockdev-change",
                QmpClient.arguments().put("parent", "disk").put("node", "remote"));
        runMonitorCommands(
                primary,
                CAPABILITY_COMMANDS
                        + encoding.commandsForBoth
                        + encoding.commandsForPrimary
                        + CONNECT_COMMANDS);
        LockstepTestbed.await("checkpoints of bare QEMU", () -> checkpointTotals().count() > 3);
    }

    /**
     * Returns the checkpoint totals so far, or throws if lockstep has ended. A guest runs faster
     * without lockstep, which would distort the benchmark.
     */
    CheckpointTotals checkpointTotals() {
        if (!executeQmp(primary, "query-migrate", QmpClient.arguments())
                        .path("status")
                        .asString()
                        .equals("colo")
                || !qemus.getLast().isAlive()) {
            throw new LabException("bare QEMU is not in lockstep");
        }
        synchronized (this) {
            return new CheckpointTotals(
                    System.nanoTime() / 1e9,
                    checkpointCount,
                    earlyCheckpointCount,
                    pausedNanos / 1_000_000,
                    CHECKPOINT_INTERVAL_MILLIS);
        }
    }

    /**
     * Counts checkpoints. QEMU sends STOP at the start of each checkpoint, and RESUME at its end.
     */
    @Override
    public synchronized void onEvent(String name, JsonNode data) {
        long now = System.nanoTime();
        if (name.equals("STOP")) {
            earlyCheckpointCount +=
                    now - checkpointStartNanos < CHECKPOINT_INTERVAL_MILLIS * 0.85e6 ? 1 : 0;
            checkpointStartNanos = now;
        } else if (name.equals("RESUME")) {
            checkpointCount++;
            pausedNanos += now - checkpointStartNanos;
        }
    }

    @Override
    public void onClose(String reason) {
        // No action is needed, because the next command fails and reports the closed connection.
    }

    private void runMonitorCommands(QmpClient qemu, String lines) {
        for (var line : lines.replace("HOST", secondaryAddress).lines().toList()) {
            var error =
                    executeQmp(
                                    qemu,
                                    "human-monitor-command",
                                    QmpClient.arguments().put("command-line", line))
                            .asString();
            if (!error.isBlank()) {
                throw new LabException(line + ": " + error);
            }
        }
    }

    private static JsonNode executeQmp(QmpClient qemu, String command, ObjectNode arguments) {
        return Await.result(qemu.execute(command, arguments, LockstepTestbed.TIMEOUT));
    }

    private String file(String name) {
        return dir.resolve(name).toString();
    }

    private static void runProgram(String... command) {
        var result = Tool.run(LockstepTestbed.TIMEOUT, List.of(command));
        if (!result.isSuccess()) {
            throw new LabException(String.join(" ", command) + ": " + result.errorMessage());
        }
    }

    private static void removeBridge() {
        Tool.run(LockstepTestbed.TIMEOUT, List.of("ip", "link", "delete", BRIDGE));
    }

    @Override
    public void close() throws IOException {
        qemus.forEach(Process::destroyForcibly);
        qemus.forEach(qemu -> qemu.onExit().join());
        removeBridge();
        Directories.delete(dir);
    }
}
