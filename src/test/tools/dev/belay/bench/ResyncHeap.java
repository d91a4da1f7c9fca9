package dev.belay.bench;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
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
 * The heap of a node while all its VMs resync at once, by comparing sparse disks of 64 GiB. Each
 * figure is that of the server with the larger one.
 *
 * @param idleMib after a full collection, before the resyncs
 * @param peakMib before any collection during the resyncs, so it includes garbage
 */
record ResyncHeap(int vms, int idleMib, int peakMib, double seconds) {
    private static final long DISK_MIB = 64 * 1024;
    private static final Pattern COLLECTION = Pattern.compile("(\\d+)M->(\\d+)M");

    static List<ResyncHeap> measure(LabOptions.Progress progress) throws IOException {
        progress.say("starting a lab");
        try (var lab = Lab.up(Stage.options().withSettings("belay.server.memory-mib = 65536"))) {
            var results = new ArrayList<ResyncHeap>();
            int created = 0;
            for (int count : List.of(5, 50)) {
                progress.say("starting %d VMs".formatted(count));
                lab.post("/api/v1/servers/%s/maintenance".formatted(lab.servers().getLast()));
                for (; created < count; created++) {
                    new IdleVms(lab).create("vm" + created, DISK_MIB);
                }
                new IdleVms(lab).awaitAloneOn(lab.servers().getFirst(), count);
                progress.say("resyncing them");
                results.add(resync(lab, count));
            }
            return results;
        }
    }

    private static ResyncHeap resync(Lab lab, int count) throws IOException {
        var vms = new IdleVms(lab);
        var mirror = lab.servers().getLast();
        for (int vm = 0; vm < count; vm++) {
            plantOldCopy(vms.disk(mirror, "vm" + vm));
        }
        for (var server : lab.servers()) {
            jcmd(lab, server, "VM.log", "what=gc", "output=" + log(lab, server, count));
            jcmd(lab, server, "GC.run");
        }
        long earlier = comparisons(lab);
        long began = System.nanoTime();
        lab.post("/api/v1/servers/%s/activate".formatted(mirror));
        vms.awaitProtected(count);
        double seconds = (System.nanoTime() - began) / 1e9;
        if (comparisons(lab) - earlier < count) {
            throw new LabException("some disks were copied without a comparison");
        }
        int idle = 0;
        int peak = 0;
        for (var server : lab.servers()) {
            jcmd(lab, server, "GC.run");
            var text = Files.readString(log(lab, server, count));
            var collections =
                    COLLECTION
                            .matcher(text.substring(text.indexOf("Pause Full")))
                            .results()
                            .toList();
            idle = Math.max(idle, Integer.parseInt(collections.getFirst().group(2)));
            for (var collection : collections.subList(1, collections.size())) {
                peak = Math.max(peak, Integer.parseInt(collection.group(1)));
            }
        }
        return new ResyncHeap(count, idle, peak, seconds);
    }

    private static long comparisons(Lab lab) throws IOException {
        try (var lines = Files.lines(lab.log(lab.servers().getFirst()))) {
            return lines.filter(line -> line.contains("has compared its disks")).count();
        }
    }

    /** A copy of unknown age has to be compared. */
    private static void plantOldCopy(Path disk) throws IOException {
        Files.createDirectories(disk.getParent());
        Files.deleteIfExists(disk.resolveSibling("base.json"));
        Files.write(disk, new byte[] {1}, StandardOpenOption.CREATE);
    }

    private static Path log(Lab lab, String server, int count) {
        return lab.log(server).resolveSibling("gc-%d.log".formatted(count));
    }

    private static void jcmd(Lab lab, String server, String... command) throws IOException {
        var pid = Files.readString(lab.log(server).resolveSibling("jvm.pid")).strip();
        var program = Stream.of(System.getProperty("java.home") + "/bin/jcmd", pid);
        var result =
                Tool.run(PairStage.PATIENCE, Stream.concat(program, Stream.of(command)).toList());
        if (!result.ok()) {
            throw new LabException("jcmd failed: " + result.complaint());
        }
    }

    static String table(List<ResyncHeap> results) {
        return Columns.text(
                1,
                List.of("VMS", "IDLE HEAP, MIB", "PEAK HEAP, MIB", "ALL PROTECTED, S"),
                results.stream()
                        .map(result ->
                                List.of(
                                        Integer.toString(result.vms),
                                        Integer.toString(result.idleMib),
                                        Integer.toString(result.peakMib),
                                        Columns.number(result.seconds)))
                        .toList());
    }
}
