package dev.belay.chaos;

import dev.belay.chaos.TestedCluster.Mending;
import java.util.EnumSet;
import java.util.Optional;
import java.util.Set;

/**
 * Faults of machines that are not a lab's, made by scripts that run there. Each undoes itself after
 * a minute, should nobody be left to mend it.
 */
final class MachineFaults {
    private static final int MOST_SECONDS = 60;

    private static final String FIND =
            """
            find_programs() { # <name> <words>: prints process ids; the leash beside a program has its words, too
              for process in /proc/[0-9]*; do
                words=$(tr '\\0' ' ' <"$process/cmdline" 2>/dev/null)
                case $words in
                  *belay-leash*) ;;
                  *"$1"*"$2"*) echo "${process#/proc/}" ;;
                esac
              done
            }
            """;

    /** Drops a machine's packets, but leaves the way in open for whoever mends that. */
    private static final String DROP =
            """
            nft -f - <<'rules'
            add table inet belay_chaos
            delete table inet belay_chaos
            table inet belay_chaos {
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

    private static final String HEAL = "nft delete table inet belay_chaos";
    private static final String LOSE = "numgen random mod 100 < 5 drop";
    private static final String NOTHING = "";

    private final Reach reach;

    MachineFaults(Reach reach) {
        this.reach = reach;
    }

    static Set<FaultKind> all() {
        return EnumSet.of(
                FaultKind.QEMU_KILLED,
                FaultKind.NODE_KILLED,
                FaultKind.CUT,
                FaultKind.CUT_IN,
                FaultKind.CUT_OUT,
                FaultKind.WIRE_LOSES,
                FaultKind.LOAD);
    }

    /** Begins a fault; empty: it is none that scripts can make. */
    Optional<Mending> begin(FaultKind kind, String vm, String node) {
        return switch (kind) {
            case QEMU_KILLED -> Optional.of(kill(node, "qemu-system-", "-name guest=" + vm + " "));
            case NODE_KILLED -> Optional.of(kill(node, "java", " node --config "));
            case CUT -> Optional.of(cut(node, "drop", "drop"));
            case CUT_IN -> Optional.of(cut(node, "drop", NOTHING));
            case CUT_OUT -> Optional.of(cut(node, NOTHING, "drop"));
            case WIRE_LOSES -> Optional.of(cut(node, LOSE, LOSE));
            case LOAD -> {
                reach.run(
                        node,
                        "for one in $(seq \"$(nproc)\"); do timeout %d sh -c 'while :; do :; done' %s & done"
                                .formatted(MOST_SECONDS, "belay-chaos </dev/null >/dev/null 2>&1"));
                yield Optional.of(() ->
                        reach.run(node, FIND + "kill $(find_programs timeout belay-chaos) || :"));
            }
            default -> Optional.empty();
        };
    }

    private Mending kill(String node, String program, String words) {
        reach.run(node, FIND + "kill -KILL $(find_programs '%s' '%s')".formatted(program, words));
        return () -> {};
    }

    private Mending cut(String node, String in, String out) {
        return NotDone.attempt(
                () -> reach.run(node, undoneLater(HEAL) + DROP.formatted(in, out)),
                () -> reach.run(node, HEAL + " 2>/dev/null || :"));
    }

    /**
     * A script that undoes the fault after a while. It begins before the fault does: from then on
     * nobody may reach that machine.
     */
    private static String undoneLater(String undo) {
        return "setsid sh -c 'sleep %d; %s' </dev/null >/dev/null 2>&1 &\n"
                .formatted(MOST_SECONDS, undo);
    }
}
