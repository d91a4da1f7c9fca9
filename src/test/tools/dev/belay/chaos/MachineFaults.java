package dev.belay.chaos;

import dev.belay.chaos.TargetCluster.Action;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;

/**
 * Injects faults into real servers or containers by running shell scripts on them. Each fault
 * expires after a minute, in case the chaos run crashes.
 */
final class MachineFaults {
    private static final int MAX_FAULT_SECONDS = 60;

    /**
     * Defines a shell function that finds processes by name and arguments. It skips the watchdog
     * ({@code belay-leash}), whose arguments include QEMU's command line.
     */
    private static final String FIND_PROGRAMS_SCRIPT =
            """
            find_programs() { # <name> <words>: prints process IDs, except for watchdogs, whose arguments also match
              for process in /proc/[0-9]*; do
                words=$(tr '\\0' ' ' <"$process/cmdline" 2>/dev/null)
                case $words in
                  *belay-leash*) ;;
                  *"$1"*"$2"*) echo "${process#/proc/}" ;;
                esac
              done
            }
            """;

    /** Filters a machine's packets. SSH is exempt, because it is needed to undo the fault. */
    private static final String FILTER_SCRIPT =
            """
            nft -f - <<'rules'
            table inet %s {
              chain in {
                type filter hook input priority -300; policy accept;
                iif lo accept
                tcp dport 22 accept
                %s
              }
              chain out {
                type filter hook output priority -300; policy accept;
                oif lo accept
                tcp sport 22 accept
                %s
              }
            }
            rules
            """;

    /** Cancels the expiry timer only if the filter is gone. The timer leads its process group. */
    private static final String REMOVE_FILTER_SCRIPT =
            """
            nft delete table inet %1$s 2>/dev/null || exit 0
            %2$s
            for timer in $(find_programs 'sh -c sleep' %1$s); do kill -- "-$timer" || :; done
            """;

    private static final String PACKET_LOSS_RULE = "numgen random mod 100 < 5 drop";
    private static final String NO_RULE = "";

    private final RemoteShell shell;

    MachineFaults(RemoteShell shell) {
        this.shell = shell;
    }

    static Set<FaultKind> supportedFaults() {
        return EnumSet.of(
                FaultKind.QEMU_KILLED,
                FaultKind.NODE_KILLED,
                FaultKind.PARTITION,
                FaultKind.INBOUND_BLOCKED,
                FaultKind.OUTBOUND_BLOCKED,
                FaultKind.PACKET_LOSS,
                FaultKind.CPU_LOAD);
    }

    /** Injects a fault and returns its undo action, or empty if the fault is not supported. */
    Optional<Action> inject(FaultKind kind, String vm, String node) {
        return switch (kind) {
            case QEMU_KILLED -> Optional.of(kill(node, "qemu-system-", "-name guest=" + vm + " "));
            case NODE_KILLED -> Optional.of(kill(node, "java", " node --config "));
            case PARTITION -> Optional.of(filterPackets(node, "drop", "drop"));
            case INBOUND_BLOCKED -> Optional.of(filterPackets(node, "drop", NO_RULE));
            case OUTBOUND_BLOCKED -> Optional.of(filterPackets(node, NO_RULE, "drop"));
            case PACKET_LOSS ->
                    Optional.of(filterPackets(node, PACKET_LOSS_RULE, PACKET_LOSS_RULE));
            case CPU_LOAD -> {
                var name = newFaultName();
                shell.run(
                        node,
                        "for one in $(seq \"$(nproc)\"); do timeout %d sh -c 'while :; do :; done' %s & done"
                                .formatted(
                                        MAX_FAULT_SECONDS, name + " </dev/null >/dev/null 2>&1"));
                yield Optional.of(() ->
                        shell.run(
                                node,
                                FIND_PROGRAMS_SCRIPT
                                        + "kill $(find_programs timeout %s) || :".formatted(name)));
            }
            default -> Optional.empty();
        };
    }

    /** Returns a unique name, so that neither an undo nor a timer can end another fault. */
    private static String newFaultName() {
        return "belay_chaos_" + UUID.randomUUID().toString().substring(0, 8);
    }

    private Action kill(String node, String program, String args) {
        shell.run(
                node,
                FIND_PROGRAMS_SCRIPT
                        + "kill -KILL $(find_programs '%s' '%s')".formatted(program, args));
        return () -> {};
    }

    private Action filterPackets(String node, String inputRule, String outputRule) {
        var table = newFaultName();
        return InjectionFailedException.attemptWithUndo(
                () ->
                        shell.run(
                                node,
                                delayedUndoScript("nft delete table inet " + table)
                                        + FILTER_SCRIPT.formatted(table, inputRule, outputRule)),
                () -> shell.run(node, REMOVE_FILTER_SCRIPT.formatted(table, FIND_PROGRAMS_SCRIPT)));
    }

    /**
     * Returns a script that runs {@code undo} after a delay. Run this script before injecting the
     * fault, because the fault may make the machine unreachable.
     */
    private static String delayedUndoScript(String undo) {
        return "setsid sh -c 'sleep %d; %s' </dev/null >/dev/null 2>&1 &\n"
                .formatted(MAX_FAULT_SECONDS, undo);
    }
}
