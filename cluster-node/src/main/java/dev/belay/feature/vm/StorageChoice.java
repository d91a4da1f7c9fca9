package dev.belay.feature.vm;

import dev.belay.http.ProblemException;
import dev.belay.http.QueryParameters;
import dev.belay.model.spec.DiskLocation;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.VmSpec;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Where a restore, revert, clone or import puts a VM's disks. A location is {@code mirrored}, a
 * directory, a Ceph pool or a LUN.
 *
 * @param locations by disk name; the empty name stands for all other disks
 */
public record StorageChoice(Map<String, String> locations) {
    public static final StorageChoice DEFAULT = new StorageChoice(Map.of());
    public static final String PARAMETER = "storage";

    private static final String MIRRORED = "mirrored";
    private static final int MAX_LENGTH = 4096;
    private static final Pattern ENTRY =
            Pattern.compile("(?:([A-Za-z][A-Za-z0-9-]{0,39})=)?(\\P{Cntrl}+)");
    private static final DateTimeFormatter TIMESTAMP =
            DateTimeFormatter.ofPattern("yyyyMMdd-HHmmss").withZone(ZoneOffset.UTC);

    public StorageChoice {
        locations = Map.copyOf(locations);
    }

    public static StorageChoice of(QueryParameters query) {
        return query.text(PARAMETER).map(StorageChoice::parse).orElse(DEFAULT);
    }

    /** Parses entries of the form {@code [DISK=]LOCATION}, separated by commas. */
    public static StorageChoice parse(String text) {
        if (text.length() > MAX_LENGTH) {
            throw invalid(
                    "The list of storage locations is longer than %d characters"
                            .formatted(MAX_LENGTH));
        }
        var locations = new HashMap<String, String>();
        for (var entry : text.split(",", -1)) {
            var parts = ENTRY.matcher(entry);
            if (!parts.matches() || !isLocation(parts.group(2))) {
                throw invalid(
                        "'%s' is not a storage location"
                                .formatted(QueryParameters.toDisplayText(entry)));
            }
            var disk = Optional.ofNullable(parts.group(1)).orElse("");
            if (locations.put(disk, parts.group(2)) != null) {
                throw invalid("A disk has two storage locations");
            }
        }
        return new StorageChoice(locations);
    }

    private static boolean isLocation(String text) {
        return text.equals(MIRRORED)
                || DiskLocation.parse(pathIn(text, "name"))
                        .filter(location -> !(location instanceof DiskLocation.BlockDevice))
                        .isPresent();
    }

    private static String pathIn(String location, String name) {
        if (location.startsWith(DiskLocation.LUN_PREFIX)) {
            return location;
        }
        var parent = location.endsWith("/") ? location : location + "/";
        return parent + name + (location.startsWith("/") ? ".raw" : "");
    }

    /**
     * Returns the path of each disk that goes to shared storage, by disk name. Unless chosen
     * otherwise, a disk goes beside the original's shared disk of the same name, or is mirrored.
     */
    public Map<String, String> targets(
            String vm, List<String> disks, Optional<VmSpec> original, Instant now) {
        for (var disk : locations.keySet()) {
            if (!disk.isEmpty() && !disks.contains(disk)) {
                throw invalid(
                        "There is no disk '%s'. The disks are: %s"
                                .formatted(disk, String.join(", ", disks)));
            }
        }
        var targets = new LinkedHashMap<String, String>();
        for (var disk : disks) {
            var location =
                    Optional.ofNullable(locations.getOrDefault(disk, locations.get("")))
                            .or(() -> original.flatMap(spec -> locationOf(spec, disk)))
                            .orElse(MIRRORED);
            if (!location.equals(MIRRORED)) {
                var path = pathIn(location, "%s-%s-%s".formatted(vm, disk, TIMESTAMP.format(now)));
                if (targets.containsValue(path)) {
                    throw invalid("A LUN holds only one disk");
                }
                targets.put(disk, path);
            }
        }
        return targets;
    }

    private static Optional<String> locationOf(VmSpec spec, String name) {
        return spec.disks().stream()
                .filter(disk -> disk.name().equals(name) && disk.isWritableShared())
                .findFirst()
                .map(StorageChoice::locationOf);
    }

    private static String locationOf(DiskSpec disk) {
        var path = disk.path().orElseThrow();
        if (disk.isOn(DiskLocation.File.class) || disk.isOn(DiskLocation.CephImage.class)) {
            return path.substring(0, path.lastIndexOf('/') + 1);
        }
        throw ProblemException.conflict(
                "Disk '%s' is on %s, which Belay does not overwrite.%s"
                        .formatted(disk.name(), path, VmResource.NOTHING_CHANGED),
                "Choose other storage (--storage): %1$s=lun:WWID for a blank LUN, or %1$s=mirrored."
                        .formatted(disk.name()));
    }

    private static ProblemException invalid(String cause) {
        return ProblemException.invalidParameter(
                cause + "." + VmResource.NOTHING_CHANGED,
                "Give [DISK=]LOCATION, where LOCATION is mirrored, an absolute directory, rbd:POOL or lun:WWID.");
    }
}
