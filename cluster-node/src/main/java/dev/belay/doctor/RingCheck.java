package dev.belay.doctor;

import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.replica.RingSelfTest;
import java.util.List;

/** Checks that QEMU can reach mirrored disks through the shared-memory ring. */
record RingCheck(QemuSettings settings) implements Check {

    private static final String SUBJECT = "disk ring";

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        if (!settings.storage().usesRing()) {
            return List.of(
                    Finding.good(
                            SUBJECT,
                            "Mirrored disks use NBD from a VM's next start or migration, because belay.storage.ring is off."));
        }
        return List.of(
                RingSelfTest.findProblem(settings)
                        .map(problem ->
                                Finding.degraded(
                                        SUBJECT,
                                        "Mirrored disks use NBD, which reads more slowly, because this QEMU failed the self-test of the shared-memory ring: %s."
                                                .formatted(problem),
                                        "Use Belay's own QEMU, or install QEMU's blkio module (Debian: qemu-block-extra)."))
                        .orElseGet(() ->
                                Finding.good(
                                        SUBJECT,
                                        "Mirrored disks can use the shared-memory ring.")));
    }
}
