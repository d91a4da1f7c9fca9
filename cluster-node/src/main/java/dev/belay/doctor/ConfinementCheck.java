package dev.belay.doctor;

import dev.belay.qemu.Confinement;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.LeashStatus;
import dev.belay.qemu.replica.LibvirtGuest;
import dev.belay.qemu.replica.ProcessId;
import dev.belay.qemu.replica.ReplicaFiles;
import dev.belay.qemu.replica.ReplicaFiles.Role;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Whether QEMU and the storage daemon can be confined here, and whether the running ones are. */
record ConfinementCheck(QemuSettings settings) implements Check {
    private static final String ABOUT = "confinement";

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        if (!settings.confinement().enabled()) {
            return List.of(
                    Finding.poor(
                            ABOUT,
                            "VMs run unconfined, as root, because belay.qemu.confine is off.",
                            "Remove that setting."));
        }
        if (!Rights.own().isRoot()
                || !Stream.of(settings.leash(), settings.system()).allMatch(Files::isExecutable)) {
            // Other checks report both.
            return List.of();
        }
        return List.of(judge(Confinement.obstacle(settings), unconfined()));
    }

    static Finding judge(Optional<String> obstacle, List<String> unconfined) {
        if (obstacle.isPresent()) {
            return Finding.poor(
                    ABOUT,
                    "VMs run unconfined, as root: %s.".formatted(obstacle.get()),
                    obstacle.get().contains("missing capabilities")
                            ? "Recreate the container with --cap-add for each of them, or add them to the service."
                            : "Confinement needs Linux 5.13 or later with Landlock, and a QEMU that every user can run. See security.md in the manual.");
        }
        return unconfined.isEmpty()
                ? Finding.good(
                        ABOUT,
                        "QEMU and the storage daemon can run unprivileged and sandboxed, and none is running as root.")
                : Finding.poor(
                        ABOUT,
                        "These VMs or their mirrors were started unconfined and still run as root: %s."
                                .formatted(String.join(", ", unconfined)),
                        "Once all nodes are updated and the update is finalized, live-migrate or restart them.");
    }

    private List<String> unconfined() {
        return ReplicaFiles.all(settings.runDir()).stream()

                // libvirt confines its own VMs.
                .filter(files -> !LibvirtGuest.exists(settings.runDir(), files.vm()))
                .filter(files ->
                        Stream.of(Role.values()).anyMatch(role -> runsUnconfined(files, role)))
                .map(files -> files.vm().value())
                .distinct()
                .toList();
    }

    private static boolean runsUnconfined(ReplicaFiles files, Role role) {
        return !files.grants(role).isConfined()
                && LeashStatus.read(files.leashStatus(role))
                        .filter(status ->
                                new ProcessId(status.child(), status.childStart()).isAlive())
                        .isPresent();
    }
}
