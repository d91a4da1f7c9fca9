package dev.belay.bench;

import com.sun.nio.file.ExtendedOpenOption;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.os.Await;
import dev.belay.os.Tool;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.function.BiConsumer;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/**
 * Measures how long it takes to bring a VM's disk mirror up to date after one of its two servers
 * has lost power.
 *
 * @param server the role of the server that lost power: "primary" or "secondary"
 * @param seconds the time from power-on until the mirror is up to date, including node startup
 * @param syncSeconds the part of that time spent syncing disks
 */
record ResyncTime(String server, int gib, double seconds, double syncSeconds) {
    private static final String VM_PATH = "/api/v1/vms/" + RestartTestbed.VM_NAME;
    private static final Duration TIMEOUT = Duration.ofMinutes(30);

    static List<ResyncTime> measure(
            List<Integer> sizesGib,
            LabOptions.ProgressListener progress,
            BiConsumer<LockstepTestbed, Integer> afterPowerCuts)
            throws IOException {
        var times = new ArrayList<ResyncTime>();
        for (int gib : sizesGib) {
            progress.report("starting a lab and a VM with %d GiB of data".formatted(gib));
            try (var testbed =
                    LockstepTestbed.startWithCustomVm(lab ->
                            lab.createVm(RestartTestbed.VM_NAME, address -> spec(address, gib))
                                    .address())) {
                awaitProtected(testbed);
                testbed.lab().awaitGuest(testbed.guestAddress(), LockstepTestbed.TIMEOUT);
                fillBothDiskCopies(testbed, gib);
                for (var role : List.of("secondary", "primary")) {
                    progress.report("cutting power to the " + role);
                    times.add(measurePowerCut(testbed, role, gib));
                }
                afterPowerCuts.accept(testbed, gib);
            }
        }
        return times;
    }

    static ObjectNode spec(String address, int gib) {
        var spec = TestVm.disklessSpec(RestartTestbed.VM_NAME, address, "belay.shell=10");
        var disks = spec.putArray("disks");
        disks.addObject().put("name", "root").put("kind", "mirrored").put("sizeMiB", 64);
        disks.addObject().put("name", "data").put("kind", "mirrored").put("sizeMiB", gib * 1024);
        return spec;
    }

    /**
     * Fills the disk files on both servers directly, because writing through an emulated guest
     * would take far longer. Belay stores these files in the directory "legs".
     */
    static void fillBothDiskCopies(LockstepTestbed testbed, int gib) throws IOException {

        var servers = testbed.lab().servers();
        Await.runConcurrently(
                () -> fillDiskCopy(testbed.lab().disksDirectory(servers.getFirst()), gib),
                () -> fillDiskCopy(testbed.lab().disksDirectory(servers.getLast()), gib));
        Tool.run(TIMEOUT, List.of("sync"));
        awaitProtected(testbed);
    }

    /** The data compresses well, so that a full backup needs little space. */
    static void fillDiskCopy(Path disksDir, int gib) throws IOException {
        var page = new byte[4096];
        new Random(1).nextBytes(page);
        var block =
                ByteBuffer.allocateDirect((4 << 20) + page.length)
                        .alignedSlice(page.length)
                        .limit(4 << 20);
        while (block.hasRemaining()) {
            block.put(page);
        }
        block.flip();
        try (var file =
                FileChannel.open(
                        disksDir.resolve("legs/" + RestartTestbed.VM_NAME + "/data.raw"),
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DSYNC,
                        ExtendedOpenOption.DIRECT)) {
            while (file.position() < (long) gib << 30) {
                file.write(block.duplicate());
            }
        }
    }

    private static ResyncTime measurePowerCut(LockstepTestbed testbed, String role, int gib)
            throws IOException {
        try (var shell = new Socket(testbed.guestAddress(), 10)) {
            shell.setSoTimeout((int) LockstepTestbed.TIMEOUT.toMillis());
            shell.getOutputStream()
                    .write(
                            "dd if=/dev/urandom of=/dev/vdb bs=1M count=16 oflag=direct 2>/dev/null; echo $?\n"
                                    .getBytes(StandardCharsets.US_ASCII));
            if (shell.getInputStream().read() != '0') {
                throw new LabException("the guest could not write to its disk");
            }
        }
        var server = testbed.vmJson().path(role).asString();
        testbed.lab().cutPower(server);
        LockstepTestbed.await(
                "the VM to run without a mirror",
                () -> {
                    var vm = testbed.vmJson();
                    return vm.path("state").asString().equals("Running")
                            && vm.path("secondary").isNull()
                            && !vm.path("primary").asString().equals(server);
                });
        testbed.lab().awaitGuest(testbed.guestAddress(), LockstepTestbed.TIMEOUT);
        long poweredOnNanos = System.nanoTime();
        testbed.lab().start(server);
        LockstepTestbed.await(
                "the resync to begin",
                () ->
                        freshVmStatus(testbed)
                                .filter(vm -> vm.path("secondary").isString())
                                .isPresent());
        long syncStartNanos = System.nanoTime();
        awaitProtected(testbed);
        long protectedNanos = System.nanoTime();
        return new ResyncTime(
                role,
                gib,
                (protectedNanos - poweredOnNanos) / 1e9,
                (protectedNanos - syncStartNanos) / 1e9);
    }

    /**
     * Returns the VM's status, or empty if it is stale. A node that has just started may report the
     * state from before the power cut.
     */
    private static Optional<JsonNode> freshVmStatus(LockstepTestbed testbed) {
        return testbed.lab().get(VM_PATH).filter(vm -> vm.path("current").asBoolean());
    }

    static void awaitProtected(LockstepTestbed testbed) {
        if (!Await.until(
                TIMEOUT,
                100,
                () ->
                        freshVmStatus(testbed)
                                .filter(vm -> vm.path("protection").asString().equals("PROTECTED"))
                                .isPresent())) {
            throw new LabException(
                    "the VM was not protected within %d minutes".formatted(TIMEOUT.toMinutes()));
        }
    }

    static String formatTable(List<ResyncTime> times) {
        return ColumnFormatter.formatTable(
                1,
                List.of(
                        "POWER CUT ON",
                        "DATA, GIB",
                        "POWER-ON TO PROTECTED, S",
                        "OF WHICH RESYNC, S"),
                times.stream()
                        .map(time ->
                                List.of(
                                        time.server,
                                        Integer.toString(time.gib),
                                        ColumnFormatter.formatNumber(time.seconds),
                                        ColumnFormatter.formatNumber(time.syncSeconds)))
                        .toList());
    }
}
