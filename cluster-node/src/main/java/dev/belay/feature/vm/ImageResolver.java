package dev.belay.feature.vm;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.Singletons;
import dev.belay.decision.image.Images;
import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.input.Fields;
import dev.belay.model.CdromSpec;
import dev.belay.model.ClusterImage;
import dev.belay.model.DiskSpec;
import dev.belay.model.Fault;
import dev.belay.model.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Finds the images of the cluster that a specification names. The VM keeps their sums, so that each
 * server begins its disks as the same bytes.
 */
record ImageResolver(Images known) {
    static ImageResolver of(ClusterReader reader) {
        return new ImageResolver(reader.state(Singletons.IMAGES));
    }

    /**
     * The same specification with the images that it names.
     *
     * @param now the VM as it is, which keeps its images whatever has their names by now; empty: it
     *     is new
     */
    VmSpec in(VmSpec wish, Optional<VmSpec> now) {
        var faults = new ArrayList<Fault>();
        var before = now.stream().flatMap(VmSpec::files).toList();
        var disks = new ArrayList<DiskSpec>();
        for (int k = 0; k < wish.disks().size(); k++) {
            disks.add(disk(wish.disks().get(k), "disks[%d]".formatted(k), before, faults));
        }
        var drives = new ArrayList<CdromSpec>();
        for (int k = 0; k < wish.cdroms().size(); k++) {
            drives.add(drive(wish.cdroms().get(k), "cdroms[%d]".formatted(k), before, faults));
        }
        if (!faults.isEmpty()) {
            throw RequestBody.invalid(Code.INVALID_SPEC, faults);
        }
        return wish.withDisks(disks).withCdroms(drives);
    }

    private DiskSpec disk(DiskSpec disk, String field, List<String> before, List<Fault> faults) {
        var name = disk.path().filter(ClusterImage::isNamed);
        if (name.isEmpty()) {
            return disk;
        }
        var found = find(name.get(), field + ".image", before, faults);
        if (!disk.kind().isMade() && ClusterImage.isReference(found)) {
            faults.add(
                    new Fault(
                            field + ".kind",
                            "must be mirrored or ephemeral, because cluster images are read-only templates"));
        }
        var format = found.endsWith(".iso") ? "raw" : "qcow2";
        if (!disk.format().isEmpty() && !disk.format().equals(format)) {
            faults.add(
                    new Fault(
                            field + ".format",
                            "image '%s' is %s; omit format".formatted(name.get(), format)));
        }
        return disk.withPath(found).withFormat(format);
    }

    private CdromSpec drive(
            CdromSpec drive, String field, List<String> before, List<Fault> faults) {
        var name = drive.image().filter(ClusterImage::isNamed);
        if (name.isEmpty()) {
            return drive;
        }
        var found = find(name.get(), field + ".image", before, faults);
        if (found.endsWith(".qcow2")) {
            faults.add(
                    new Fault(
                            field + ".image",
                            "'%s' is a disk image, not an ISO"
                                    .formatted(ClusterImage.shown(found))));
        }
        return new CdromSpec(drive.name(), Optional.of(found));
    }

    private String find(String name, String field, List<String> before, List<Fault> faults) {
        return Stream.concat(
                        before.stream()
                                .filter(ClusterImage::isNamed)
                                .filter(old ->
                                        old.equals(name) || ClusterImage.shown(old).equals(name)),
                        known.find(name).map(ClusterImage::reference).stream())
                .findFirst()
                .orElseGet(() -> {
                    faults.add(
                            new Fault(
                                    field,
                                    "expected %s, or a cluster image (%s), but got '%s'"
                                            .formatted(
                                                    SpecReader.PATH_FORM,
                                                    names(),
                                                    Fields.shown(name))));
                    return name;
                });
    }

    private String names() {
        return known.all().isEmpty()
                ? "none yet; see belay image add"
                : known.all().stream()
                        .map(ClusterImage::name)
                        .sorted()
                        .limit(10)
                        .collect(Collectors.joining(", "));
    }
}
