package dev.belay.qemu.network;

import dev.belay.os.Tool;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * What this server's firewall does to its VMs. It sees what bridges forward only where the kernel
 * is told to show it, as Docker does.
 */
public final class ServerFirewall {
    /** To print thousands of rules takes a while; the look may cost a hundredth of a processor. */
    private static final int REST = 100;

    private static final Duration LIMIT = Duration.ofSeconds(5);
    private static final Path SHOWN = Path.of("/proc/sys/net/bridge/bridge-nf-call-iptables");
    private static final ServerFirewall OWN = new ServerFirewall();

    private String rules = "";

    /** What these rules drop, by the bridges of a VM: each VM asks every second. */
    private final Map<Set<String>, List<String>> judged = new HashMap<>();

    private long nextLook = System.nanoTime();

    private ServerFirewall() {}

    /** Blocks shortly. */
    static Optional<String> trouble(Set<String> bridges) {
        return isShown()
                ? OWN.dropping(bridges).stream()
                        .findFirst()
                        .map(table ->
                                "its server's firewall drops traffic between the VM and its clients (table %s). For the fix, run belay doctor on that server"
                                        .formatted(table))
                : Optional.empty();
    }

    /** Whether rules for IPv4 see what bridges forward. */
    public static boolean isShown() {
        try {
            return Files.readString(SHOWN).strip().equals("1");
        } catch (IOException _) {
            return false;
        }
    }

    /** Blocks. */
    public static Tool.Result look() {
        return Tool.run(LIMIT, List.of("nft", "list", "ruleset"));
    }

    /** By the rules that were last seen; nothing where they cannot be seen. */
    private synchronized List<String> dropping(Set<String> bridges) {
        long began = System.nanoTime();
        if (began - nextLook >= 0) {
            var seen = look();
            rules = seen.ok() ? seen.output() : "";
            judged.clear();
            nextLook = began + REST * (System.nanoTime() - began);
        }
        return judged.computeIfAbsent(bridges, known -> ForwardRules.dropping(rules, known));
    }
}
