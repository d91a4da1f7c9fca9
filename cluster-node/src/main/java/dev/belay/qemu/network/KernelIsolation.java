package dev.belay.qemu.network;

import dev.belay.os.Tool;
import dev.belay.replica.HypervisorException;
import dev.belay.server.Isolation;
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
public final class KernelIsolation implements Isolation {
    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final Duration ANY_TIME = Duration.ofSeconds(1);
    private static final String TABLE = "belay_drill";

    /** Added first, as what is not there cannot be deleted. */
    private static final String REMOVAL =
            "add table inet %1$s\ndelete table inet %1$s\n".formatted(TABLE);

    private final Supplier<List<String>> others;

    /**
     * @param others names or addresses of all other nodes, as they are now
     */
    public KernelIsolation(Supplier<List<String>> others) {
        this.others = others;
    }

    @Override
    public CompletionStage<Optional<String>> obstacle() {
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        // -c: the kernel tries it and takes it back.
                        var tried = nft(rules(addresses(), ANY_TIME), "-c");
                        return tried.ok()
                                ? Optional.empty()
                                : Optional.of(
                                        "The server cannot be isolated: nft reported '%s'"
                                                .formatted(tried.complaint()));
                    } catch (HypervisorException e) {
                        return Optional.of(String.valueOf(e.getMessage()));
                    }
                },
                Thread::startVirtualThread);
    }

    @Override
    public CompletionStage<Void> cutOff(Duration length) {
        return change(() -> rules(addresses(), length));
    }

    @Override
    public CompletionStage<Void> tidy() {
        return change(() -> REMOVAL);
    }

    private static CompletionStage<Void> change(Supplier<String> commands) {
        return CompletableFuture.runAsync(
                () -> {
                    var done = nft(commands.get());
                    if (!done.ok()) {
                        throw new HypervisorException("nft failed: " + done.complaint(), true);
                    }
                },
                Thread::startVirtualThread);
    }

    private List<InetAddress> addresses() {
        var found = new ArrayList<InetAddress>();
        for (var other : others.get()) {
            try {
                for (var address : InetAddress.getAllByName(other)) {
                    if (NetworkInterface.getByInetAddress(address) != null) {
                        throw new HypervisorException(
                                "The server cannot be isolated: it shares the address %s with another node"
                                        .formatted(other),
                                false);
                    }
                    found.add(address);
                }
            } catch (UnknownHostException | SocketException e) {
                throw new HypervisorException(
                        "The server cannot be isolated: it cannot resolve %s (%s)"
                                .formatted(other, e.getMessage()),
                        true);
            }
        }
        return found;
    }

    /** One transaction: there is no moment in which only one direction is cut. */
    static String rules(List<InetAddress> others, Duration length) {
        return REMOVAL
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
                                elements(others, true, length),
                                elements(others, false, length));
    }

    private static String elements(List<InetAddress> others, boolean old, Duration length) {
        var elements =
                others.stream()
                        .filter(address -> address instanceof Inet4Address == old)
                        .map(InetAddress::getHostAddress)
                        .distinct()
                        .map(address -> "%s timeout %ds".formatted(address, length.toSeconds()))
                        .collect(Collectors.joining(", "));
        return elements.isEmpty() ? "" : "elements = { %s };".formatted(elements);
    }

    private static Tool.Result nft(String commands, String... options) {
        var command = new ArrayList<>(List.of("nft"));
        command.addAll(List.of(options));
        command.addAll(List.of("-f", "-"));
        return Tool.run(LIMIT, commands, command);
    }
}
