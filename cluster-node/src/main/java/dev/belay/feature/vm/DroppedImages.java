package dev.belay.feature.vm;

import dev.belay.decision.Remains;
import dev.belay.decision.vm.state.Vm;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.model.DiskKind;
import dev.belay.model.DiskSpec;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Finds disks that began as an image and now get a size in its place. Only their files tell how
 * large they are; with a smaller size a second copy would never be whole.
 */
final class DroppedImages {
    private DroppedImages() {}

    /** All disks that a new specification may go on with. */
    static List<Remains> of(Vm vm) {
        var own =
                new Remains(
                        vm.spec().mirroredDisks().stream().map(vm.spec().disks()::get).toList(),
                        vm.legs(),
                        vm.past().own(vm.epoch()),
                        false);
        return Stream.concat(Stream.of(own), vm.past().kept().stream().filter(Remains::taken))
                .toList();
    }

    static boolean any(VmSpec wish, List<Remains> before) {
        return before.stream()
                .filter(remains -> !remains.newest().isEmpty())
                .flatMap(remains -> remains.disks().stream())
                .anyMatch(old -> wish.disks().stream().anyMatch(disk -> drops(old, disk)));
    }

    private static boolean drops(DiskSpec old, DiskSpec disk) {
        return disk.kind() == DiskKind.MIRRORED
                && disk.name().equals(old.name())
                && old.path().isPresent()
                && disk.path().isEmpty();
    }

    /**
     * @param vm the one under whose name the files are
     */
    static void refuseSmaller(
            VmSpec wish, VmName vm, List<Remains> before, Map<ServerName, List<DiskFile>> files) {
        for (var remains : before) {
            for (var old : remains.disks()) {
                wish.disks().stream()
                        .filter(disk -> !remains.newest().isEmpty() && drops(old, disk))
                        .forEach(disk -> refuseSmaller(disk, vm, remains, files));
            }
        }
    }

    private static void refuseSmaller(
            DiskSpec disk, VmName vm, Remains remains, Map<ServerName, List<DiskFile>> files) {
        int size =
                remains.newest().stream()
                        .flatMap(server -> files.getOrDefault(server, List.of()).stream())
                        .filter(file -> file.vm().equals(vm) && file.disk().equals(disk.name()))
                        .filter(file -> DiskFileView.isOf(remains, file))
                        .mapToInt(DiskFile::sizeMiB)
                        .max()
                        .orElseThrow(() ->
                                refusal(
                                        "Cannot determine the size of disk '%s': no server with an up-to-date copy has reported it."
                                                .formatted(disk.name()),
                                        "Keep the image in the specification, or try again once the disk appears in 'belay vm disks'."));
        if (disk.sizeMiB() < size) {
            throw refusal(
                    "Disk '%s' is %d MiB and cannot be shrunk because it contains data."
                            .formatted(disk.name(), size),
                    "Replace the image with sizeMiB: %d or more.".formatted(size));
        }
    }

    private static ProblemException refusal(String why, String hint) {
        return new ProblemException(Code.CONFLICT, why + " Nothing was changed.", hint);
    }
}
