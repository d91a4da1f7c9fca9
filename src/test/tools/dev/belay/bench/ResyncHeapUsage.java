package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.model.WireName;
import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Measures the nodes' heap usage while the disk mirrors of many VMs are resynchronized at once.
 * Each resync compares the checksums of two sparse 64 GiB disk copies. Each heap value is the
 * maximum over both servers.
 *
 * @param idleMib the usage after a full garbage collection, before the resyncs
 * @param peakMib the highest usage during the resyncs, including garbage
 */
record ResyncHeapUsage(@WireName("vms") int vmCount, int idleMib, int peakMib, double seconds) {
    private static final long DISK_MIB = 64 * 1024;
    private static final Pattern GC_HEAP_CHANGE = Pattern.compile("(\\d+)M->(\\d+)M");

    static List<ResyncHeapUsage> measure(LabOptions.ProgressListener progress) throws IOException {
        progress.report("starting a lab");
        try (var lab =
                Lab.up(RestartTestbed.options().withSettings("belay.server.memory-mib = 65536"))) {
            var results = new ArrayList<ResyncHeapUsage>();
            int createdCount = 0;
            for (int vmCount : List.of(5, 50)) {
                progress.report("starting %d VMs".formatted(vmCount));
                lab.post("/api/v1/servers/%s/maintenance".formatted(lab.servers().getLast()));
                for (; createdCount < vmCount; createdCount++) {
                    new IdleVms(lab).create("vm" + createdCount, DISK_MIB);
                }
                new IdleVms(lab).awaitUnmirroredOn(lab.servers().getFirst(), vmCount);
                progress.report("resyncing them");
                results.add(measureResync(lab, vmCount));
            }
            return results;
        }
    }

    private static ResyncHeapUsage measureResync(Lab lab, int vmCount) throws IOException {
        var vms = new IdleVms(lab);
        var mirrorServer = lab.servers().getLast();
        for (int vmIndex = 0; vmIndex < vmCount; vmIndex++) {
            createStaleCopy(vms.diskFile(mirrorServer, "vm" + vmIndex));
        }
        for (var server : lab.servers()) {
            jcmd(lab, server, "VM.log", "what=gc", "output=" + gcLog(lab, server, vmCount));
            jcmd(lab, server, "GC.run");
        }
        long comparisonsBefore = countComparisons(lab);
        long startNanos = System.nanoTime();
        lab.post("/api/v1/servers/%s/activate".formatted(mirrorServer));
        vms.awaitProtected(vmCount);
        double seconds = (System.nanoTime() - startNanos) / 1e9;
        if (countComparisons(lab) - comparisonsBefore < vmCount) {
            throw new LabException("some disks were copied without a comparison");
        }
        int idleMib = 0;
        int peakMib = 0;
        for (var server : lab.servers()) {
            jcmd(lab, server, "GC.run");
            var gcLogText = Files.readString(gcLog(lab, server, vmCount));
            var gcEvents =
                    GC_HEAP_CHANGE
                            .matcher(gcLogText.substring(gcLogText.indexOf("Pause Full")))
                            .results()
                            .toList();
            idleMib = Math.max(idleMib, Integer.parseInt(gcEvents.getFirst().group(2)));
            for (var gcEvent : gcEvents.subList(1, gcEvents.size())) {
                peakMib = Math.max(peakMib, Integer.parseInt(gcEvent.group(1)));
            }
        }
        return new ResyncHeapUsage(vmCount, idleMib, peakMib, seconds);
    }

    private static long countComparisons(Lab lab) throws IOException {
        try (var lines = Files.lines(lab.logFile(lab.servers().getFirst()))) {
            return lines.filter(line -> line.contains("KiB that differed")).count();
        }
    }

    /**
     * Creates a disk copy that has no record of its last sync. Without that record, Belay must
     * compare checksums to find the changed blocks.
     */
    private static void createStaleCopy(Path disk) throws IOException {
        Files.createDirectories(disk.getParent());
        Files.deleteIfExists(disk.resolveSibling("base.json"));
        Files.write(disk, new byte[] {1}, StandardOpenOption.CREATE);
    }

    private static Path gcLog(Lab lab, String server, int vmCount) {
        return lab.logFile(server).resolveSibling("gc-%d.log".formatted(vmCount));
    }

    private static void jcmd(Lab lab, String server, String... command) throws IOException {
        var pid = Files.readString(lab.logFile(server).resolveSibling("jvm.pid")).strip();
        var commandPrefix = Stream.of(System.getProperty("java.home") + "/bin/jcmd", pid);
        var result =
                Tool.run(
                        LockstepTestbed.TIMEOUT,
                        Stream.concat(commandPrefix, Stream.of(command)).toList());
        if (!result.isSuccess()) {
            throw new LabException("jcmd failed: " + result.errorMessage());
        }
    }

    static String formatTable(List<ResyncHeapUsage> results) {
        return ColumnFormatter.formatTable(
                1,
                List.of("VMS", "IDLE HEAP, MIB", "PEAK HEAP, MIB", "ALL PROTECTED, S"),
                results.stream()
                        .map(result ->
                                List.of(
                                        Integer.toString(result.vmCount),
                                        Integer.toString(result.idleMib),
                                        Integer.toString(result.peakMib),
                                        ColumnFormatter.formatNumber(result.seconds)))
                        .toList());
    }
}
