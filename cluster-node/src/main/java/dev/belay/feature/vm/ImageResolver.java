package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.admin.ClusterReader;
import dev.belay.cluster.Singletons;
import dev.belay.decision.image.Images;
import dev.belay.http.Problem.Code;
import dev.belay.http.RequestBody;
import dev.belay.input.FieldReader;
import dev.belay.model.ClusterImage;
import dev.belay.model.FieldError;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Resolves the image names in a VM specification. Each name becomes a reference that includes the
 * image's checksum, so that every server creates the VM's disks from identical data.
 */
record ImageResolver(Images images) {
    static ImageResolver of(ClusterReader reader) {
        return new ImageResolver(reader.state(Singletons.IMAGES));
    }

    /**
     * Returns the specification with its image names resolved. An existing VM keeps each image that
     * it uses, even if the image's name has since been given to another image.
     *
     * @param currentSpec the VM's current specification, or empty for a new VM
     */
    VmSpec resolve(VmSpec desiredSpec, Optional<VmSpec> currentSpec) {
        var errors = new ArrayList<FieldError>();
        var currentFiles = currentSpec.stream().flatMap(VmSpec::files).toList();
        var disks = new ArrayList<DiskSpec>();
        for (int i = 0; i < desiredSpec.disks().size(); i++) {
            disks.add(
                    resolveDisk(
                            desiredSpec.disks().get(i),
                            "disks[%d]".formatted(i),
                            currentFiles,
                            errors));
        }
        var drives = new ArrayList<CdromSpec>();
        for (int i = 0; i < desiredSpec.cdroms().size(); i++) {
            drives.add(
                    resolveDrive(
                            desiredSpec.cdroms().get(i),
                            "cdroms[%d]".formatted(i),
                            currentFiles,
                            errors));
        }
        if (!errors.isEmpty()) {
            throw RequestBody.invalidFieldsError(Code.INVALID_SPEC, errors);
        }
        return desiredSpec.withDisks(disks).withCdroms(drives);
    }

    private DiskSpec resolveDisk(
            DiskSpec disk, String field, List<String> currentFiles, List<FieldError> errors) {
        var name = disk.path().filter(ClusterImage::isClusterImage);
        if (name.isEmpty()) {
            return disk;
        }
        var reference = resolveReference(name.get(), field + ".image", currentFiles, errors);
        if (!disk.kind().isCreatedByBelay() && ClusterImage.isReference(reference)) {
            errors.add(
                    new FieldError(
                            field + ".kind",
                            "must be mirrored or ephemeral, because cluster images are read-only templates"));
        }
        var format = reference.endsWith(".iso") ? "raw" : "qcow2";
        if (ClusterImage.isReference(reference)
                && !disk.format().isEmpty()
                && !disk.format().equals(format)) {
            errors.add(
                    new FieldError(
                            field + ".format",
                            "image '%s' is %s; omit format".formatted(name.get(), format)));
        }
        return disk.withPath(reference).withFormat(format);
    }

    private CdromSpec resolveDrive(
            CdromSpec drive, String field, List<String> currentFiles, List<FieldError> errors) {
        var name = drive.image().filter(ClusterImage::isClusterImage);
        if (name.isEmpty()) {
            return drive;
        }
        var reference = resolveReference(name.get(), field + ".image", currentFiles, errors);
        if (reference.endsWith(".qcow2")) {
            errors.add(
                    new FieldError(
                            field + ".image",
                            "'%s' is a disk image, not an ISO"
                                    .formatted(ClusterImage.displayName(reference))));
        }
        return new CdromSpec(drive.name(), Optional.of(reference));
    }

    /**
     * Returns the image's reference, preferring an image that the VM already uses. For an unknown
     * image, records an error and returns the name unchanged.
     */
    private String resolveReference(
            String name, String field, List<String> currentFiles, List<FieldError> errors) {
        return Stream.concat(
                        currentFiles.stream()
                                .filter(ClusterImage::isClusterImage)
                                .filter(file ->
                                        file.equals(name)
                                                || ClusterImage.displayName(file).equals(name)),
                        images.find(name).map(ClusterImage::reference).stream())
                .findFirst()
                .orElseGet(() -> {
                    errors.add(
                            new FieldError(
                                    field,
                                    "expected %s, or a cluster image (%s), but got '%s'"
                                            .formatted(
                                                    SpecReader.PATH_FORMAT_DESCRIPTION,
                                                    describeAvailableImages(),
                                                    FieldReader.toDisplayText(name))));
                    return name;
                });
    }

    private String describeAvailableImages() {
        return images.all().isEmpty()
                ? "none yet; see belay image add"
                : images.all().stream()
                        .map(ClusterImage::name)
                        .sorted()
                        .limit(10)
                        .collect(joining(", "));
    }
}
