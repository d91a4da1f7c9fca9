package dev.belay.qemu.replica;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.belay.model.spec.CloudNetwork;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.qmp.QmpClient;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Builds the NoCloud seed ISO from which cloud-init configures a guest at first boot. The contents
 * depend only on the spec, because a replicated guest must read identical data on every server.
 *
 * <p>The result is a minimal ISO 9660 image with one directory and contiguous files. The file names
 * are longer than ISO 9660 level 1 allows. Linux and the BSDs accept them anyway, and show them in
 * lowercase without the ";1" suffix.
 */
public final class CloudInitSeedIso {
    private static final int BLOCK_SIZE = 2048;
    private static final int VOLUME_DESCRIPTOR_BLOCK = 16;
    private static final int TERMINATOR_BLOCK = 17;
    private static final int PATH_TABLE_BLOCK = 18;
    private static final int ROOT_DIRECTORY_BLOCK = 20;
    private static final int FIRST_FILE_BLOCK = 21;
    private static final String STANDARD_ID = "CD001";

    /** Years since 1900, month, day, hour, minute, second, time zone. */
    private static final byte[] FIXED_TIMESTAMP = {126, 1, 1, 0, 0, 0, 0};

    private static final byte[] CURRENT_DIRECTORY_ID = {0};
    private static final byte[] PARENT_DIRECTORY_ID = {1};

    private CloudInitSeedIso() {}

    public static void writeIfConfigured(Replica replica) throws IOException {
        var spec = replica.spec();
        if (spec.cloudInit().isPresent()) {
            Files.write(replica.files().cloudInitIso(), build(spec));
        }
    }

    public static byte[] build(VmSpec spec) {
        var vm = spec.name();
        var cloudInit = spec.cloudInit().orElseThrow();
        var network = spec.cloudNetwork();
        // cloud-init expects YAML, of which JSON is a subset. QmpClient is used here only to create
        // an empty JSON object.
        var metadata =
                QmpClient.arguments().put("instance-id", cloudInit.instanceId().orElse(vm.value()));
        metadata.put("local-hostname", cloudInit.hostname().orElse(vm.value()));
        cloudInit.sshKeys().forEach(metadata.putArray("public-keys")::add);
        var files = new TreeMap<String, byte[]>();
        files.put("META-DATA", utf8(metadata.toString()));
        // The "{}" avoids a cloud-init warning about empty user data. It is omitted for a VM
        // without network settings, because earlier releases omit it too, and the ISO must be
        // identical on both servers.
        files.put(
                "USER-DATA",
                utf8(
                        cloudInit
                                .userData()
                                .orElse(
                                        network.equals(CloudNetwork.NONE)
                                                ? "#cloud-config\n"
                                                : "#cloud-config\n{}\n")));
        if (network.refreshNetwork().orElse(false)) {
            files.put(
                    "VENDOR-DATA",
                    utf8("#cloud-config\nupdates: {network: {when: [boot-new-instance, boot]}}\n"));
        }
        network.networkConfig()
                .or(() -> network.address().map(address -> staticNetworkConfig(spec, address)))
                .ifPresent(config -> files.put("NETWORK-CONFIG", utf8(config)));
        return buildImage(files);
    }

    /** Uses version 1 of cloud-init's network format, which every distribution supports. */
    private static String staticNetworkConfig(VmSpec spec, String address) {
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

    private static byte[] utf8(String text) {
        return text.getBytes(UTF_8);
    }

    private static byte[] buildImage(SortedMap<String, byte[]> files) {
        var rootDirectory = ByteBuffer.allocate(BLOCK_SIZE);
        putDirectoryRecord(
                rootDirectory, CURRENT_DIRECTORY_ID, ROOT_DIRECTORY_BLOCK, BLOCK_SIZE, true);
        putDirectoryRecord(
                rootDirectory, PARENT_DIRECTORY_ID, ROOT_DIRECTORY_BLOCK, BLOCK_SIZE, true);
        int blockCount = FIRST_FILE_BLOCK;
        for (var file : files.entrySet()) {
            int size = file.getValue().length;
            putDirectoryRecord(rootDirectory, utf8(file.getKey() + ".;1"), blockCount, size, false);
            blockCount += Math.ceilDiv(size, BLOCK_SIZE);
        }
        var image = ByteBuffer.allocate(blockCount * BLOCK_SIZE);
        image.put(VOLUME_DESCRIPTOR_BLOCK * BLOCK_SIZE, volumeDescriptor(blockCount));
        image.put(TERMINATOR_BLOCK * BLOCK_SIZE, utf8("\0" + STANDARD_ID + "\1"))
                .put(TERMINATOR_BLOCK * BLOCK_SIZE, (byte) 0xff);
        image.put(PATH_TABLE_BLOCK * BLOCK_SIZE, pathTable(ByteOrder.LITTLE_ENDIAN));
        image.put((PATH_TABLE_BLOCK + 1) * BLOCK_SIZE, pathTable(ByteOrder.BIG_ENDIAN));
        image.put(ROOT_DIRECTORY_BLOCK * BLOCK_SIZE, rootDirectory.array());
        int block = FIRST_FILE_BLOCK;
        for (var content : files.values()) {
            image.put(block * BLOCK_SIZE, content);
            block += Math.ceilDiv(content.length, BLOCK_SIZE);
        }
        return image.array();
    }

    private static byte[] volumeDescriptor(int totalBlocks) {
        var descriptor = ByteBuffer.allocate(BLOCK_SIZE);
        descriptor.put(utf8("\1" + STANDARD_ID + "\1\0"));
        putPaddedText(descriptor, "", 32);
        putPaddedText(descriptor, "CIDATA", 32);
        skip(descriptor, 8);
        putBothEndianInt(descriptor, totalBlocks);
        skip(descriptor, 32);
        putBothEndianShort(descriptor, 1);
        putBothEndianShort(descriptor, 1);
        putBothEndianShort(descriptor, BLOCK_SIZE);
        putBothEndianInt(descriptor, pathTable(ByteOrder.LITTLE_ENDIAN).length);
        descriptor.order(ByteOrder.LITTLE_ENDIAN).putInt(PATH_TABLE_BLOCK).putInt(0);
        descriptor.order(ByteOrder.BIG_ENDIAN).putInt(PATH_TABLE_BLOCK + 1).putInt(0);
        putDirectoryRecord(
                descriptor, CURRENT_DIRECTORY_ID, ROOT_DIRECTORY_BLOCK, BLOCK_SIZE, true);
        // The volume set, publisher, preparer and application IDs, and three file IDs, are left
        // blank.
        putPaddedText(descriptor, "", 4 * 128 + 3 * 37);
        for (int dateField = 0; dateField < 4; dateField++) {
            descriptor.put(utf8("0".repeat(16))).put((byte) 0);
        }
        descriptor.put((byte) 1);
        return descriptor.array();
    }

    /** Returns a path table that contains only the root directory. */
    private static byte[] pathTable(ByteOrder order) {
        return ByteBuffer.allocate(10)
                .order(order)
                .put((byte) 1)
                .put((byte) 0)
                .putInt(ROOT_DIRECTORY_BLOCK)
                .putShort((short) 1)
                .array();
    }

    private static void putDirectoryRecord(
            ByteBuffer buffer, byte[] name, int block, int size, boolean isDirectory) {
        int padding = 1 - name.length % 2;
        buffer.put((byte) (33 + name.length + padding)).put((byte) 0);
        putBothEndianInt(buffer, block);
        putBothEndianInt(buffer, size);
        buffer.put(FIXED_TIMESTAMP).put((byte) (isDirectory ? 2 : 0));
        skip(buffer, 2);
        putBothEndianShort(buffer, 1);
        buffer.put((byte) name.length).put(name);
        skip(buffer, padding);
    }

    /** ISO 9660 stores most numbers in both byte orders. */
    private static void putBothEndianInt(ByteBuffer buffer, int number) {
        buffer.order(ByteOrder.LITTLE_ENDIAN).putInt(number);
        buffer.order(ByteOrder.BIG_ENDIAN).putInt(number);
    }

    private static void putBothEndianShort(ByteBuffer buffer, int number) {
        buffer.order(ByteOrder.LITTLE_ENDIAN).putShort((short) number);
        buffer.order(ByteOrder.BIG_ENDIAN).putShort((short) number);
    }

    private static void putPaddedText(ByteBuffer buffer, String text, int length) {
        buffer.put(utf8(text + " ".repeat(length - text.length())));
    }

    private static void skip(ByteBuffer buffer, int count) {
        buffer.position(buffer.position() + count);
    }
}
