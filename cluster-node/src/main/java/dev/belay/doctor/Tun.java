package dev.belay.doctor;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Whether VMs can get network cards. */
final class Tun implements Check {
    private static final String ABOUT = "tun";
    private static final Path DEVICE = Path.of("/dev/net/tun");

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        return List.of(judge(Files.exists(DEVICE)));
    }

    static Finding judge(boolean isThere) {
        return isThere
                ? Finding.good(ABOUT, "/dev/net/tun is available for VM networking.")
                : Finding.bad(
                        ABOUT,
                        "/dev/net/tun is missing, so VMs cannot have NICs.",
                        "Load the module: modprobe tun. In a container, pass the device through.");
    }
}
