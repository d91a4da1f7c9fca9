package dev.belay.qemu.network;

import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.os.Sha256;
import dev.belay.qemu.host.QemuSettings;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Names of taps and of the nft table. The kernel allows 15 characters, so they are hashes; the
 * first part is the node's own, because several nodes may share one kernel in a test.
 */
public record TapNames(String nodeHash) {
    private static final String PREFIX = "bly";

    public static TapNames of(QemuSettings settings) {
        return of(settings.serverName(), settings.runDir());
    }

    public static TapNames of(String server, Path runDir) {
        return new TapNames(hash(server + " " + runDir.toAbsolutePath().normalize(), 4));
    }

    /** Whether a network device is Belay's own, of whatever node. */
    public static boolean isOwnedByBelay(String device) {
        return device.startsWith(PREFIX);
    }

    public String prefix() {
        return PREFIX + nodeHash;
    }

    public String table() {
        return "belay_" + nodeHash;
    }

    /** The same in every epoch: an older replica's tap is gone before a newer one starts. */
    public String tap(VmName vm, int nic) {
        return prefix() + hash(vm.value(), 6) + "." + nic;
    }

    public List<String> taps(VmSpec spec) {
        return IntStream.range(0, spec.nics().size())
                .mapToObj(nic -> tap(spec.name(), nic))
                .toList();
    }

    /** Of the interfaces whose names begin with {@link #prefix} only taps have a dot. */
    public boolean isTap(String name) {
        return name.startsWith(prefix()) && name.indexOf('.') > 0;
    }

    /** The bridge of Belay's own in which a bridge's guests are during a detour. */
    public String failoverBridge(String bridge) {
        return prefix() + "d" + hash(bridge, 6);
    }

    /** This server's end of the tunnel through which they go. */
    public String borrowerTunnel(String bridge) {
        return prefix() + "t" + hash(bridge, 6);
    }

    /** The end of a tunnel through which guests of another server use this one's bridge. */
    public String lenderTunnel(String bridge, ServerName borrower) {
        return prefix() + "l" + hash(bridge + " " + borrower, 6);
    }

    private static String hash(String text, int length) {
        return Sha256.hex(text).substring(0, length);
    }
}
