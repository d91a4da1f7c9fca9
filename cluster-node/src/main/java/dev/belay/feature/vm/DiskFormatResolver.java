package dev.belay.feature.vm;

import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.model.FieldError;
import dev.belay.model.ImageNames;
import dev.belay.model.ServerName;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.replica.EligibilityReport;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Determines unspecified disk formats once, before the VM is created. If the format were probed at
 * each start, a guest could write an image header to its raw disk and thereby change the detected
 * format.
 */
final class DiskFormatResolver {
    private DiskFormatResolver() {}

    /** Fills in each missing format with the one that the servers detected. */
    static VmSpec resolve(VmSpec spec, Map<ServerName, EligibilityReport> reports) {
        var errors = new ArrayList<FieldError>();
        var disks = new ArrayList<DiskSpec>();
        for (var disk : spec.disks()) {
            disks.add(
                    disk.format().isEmpty()
                            ? disk.withFormat(detectFormat(spec, disk, reports, errors))
                            : disk);
        }
        if (!errors.isEmpty()) {
            throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, errors);
        }
        return spec.withDisks(disks);
    }

    private static String detectFormat(
            VmSpec spec,
            DiskSpec disk,
            Map<ServerName, EligibilityReport> reports,
            List<FieldError> errors) {
        var formatsByServer = new TreeMap<String, String>();
        reports.forEach((server, report) -> {
            var format = report.formats().get(disk.name());
            if (format != null && spec.placement().allows(server) && report.problems().isEmpty()) {
                formatsByServer.put(server.value(), format);
            }
        });
        var field = "disks[%d].format".formatted(spec.disks().indexOf(disk));
        if (new TreeSet<>(formatsByServer.values()).size() > 1) {
            errors.add(
                    new FieldError(
                            field,
                            "missing, and the file's format differs between servers: %s. Copy the same file to every server"
                                    .formatted(formatsByServer)));
        }
        if (!formatsByServer.isEmpty()) {
            return formatsByServer.firstEntry().getValue();
        }
        return disk.path()
                .flatMap(ImageNames::inferFormat)
                .orElseGet(() -> {
                    errors.add(
                            new FieldError(
                                    field,
                                    "missing, and no server is available to detect it; specify raw or qcow2"));
                    return "raw";
                });
    }
}
