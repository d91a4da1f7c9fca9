package dev.belay.feature.site;

import dev.belay.decision.Replication;
import dev.belay.decision.site.Sites;
import dev.belay.decision.site.Sites.Site;
import dev.belay.http.ProblemException;
import dev.belay.http.ReplyAwaiter;
import dev.belay.input.DocumentParser;
import dev.belay.input.FieldReader;
import dev.belay.model.spec.CdromSpec;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.KernelBoot;
import dev.belay.model.spec.NicSpec;
import dev.belay.model.spec.Placement;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.site.Point;
import dev.belay.qemu.site.TransferRequest;
import dev.belay.spec.SpecFields;
import dev.belay.spec.SpecParser;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Translates a VM's specification for the other site. Every path that a standby names on these
 * servers was chosen by this site's admin.
 */
final class StandbySpecs {
    /** Far above any VM's. Parsing costs memory for each value, and the other site chooses them. */
    private static final int MAX_VALUES = 10_000;

    private static final int MAX_CHARACTERS = 192 * 1024;

    private StandbySpecs() {}

    static Optional<String> unsupportedReason(VmSpec spec) {
        if (spec.adopted().isPresent()) {
            return Optional.of(
                    "libvirt defines VM '%s', so another site cannot run it"
                            .formatted(spec.name()));
        }
        return spec.disks().stream()
                .filter(DiskSpec::writesToPath)
                .findFirst()
                .map(disk ->
                        "Only mirrored disks can be replicated, but disk '%s' is %s"
                                .formatted(
                                        disk.name(), disk.kind().name().toLowerCase(Locale.ROOT)))
                .or(() ->
                        Optional.of("VM '%s' has no mirrored disk".formatted(spec.name()))
                                .filter(_ -> !spec.isMirrored()));
    }

    static String toWire(VmSpec spec) {
        return SpecFields.toJson(Replication.withoutImages(spec).withPlacement(Placement.ANYWHERE))
                .toString();
    }

    /**
     * Parses the other site's text, and throws if it cannot be used here.
     *
     * @param local the standby as it is now, whose files stay
     */
    static VmSpec fromWire(String json, Site site, Optional<VmSpec> local) {
        if (json.length() > MAX_CHARACTERS
                || json.chars().filter(character -> "[{,".indexOf(character) >= 0).count()
                        > MAX_VALUES) {
            throw refusal("The VM's specification is too large");
        }
        var result = SpecParser.parse(json, DocumentParser.Syntax.JSON);
        if (!(result instanceof SpecParser.Parsed(var parsed))) {
            throw refusal(
                    "The VM's specification is not valid at the standby's site, which may need an update"
                            + (result instanceof SpecParser.InvalidFields(var errors)
                                    ? ": %s: %s"
                                            .formatted(
                                                    errors.getFirst().field(),
                                                    errors.getFirst().reason())
                                    : ""));
        }
        unsupportedReason(parsed)
                .ifPresent(reason -> {
                    throw refusal(reason);
                });
        var spec = Replication.withoutImages(parsed);
        var localBoot = local.flatMap(VmSpec::kernelBoot);
        return spec.withPlacement(Placement.ANYWHERE)
                .withDisks(
                        spec.disks().stream()
                                .map(disk ->
                                        disk.path()
                                                .map(path ->
                                                        disk.withPath(
                                                                localFile(
                                                                        path,
                                                                        site,
                                                                        local.flatMap(own ->
                                                                                pathOfSame(
                                                                                        disk,
                                                                                        own)))))
                                                .orElse(disk))
                                .toList())
                .withCdroms(
                        spec.cdroms().stream()
                                .map(drive -> new CdromSpec(drive.name(), Optional.empty()))
                                .toList())
                .withKernelBoot(
                        spec.kernelBoot()
                                .map(boot ->
                                        new KernelBoot(
                                                localFile(
                                                        boot.kernel(),
                                                        site,
                                                        localBoot.map(KernelBoot::kernel)),
                                                localFile(
                                                        boot.initrd(),
                                                        site,
                                                        localBoot.map(KernelBoot::initrd)),
                                                boot.commandLine())))
                .withNics(
                        spec.nics().stream()
                                .map(nic -> connect(nic, site.settings().networks()))
                                .toList());
    }

    /** Another format could make a file name further ones. */
    private static Optional<String> pathOfSame(DiskSpec disk, VmSpec local) {
        return local.disks().stream()
                .filter(own ->
                        own.name().equals(disk.name())
                                && own.kind() == disk.kind()
                                && own.format().equals(disk.format()))
                .findFirst()
                .flatMap(DiskSpec::path);
    }

    private static String localFile(String path, Site site, Optional<String> current) {
        if (path.isEmpty()) {
            return path;
        }
        var there = Path.of(path).normalize();
        return site.settings().files().stream()
                .filter(mapping -> there.startsWith(mapping.there()))
                .findFirst()
                .map(mapping ->
                        Path.of(mapping.here())
                                .resolve(Path.of(mapping.there()).relativize(there))
                                .toString())
                .or(() -> current.filter(own -> isCounterpart(Path.of(own), there, site)))
                .orElseThrow(() ->
                        refusal(
                                "The VM uses the file %s, which the standby's site must allow first. Run this there: belay site set %s --file DIRECTORY"
                                        .formatted(
                                                FieldReader.toDisplayText(path, 200),
                                                site.name())));
    }

    /**
     * A VM that has moved away from here returns to its own file, which needs no mapping. If the
     * standby's file has another name or came from a mapping, the source has changed to another
     * file instead.
     */
    private static boolean isCounterpart(Path own, Path there, Site site) {
        return own.isAbsolute()
                && Objects.equals(own.getFileName(), there.getFileName())
                && site.settings().files().stream()
                        .noneMatch(mapping -> own.startsWith(mapping.here()));
    }

    /** A mapping for the VLAN comes before one for the whole bridge, which keeps the VLAN. */
    private static NicSpec connect(NicSpec nic, List<Sites.Mapping> networks) {
        Function<String, Optional<String[]>> find =
                there ->
                        networks.stream()
                                .filter(mapping -> mapping.there().equals(there))
                                .findFirst()
                                .map(mapping -> mapping.here().split(":", -1));
        Function<String[], Optional<Integer>> vlanOf =
                parts -> Stream.of(parts).skip(1).findFirst().map(Integer::valueOf);
        return nic.vlan()
                .flatMap(vlan -> find.apply(nic.bridge() + ":" + vlan))
                .map(here -> nic.withConnection(here[0], vlanOf.apply(here)))
                .or(() ->
                        find.apply(nic.bridge())
                                .map(here ->
                                        nic.withConnection(
                                                here[0], nic.vlan().or(() -> vlanOf.apply(here)))))
                .orElse(nic);
    }

    /**
     * Gives the mirrored disks the sizes of a point, and throws unless it has exactly these disks.
     */
    static VmSpec withDisksOf(Point point, VmSpec spec) {
        var mirrored =
                spec.mirroredDiskIndexes().stream()
                        .map(index -> spec.disks().get(index).name())
                        .sorted()
                        .toList();
        if (!mirrored.equals(
                point.disks().stream().map(TransferRequest.Disk::name).sorted().toList())) {
            throw refusal("The VM's disks differ from its specification, as during a change");
        }
        return spec.withDisks(
                spec.disks().stream()
                        .map(disk ->
                                point.disk(disk.name())
                                        .filter(_ -> !disk.isFirmwareStorage())
                                        .map(saved ->
                                                disk.withSizeMiB(
                                                        Math.toIntExact(
                                                                Math.ceilDiv(
                                                                        saved.bytes(), 1L << 20))))
                                        .orElse(disk))
                        .toList());
    }

    /** Tells Windows that its disks have gone back in time. */
    static VmSpec withNewGenerationId(VmSpec spec) {
        return spec.withHardware(
                spec.hardware()
                        .withGenerationId(
                                spec.hardware()
                                        .generationId()
                                        .map(_ -> UUID.randomUUID().toString())));
    }

    private static ProblemException refusal(String reason) {
        return ProblemException.conflict(ReplyAwaiter.asSentence(reason), "");
    }
}
