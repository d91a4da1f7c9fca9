package dev.belay.qemu.network;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.spec.VmSpec;
import dev.belay.os.Sha256;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Derives the names of a node's network devices and nftables table. The names are built from short
 * hashes, because the kernel limits device names to 15 characters. The prefix is unique to the
 * node, because several nodes may share a kernel in tests.
 */
public record TapNames(String nodeHash) {
    private static final String BELAY_PREFIX = "bly";

    public static TapNames of(QemuSettings settings) {
        return of(settings.serverName(), settings.runDir());
    }

    public static TapNames of(String server, Path runDir) {
        return new TapNames(hash(server + " " + runDir.toAbsolutePath().normalize(), 4));
    }

    /** Returns whether any Belay node created the network device. */
    public static boolean isOwnedByBelay(String device) {
        return device.startsWith(BELAY_PREFIX);
    }

    public String prefix() {
        return BELAY_PREFIX + nodeHash;
    }

    public String filterTableName() {
        return "belay_" + nodeHash;
    }

    /**
     * Returns the name of a NIC's tap. Every run of the VM uses the same name. This causes no
     * conflict, because the previous run's tap is either deleted or reused.
     */
    public String tap(VmName vm, int nicIndex) {
        return prefix() + hash(vm.value(), 6) + "." + nicIndex;
    }

    public List<String> taps(VmSpec spec) {
        return IntStream.range(0, spec.nics().size())
                .mapToObj(nicIndex -> tap(spec.name(), nicIndex))
                .toList();
    }

    /**
     * Returns whether the device is a tap of this node, or the {@link VlanPort} device that
     * replaces a tap in its bridge. Among the names that start with {@link #prefix}, only these
     * contain a dot.
     */
    public boolean isTap(String name) {
        return name.startsWith(prefix()) && name.indexOf('.') > 0;
    }

    /**
     * Returns the name of the temporary bridge that replaces the given bridge while its uplink (the
     * NIC to the client network) is down.
     */
    public String failoverBridge(String bridge) {
        return prefix() + "d" + hash(bridge, 6);
    }

    /**
     * Returns the name of the local end of the tunnel through which local guests use another
     * server's uplink.
     */
    public String uplinkBorrowerTunnel(String bridge) {
        return prefix() + "t" + hash(bridge, 6);
    }

    /**
     * Returns the name of the local end of the tunnel through which another server's guests use the
     * local bridge.
     */
    public String uplinkLenderTunnel(String bridge, ServerName uplinkBorrower) {
        return prefix() + "l" + hash(bridge + " " + uplinkBorrower, 6);
    }

    private static String hash(String text, int length) {
        return Sha256.hex(text).substring(0, length);
    }
}
