package dev.belay.qemu.replica;

import dev.belay.model.CloudNetwork;
import dev.belay.model.VmSpec;
import dev.belay.qemu.qmp.QmpClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The medium by which cloud-init hears of a guest's first start, in the form that it calls NoCloud.
 * Its bytes follow from the specification alone: the copies of a guest must read the same.
 *
 * <p>It is the least of an ISO 9660 image: one folder, and files in a row. Their names are longer
 * than its oldest rules allow, which Linux and the BSDs do not mind. They read them in small
 * letters and without the version at the end.
 */
public final class SeedMedium {
    private static final int BLOCK = 2048;
    private static final int VOLUME_AT = 16;
    private static final int END_AT = 17;
    private static final int PATHS_AT = 18;
    private static final int ROOT_AT = 20;
    private static final int FILES_AT = 21;
    private static final String STANDARD = "CD001";

    /** The same for all: years since 1900, month, day, hour, minute, second, time zone. */
    private static final byte[] DATE = {126, 1, 1, 0, 0, 0, 0};

    private static final byte[] ITSELF = {0};
    private static final byte[] ITS_PARENT = {1};

    private SeedMedium() {}

    /** Puts it where the replica's QEMU finds it, if its guest is to hear anything. */
    public static void write(Replica replica) throws IOException {
        var spec = replica.manifest().spec();
        if (spec.cloudInit().isPresent()) {
            Files.write(replica.files().seed(), of(spec));
        }
    }

    static byte[] of(VmSpec spec) {
        var vm = spec.name();
        var wish = spec.cloudInit().orElseThrow();
        var network = spec.cloudNetwork();
        // JSON is YAML, which is what is expected here.
        var about = QmpClient.arguments().put("instance-id", wish.instance().orElse(vm.value()));
        about.put("local-hostname", wish.hostname().orElse(vm.value()));
        wish.sshKeys().forEach(about.putArray("public-keys")::add);
        var files = new TreeMap<String, byte[]>();
        files.put("META-DATA", bytes(about.toString()));
        // cloud-init warns about a header alone. Older VMs keep it, as a 0.2.0 node may run their
        // other copy.
        files.put(
                "USER-DATA",
                bytes(
                        wish.userData()
                                .orElse(
                                        network.equals(CloudNetwork.NONE)
                                                ? "#cloud-config\n"
                                                : "#cloud-config\n{}\n")));
        if (network.refreshNetwork().orElse(false)) {
            files.put(
                    "VENDOR-DATA",
                    bytes(
                            "#cloud-config\nupdates: {network: {when: [boot-new-instance, boot]}}\n"));
        }
        network.networkConfig()
                .or(() -> network.address().map(address -> staticAddress(spec, address)))
                .ifPresent(config -> files.put("NETWORK-CONFIG", bytes(config)));
        return image(files);
    }

    /** Uses version 1 of the format, which every distribution understands. */
    private static String staticAddress(VmSpec spec, String address) {
        var network = spec.cloudNetwork();
        var config = QmpClient.arguments().put("version", 1);
        var subnet =
                config.putArray("config")
                        .addObject()
                        .put("type", "physical")
                        .put("name", "eth0")
                        .put("mac_address", spec.nics().getFirst().mac())
                        .putArray("subnets")
                        .addObject()
                        .put("type", address.contains(":") ? "static6" : "static")
                        .put("address", address);
        network.gateway().ifPresent(gateway -> subnet.put("gateway", gateway));
        network.dns().forEach(server -> subnet.withArrayProperty("dns_nameservers").add(server));
        return config.toString();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private static byte[] image(SortedMap<String, byte[]> files) {
        var folder = ByteBuffer.allocate(BLOCK);
        entry(folder, ITSELF, ROOT_AT, BLOCK, true);
        entry(folder, ITS_PARENT, ROOT_AT, BLOCK, true);
        int end = FILES_AT;
        for (var file : files.entrySet()) {
            int size = file.getValue().length;
            entry(folder, bytes(file.getKey() + ".;1"), end, size, false);
            end += Math.ceilDiv(size, BLOCK);
        }
        var image = ByteBuffer.allocate(end * BLOCK);
        image.put(VOLUME_AT * BLOCK, volume(end));
        image.put(END_AT * BLOCK, bytes("\0" + STANDARD + "\1")).put(END_AT * BLOCK, (byte) 0xff);
        image.put(PATHS_AT * BLOCK, paths(ByteOrder.LITTLE_ENDIAN));
        image.put((PATHS_AT + 1) * BLOCK, paths(ByteOrder.BIG_ENDIAN));
        image.put(ROOT_AT * BLOCK, folder.array());
        int at = FILES_AT;
        for (var content : files.values()) {
            image.put(at * BLOCK, content);
            at += Math.ceilDiv(content.length, BLOCK);
        }
        return image.array();
    }

    /**
     * @param blocks how many the whole image has
     */
    private static byte[] volume(int blocks) {
        var volume = ByteBuffer.allocate(BLOCK);
        volume.put(bytes("\1" + STANDARD + "\1\0"));
        text(volume, "", 32);
        text(volume, "CIDATA", 32);
        skip(volume, 8);
        both(volume, blocks);
        skip(volume, 32);
        bothShort(volume, 1);
        bothShort(volume, 1);
        bothShort(volume, BLOCK);
        both(volume, paths(ByteOrder.LITTLE_ENDIAN).length);
        volume.order(ByteOrder.LITTLE_ENDIAN).putInt(PATHS_AT).putInt(0);
        volume.order(ByteOrder.BIG_ENDIAN).putInt(PATHS_AT + 1).putInt(0);
        entry(volume, ITSELF, ROOT_AT, BLOCK, true);
        // Who made it, of what, and where that is written.
        text(volume, "", 4 * 128 + 3 * 37);
        for (int date = 0; date < 4; date++) {
            volume.put(bytes("0".repeat(16))).put((byte) 0);
        }
        volume.put((byte) 1);
        return volume.array();
    }

    /** The table of folders: the first alone. */
    private static byte[] paths(ByteOrder order) {
        return ByteBuffer.allocate(10)
                .order(order)
                .put((byte) 1)
                .put((byte) 0)
                .putInt(ROOT_AT)
                .putShort((short) 1)
                .array();
    }

    private static void entry(ByteBuffer to, byte[] name, int block, int size, boolean isFolder) {
        int gap = 1 - name.length % 2;
        to.put((byte) (33 + name.length + gap)).put((byte) 0);
        both(to, block);
        both(to, size);
        to.put(DATE).put((byte) (isFolder ? 2 : 0));
        skip(to, 2);
        bothShort(to, 1);
        to.put((byte) name.length).put(name);
        skip(to, gap);
    }

    /** Most numbers are there twice. */
    private static void both(ByteBuffer to, int number) {
        to.order(ByteOrder.LITTLE_ENDIAN).putInt(number);
        to.order(ByteOrder.BIG_ENDIAN).putInt(number);
    }

    private static void bothShort(ByteBuffer to, int number) {
        to.order(ByteOrder.LITTLE_ENDIAN).putShort((short) number);
        to.order(ByteOrder.BIG_ENDIAN).putShort((short) number);
    }

    private static void text(ByteBuffer to, String text, int length) {
        to.put(bytes(text + " ".repeat(length - text.length())));
    }

    private static void skip(ByteBuffer to, int count) {
        to.position(to.position() + count);
    }
}
