package dev.belay.doctor;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Checks that {@code /dev/net/tun} exists. VMs need this device for their NICs. */
final class TunDeviceCheck implements Check {
    private static final String SUBJECT = "tun";
    private static final Path DEVICE = Path.of("/dev/net/tun");

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        return List.of(evaluate(Files.exists(DEVICE)));
    }

    static Finding evaluate(boolean deviceExists) {
        return deviceExists
                ? Finding.good(SUBJECT, "/dev/net/tun is available for VM networking.")
                : Finding.bad(
                        SUBJECT,
                        "/dev/net/tun is missing, so VMs cannot have NICs.",
                        "Load the module: modprobe tun. In a container, pass the device through.");
    }
}
