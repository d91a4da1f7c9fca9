package dev.belay.qemu.network;

import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import dev.belay.server.NetworkIsolation;
import java.net.Inet4Address;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * Drops all that this server's own programs get from the other nodes and send to them, in the
 * kernel. The nodes' addresses stand in sets whose elements time out by themselves, so the cut ends
 * even if nobody lives who could end it. What guests say goes through bridges, and other machines,
 * an operator's for one, reach the server as ever.
 */
public final class KernelIsolation implements NetworkIsolation {
    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration DRY_RUN_DURATION = Duration.ofSeconds(1);
    private static final String TABLE = "belay_drill";

    /** Added first, as what is not there cannot be deleted. */
    private static final String DELETE_TABLE_COMMANDS =
            "add table inet %1$s\ndelete table inet %1$s\n".formatted(TABLE);

    private final Supplier<List<String>> peerHosts;

    /**
     * @param peerHosts names or addresses of all other nodes, as they are now
     */
    public KernelIsolation(Supplier<List<String>> peerHosts) {
        this.peerHosts = peerHosts;
    }

    @Override
    public CompletionStage<Optional<String>> checkPrerequisites() {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        // -c: the kernel tries it and takes it back.
                        var result = runNft(rules(resolvePeers(), DRY_RUN_DURATION), "-c");
                        return result.isSuccess()
                                ? Optional.empty()
                                : Optional.of(
                                        "The server cannot be isolated: nft reported '%s'"
                                                .formatted(result.errorMessage()));
                    } catch (HypervisorException e) {
                        return Optional.of(String.valueOf(e.getMessage()));
                    }
                },
                Thread::startVirtualThread);
    }

    @Override
    public CompletionStage<Void> isolate(Duration duration) {
        return applyAsync(() -> rules(resolvePeers(), duration));
    }

    @Override
    public CompletionStage<Void> cleanUp() {
        return applyAsync(() -> DELETE_TABLE_COMMANDS);
    }

    private static CompletionStage<Void> applyAsync(Supplier<String> commands) {
        return CompletableFuture.runAsync(
                () -> {
                    var result = runNft(commands.get());
                    if (!result.isSuccess()) {
                        throw new HypervisorException("nft failed: " + result.errorMessage(), true);
                    }
                },
                Thread::startVirtualThread);
    }

    private List<InetAddress> resolvePeers() {
        var addresses = new ArrayList<InetAddress>();
        for (var host : peerHosts.get()) {
            try {
                for (var address : InetAddress.getAllByName(host)) {
                    if (NetworkInterface.getByInetAddress(address) != null) {
                        throw new HypervisorException(
                                "The server cannot be isolated: it shares the address %s with another node"
                                        .formatted(host),
                                false);
                    }
                    addresses.add(address);
                }
            } catch (UnknownHostException | SocketException e) {
                throw new HypervisorException(
                        "The server cannot be isolated: it cannot resolve %s (%s)"
                                .formatted(host, e.getMessage()),
                        true);
            }
        }
        return addresses;
    }

    /** One transaction: there is no moment in which only one direction is cut. */
    static String rules(List<InetAddress> peerAddresses, Duration duration) {
        return DELETE_TABLE_COMMANDS
                + """
                table inet %1$s {
                  set others4 { type ipv4_addr; flags timeout; %2$s }
                  set others6 { type ipv6_addr; flags timeout; %3$s }
                  chain in {
                    type filter hook input priority -300; policy accept;
                    ip saddr @others4 drop
                    ip6 saddr @others6 drop
                  }
                  chain out {
                    type filter hook output priority -300; policy accept;
                    ip daddr @others4 drop
                    ip6 daddr @others6 drop
                  }
                }
                """
                        .formatted(
                                TABLE,
                                elements(peerAddresses, true, duration),
                                elements(peerAddresses, false, duration));
    }

    private static String elements(List<InetAddress> peerAddresses, boolean ipv4, Duration duration) {
        var elements =
                peerAddresses.stream()
                        .filter(address -> address instanceof Inet4Address == ipv4)
                        .map(InetAddress::getHostAddress)
                        .distinct()
                        .map(address -> "%s timeout %ds".formatted(address, duration.toSeconds()))
                        .collect(Collectors.joining(", "));
        return elements.isEmpty() ? "" : "elements = { %s };".formatted(elements);
    }

    private static Tool.Result runNft(String commands, String... options) {
        var command = new ArrayList<>(List.of("nft"));
        command.addAll(List.of(options));
        command.addAll(List.of("-f", "-"));
        return Tool.run(NFT_TIMEOUT, commands, command);
    }
}
