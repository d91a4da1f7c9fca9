package dev.belay.qemu.network;

import static java.util.stream.Collectors.joining;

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

/**
 * Isolates this server for a failover drill (a rehearsed failure). The kernel drops all traffic
 * between the server's processes and the other nodes. The nodes' addresses are kept in nftables
 * sets whose elements expire, so the isolation ends even if this process dies. Bridged guest
 * traffic is unaffected, and machines outside the cluster can still reach the server.
 */
public final class KernelIsolation implements NetworkIsolation {
    private static final Duration NFT_TIMEOUT = Duration.ofSeconds(5);
    private static final Duration DRY_RUN_DURATION = Duration.ofSeconds(1);
    private static final String TABLE = "belay_drill";

    /** Adds the table first, because deleting a missing table fails. */
    private static final String DELETE_TABLE_COMMANDS =
            "add table inet %1$s\ndelete table inet %1$s\n".formatted(TABLE);

    private final Supplier<List<String>> peerHosts;

    /**
     * Creates an instance without isolating the server yet.
     *
     * @param peerHosts supplies the current host names or addresses of all other nodes
     */
    public KernelIsolation(Supplier<List<String>> peerHosts) {
        this.peerHosts = peerHosts;
    }

    @Override
    public CompletionStage<Optional<String>> findMissingPrerequisite() {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        // With -c, the kernel validates the commands and rolls them back.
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

    private static CompletionStage<Void> applyAsync(Supplier<String> script) {
        return CompletableFuture.runAsync(
                () -> {
                    var result = runNft(script.get());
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

    /** Returns the rules as a single transaction, so that both directions are blocked at once. */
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
                                elementsClause(peerAddresses, true, duration),
                                elementsClause(peerAddresses, false, duration));
    }

    private static String elementsClause(
            List<InetAddress> peerAddresses, boolean ipv4, Duration duration) {
        var elements =
                peerAddresses.stream()
                        .filter(address -> address instanceof Inet4Address == ipv4)
                        .map(InetAddress::getHostAddress)
                        .distinct()
                        .map(address -> "%s timeout %ds".formatted(address, duration.toSeconds()))
                        .collect(joining(", "));
        return elements.isEmpty() ? "" : "elements = { %s };".formatted(elements);
    }

    private static Tool.Result runNft(String script, String... options) {
        var command = new ArrayList<>(List.of("nft"));
        command.addAll(List.of(options));
        command.addAll(List.of("-f", "-"));
        return Tool.run(NFT_TIMEOUT, script, command);
    }
}
