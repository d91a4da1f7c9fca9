package dev.belay.feature.vm;

import static java.util.stream.Collectors.joining;

import dev.belay.http.ProblemException;
import dev.belay.http.RequestBody;
import dev.belay.input.FieldReader;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.VmSpec;
import dev.belay.spec.SpecReader;
import java.util.Optional;
import org.apache.pekko.http.javadsl.model.HttpEntity;

/**
 * A request to change the ISO in one of a VM's CD drives.
 *
 * @param image the ISO to insert, or empty to eject
 */
record CdromChange(String drive, Optional<String> image) {
    static CdromChange read(String drive, HttpEntity.Strict body) {
        return RequestBody.read(
                body,
                "image",
                fields ->
                        new CdromChange(
                                drive,
                                Optional.of(
                                        fields.required(
                                                "image",
                                                SpecReader.readImage(fields, "image"),
                                                SpecReader.PATH_FORMAT_DESCRIPTION))));
    }

    VmSpec applyTo(VmSpec spec) {
        if (spec.cdroms().stream().noneMatch(cdrom -> cdrom.name().equals(drive))) {
            throw ProblemException.invalidParameter(
                    "VM '%s' has no CD drive '%s' (available: %s). Nothing was changed."
                            .formatted(
                                    spec.name(),
                                    FieldReader.toDisplayText(drive),
                                    spec.cdroms().isEmpty()
                                            ? "none"
                                            : spec.cdroms().stream()
                                                    .map(CdromSpec::name)
                                                    .collect(joining(", "))),
                    "Add the drive to 'cdroms' in the VM's specification, and run belay vm change -f <file>.");
        }
        return spec.withCdroms(
                spec.cdroms().stream()
                        .map(cdrom ->
                                cdrom.name().equals(drive) ? new CdromSpec(drive, image) : cdrom)
                        .toList());
    }
}
