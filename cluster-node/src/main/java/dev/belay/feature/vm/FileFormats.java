package dev.belay.feature.vm;

import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.ImageNames;
import dev.belay.model.ServerName;
import dev.belay.model.VmSpec;
import dev.belay.replica.Fitness;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Fixes the formats of files for which nobody gave one, before the VM is made. If they were guessed
 * at each start, a guest could change how its raw disk is read by what it writes there.
 */
final class FileFormats {
    private FileFormats() {}

    /**
     * @param answers what each server has found
     */
    static VmSpec fix(VmSpec spec, Map<ServerName, Fitness> answers) {
        var faults = new ArrayList<Fault>();
        var disks = new ArrayList<DiskSpec>();
        for (var disk : spec.disks()) {
            disks.add(
                    disk.format().isEmpty()
                            ? disk.withFormat(format(spec, disk, answers, faults))
                            : disk);
        }
        if (!faults.isEmpty()) {
            throw RequestBody.invalid(Code.INVALID_SPEC, faults);
        }
        return spec.withDisks(disks);
    }

    private static String format(
            VmSpec spec, DiskSpec disk, Map<ServerName, Fitness> answers, List<Fault> faults) {
        var found = new TreeMap<String, String>();
        answers.forEach((server, said) -> {
            var format = said.formats().get(disk.name());
            if (format != null && spec.placement().allows(server) && said.problems().isEmpty()) {
                found.put(server.value(), format);
            }
        });
        var field = "disks[%d].format".formatted(spec.disks().indexOf(disk));
        if (new TreeSet<>(found.values()).size() > 1) {
            faults.add(
                    new Fault(
                            field,
                            "missing, and the file's format differs between servers: %s. Copy the same file to every server"
                                    .formatted(found)));
        }
        if (!found.isEmpty()) {
            return found.firstEntry().getValue();
        }
        return disk.path()
                .flatMap(ImageNames::format)
                .orElseGet(() -> {
                    faults.add(
                            new Fault(
                                    field,
                                    "missing, and no server is available to detect it; specify raw or qcow2"));
                    return "raw";
                });
    }
}
