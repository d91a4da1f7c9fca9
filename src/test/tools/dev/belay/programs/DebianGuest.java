package dev.belay.programs;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.model.spec.KernelBoot;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/**
 * A Debian test VM that runs nginx, OpenSSH, PostgreSQL and Samba. The script {@code
 * deployment/guest/programs.sh} builds its image.
 *
 * @param imageDirectory the directory with the guest's disk image, kernel and keys
 */
public record DebianGuest(String name, String address, Path imageDirectory) {
    private static final String IMAGE_DIRECTORY_ENV_VAR = "BELAY_GUEST_PROGRAMS";
    public static final int MEMORY_MIB = 512;

    /** On an emulated CPU, starting all services normally takes a minute or two. */
    public static final Duration BOOT_TIMEOUT = Duration.ofMinutes(10);

    private static final Duration POLL_INTERVAL = Duration.ofMillis(500);

    /** Creates the VM with a mirrored disk, and waits until all its services respond. */
    public static DebianGuest create(Lab lab, String name, LabOptions.ProgressListener progress) {
        return create(lab, name, 1, MEMORY_MIB, progress);
    }

    public static DebianGuest create(
            Lab lab, String name, int cpus, int memoryMib, LabOptions.ProgressListener progress) {
        var imageDirectory = findImageDirectory();
        var vm =
                lab.createVm(
                        name,
                        address ->
                                spec(name, address, imageDirectory)
                                        .put("cpus", cpus)
                                        .put("memoryMiB", memoryMib));
        var guest = new DebianGuest(name, vm.address(), imageDirectory);
        guest.awaitServices(progress);
        return guest;
    }

    public static Path findImageDirectory() {
        var directory = System.getenv(IMAGE_DIRECTORY_ENV_VAR);
        if (directory == null || directory.isBlank()) {
            throw new LabException(
                    IMAGE_DIRECTORY_ENV_VAR
                            + " is not set; set it to the directory printed by deployment/guest/programs.sh");
        }
        return Path.of(directory);
    }

    private static ObjectNode spec(String name, String address, Path imageDirectory) {
        var spec = JsonNodeFactory.instance.objectNode();
        spec.put("name", name).put("level", "restart");
        spec.put("guestAgent", true);
        var boot = new DebianGuest(name, address, imageDirectory).kernelBoot();
        spec.put("kernel", boot.kernel())
                .put("initrd", boot.initrd())
                .put("commandLine", boot.commandLine());
        spec.putArray("disks")
                .addObject()
                .put("name", "root")
                .put("kind", "mirrored")
                .put("format", "raw")
                .put("image", imageDirectory.resolve("disk").toString());
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }

    public KernelBoot kernelBoot() {
        return new KernelBoot(
                imageDirectory.resolve("vmlinuz").toString(),
                imageDirectory.resolve("initrd").toString(),
                "console=ttyS0 quiet root=/dev/vda rw panic=-1 no_timer_check tsc=unstable ipv6.disable=1 net.ifnames=0 ip=%s:::255.255.255.0::eth0:off"
                        .formatted(address));
    }

    public void awaitServices(LabOptions.ProgressListener progress) {
        progress.report("booting Debian in VM " + name + ", which takes a minute or more");
        var deadlineNanos = System.nanoTime() + BOOT_TIMEOUT.toNanos();
        for (var service :
                List.<Map.Entry<String, ServiceConnector>>of(
                        Map.entry("nginx", guest -> WebClient.https(guest, WebPage.SMALL)),
                        Map.entry("PostgreSQL", DatabaseReader::new),
                        Map.entry("Samba", CommandClient::forSambaUpload),
                        Map.entry("OpenSSH", CommandClient::forSshLogin))) {
            awaitService(service.getKey(), service.getValue(), deadlineNanos);
            progress.report(service.getKey() + " is up");
        }
    }

    private void awaitService(String service, ServiceConnector connector, long deadlineNanos) {
        while (true) {
            try (var client = connector.open(this)) {
                if (client.sendAndCheckReply(1)) {
                    return;
                }
                throw new IOException("unexpected reply");
            } catch (IOException e) {
                if (System.nanoTime() > deadlineNanos) {
                    throw new LabException(
                            "%s in VM %s did not respond within %d min; last error: %s"
                                    .formatted(
                                            service,
                                            name,
                                            BOOT_TIMEOUT.toMinutes(),
                                            e.getMessage()),
                            e);
                }
            }
            sleep(POLL_INTERVAL);
        }
    }

    static void sleep(Duration duration) {
        try {
            Thread.sleep(duration);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    /** Returns an 8 MB file for clients to copy to the guest. */
    Path fileToUpload() {
        return imageDirectory.resolve("parcel");
    }
}
