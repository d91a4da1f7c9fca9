package dev.belay.programs;

import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.model.KernelBoot;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * A VM of Debian with nginx, OpenSSH, PostgreSQL and Samba, as {@code deployment/guest/programs.sh}
 * makes it.
 *
 * @param files the folder with its disk, kernel and keys
 */
public record DebianGuest(String name, String address, Path files) {
    private static final String FOLDER = "BELAY_GUEST_PROGRAMS";
    public static final int MEMORY_MIB = 512;

    /** Under emulation systemd and all its services need a minute or two. */
    public static final Duration BOOT = Duration.ofMinutes(10);

    private static final Duration LOOK = Duration.ofMillis(500);

    /** Creates such a VM at level RESTART, and waits until all its programs answer. */
    public static DebianGuest create(Lab lab, String name, LabOptions.Progress progress) {
        var files = folder();
        var vm = lab.vm(name, address -> spec(name, address, files));
        var guest = new DebianGuest(name, vm.address(), files);
        guest.awaitPrograms(progress);
        return guest;
    }

    private static Path folder() {
        var folder = System.getenv(FOLDER);
        if (folder == null || folder.isBlank()) {
            throw new LabException(
                    FOLDER
                            + " is not set; set it to the directory printed by deployment/guest/programs.sh");
        }
        return Path.of(folder);
    }

    private static ObjectNode spec(String name, String address, Path files) {
        var spec = JsonNodeFactory.instance.objectNode();
        spec.put("name", name).put("level", "restart").put("cpus", 1).put("memoryMiB", MEMORY_MIB);
        spec.put("guestAgent", true);
        var boot = new DebianGuest(name, address, files).boot();
        spec.put("kernel", boot.kernel())
                .put("initrd", boot.initrd())
                .put("commandLine", boot.commandLine());
        spec.putArray("disks")
                .addObject()
                .put("name", "root")
                .put("kind", "mirrored")
                .put("format", "raw")
                .put("image", files.resolve("disk").toString());
        spec.putArray("nics").addObject().put("bridge", "br0").put("address", address);
        return spec;
    }

    public KernelBoot boot() {
        return new KernelBoot(
                files.resolve("vmlinuz").toString(),
                files.resolve("initrd").toString(),
                "console=ttyS0 quiet root=/dev/vda rw panic=-1 no_timer_check tsc=unstable ipv6.disable=1 net.ifnames=0 ip=%s:::255.255.255.0::eth0:off"
                        .formatted(address));
    }

    /** Waits until all its programs answer, as after a boot. */
    public void awaitPrograms(LabOptions.Progress progress) {
        progress.say("booting Debian in VM " + name + ", which takes a minute or more");
        var deadline = System.nanoTime() + BOOT.toNanos();
        for (var program :
                List.<Map.Entry<String, Door>>of(
                        Map.entry("nginx", guest -> WebClient.https(guest, Page.SMALL)),
                        Map.entry("PostgreSQL", DatabaseReader::new),
                        Map.entry("Samba", Command::copyToShare),
                        Map.entry("OpenSSH", Command::login))) {
            await(program.getKey(), program.getValue(), deadline);
            progress.say(program.getKey() + " is up");
        }
    }

    private void await(String program, Door door, long deadline) {
        while (true) {
            try (var client = door.open(this)) {
                if (client.ask(1)) {
                    return;
                }
                throw new IOException("unexpected reply");
            } catch (IOException e) {
                if (System.nanoTime() > deadline) {
                    throw new LabException(
                            "%s in VM %s did not respond within %d min; last error: %s"
                                    .formatted(program, name, BOOT.toMinutes(), e.getMessage()),
                            e);
                }
            }
            sleep(LOOK);
        }
    }

    static void sleep(Duration time) {
        try {
            Thread.sleep(time);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new LabException("interrupted", e);
        }
    }

    /** A file of 8 MB, for clients to copy to the guest. */
    Path parcel() {
        return files.resolve("parcel");
    }
}
