package dev.belay.doctor;

import dev.belay.os.ProcessId;
import dev.belay.qemu.Confinement;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.LibvirtGuest;
import dev.belay.qemu.runtime.ReplicaFiles;
import dev.belay.qemu.runtime.ReplicaFiles.Role;
import dev.belay.qemu.watchdog.WatchdogStatus;
import java.nio.file.Files;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Checks that QEMU and the storage daemon can be confined (run unprivileged and sandboxed) on this
 * machine. It also reports any VMs that currently run unconfined.
 */
record ConfinementCheck(QemuSettings settings) implements Check {
    private static final String SUBJECT = "confinement";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        if (!settings.confinement().enabled()) {
            return List.of(
                    Finding.degraded(
                            SUBJECT,
                            "VMs run unconfined, as root, because belay.qemu.confine is off.",
                            "Remove that setting."));
        }
        if (!ProcessPrivileges.current().isRoot()
                || !Stream.of(settings.watchdog(), settings.qemuBinary())
                        .allMatch(Files::isExecutable)) {
            // Other checks report missing privileges and missing programs.
            return List.of();
        }
        return List.of(evaluate(Confinement.findProblem(settings), unconfinedVms()));
    }

    static Finding evaluate(Optional<String> problem, List<String> unconfinedVms) {
        if (problem.isPresent()) {
            return Finding.degraded(
                    SUBJECT,
                    "VMs run unconfined, as root: %s.".formatted(problem.get()),
                    problem.get().contains("missing capabilities")
                            ? "Recreate the container with --cap-add for each missing capability, or grant the capabilities to the systemd service."
                            : "Confinement needs Linux 5.13 or later with Landlock, and a QEMU that every user can run. See security.md in the manual.");
        }
        return unconfinedVms.isEmpty()
                ? Finding.good(
                        SUBJECT,
                        "QEMU and the storage daemon can run unprivileged and sandboxed, and none is running as root.")
                : Finding.degraded(
                        SUBJECT,
                        "These VMs or their mirrors were started unconfined and still run as root: %s."
                                .formatted(String.join(", ", unconfinedVms)),
                        "Live-migrate or restart them.");
    }

    private List<String> unconfinedVms() {
        return ReplicaFiles.listAll(settings.runDir()).stream()

                // Skip libvirt VMs, because libvirt confines them itself.
                .filter(files -> !LibvirtGuest.mayHaveDomain(settings.runDir(), files.vm()))
                .filter(files ->
                        Stream.of(Role.values()).anyMatch(role -> runsUnconfined(files, role)))
                .map(files -> files.vm().value())
                .distinct()
                .toList();
    }

    /**
     * Returns whether the process is unconfined and alive. The PID is read from the status file of
     * the watchdog that started the process.
     */
    private static boolean runsUnconfined(ReplicaFiles files, Role role) {
        return !files.accessGrants(role).isConfined()
                && WatchdogStatus.read(files.watchdogStatus(role))
                        .filter(status ->
                                new ProcessId(status.childPid(), status.childStartTicks())
                                        .isAlive())
                        .isPresent();
    }
}
