package dev.belay.explore;

import dev.belay.decision.Component.Health;
import java.util.Arrays;

/**
 * One step of a simulation. Its text form is {@code verb a b c}, with trailing zeros omitted. Each
 * {@link Verb} defines the meaning of the three arguments.
 *
 * <p>Node 0 is the witness, which only votes, and node i + 1 is server i. An entity is the
 * event-sourced actor of a VM or a server. After a fault, several instances of one entity may run
 * at once.
 */
record Step(Verb verb, int a, int b, int c) {
    /**
     * The kinds of steps. Recorded scenarios use the labels, so a label must not change even where
     * it differs from the constant's name.
     */
    enum Verb {
        /** One tick passes, and expired watchdogs fire. */
        TICK("tick"),
        /**
         * Message {@code a} is delivered to entity instance {@code c}, and {@code b} selects the
         * outcome of the resulting journal append.
         */
        DELIVER("deliver"),
        /** Message {@code a} is delivered, and a duplicate stays in flight. */
        DUPLICATE_MESSAGE("double"),
        /** Message {@code a} is lost. */
        DROP_MESSAGE("lose"),
        /** Timer {@code c} fires in instance {@code b} of entity {@code a}. */
        FIRE_TIMER("timer"),
        /**
         * Instance {@code b} of entity {@code a} resends pending actions and reevaluates its state.
         */
        RETRY("retry"),
        /** Entity {@code a} recovers from the journal on node {@code b}. */
        RECOVER("recover"),
        /** Instance {@code b} of entity {@code a} stops. */
        STOP("stop"),
        /** The cluster view that entities use is refreshed from the journal. */
        REFRESH_VIEW("look"),
        /** Server {@code a} asks to join the cluster. */
        REQUEST_JOIN("ask"),
        /** Server {@code a} begins a graceful shutdown. */
        LEAVE("leave"),
        /** Server {@code a} requests a lease renewal. */
        RENEW("renew"),
        /**
         * The cached state for lease grants is refreshed. This applies only if {@link
         * Rule#GRANT_FROM_CURRENT_STATE} is disabled.
         */
        REFRESH_GRANT_CACHE("catch-up"),
        /**
         * Hypervisor operation {@code b} on server {@code a} completes. {@code c} is 0 for success,
         * 1 for failure, or 2 for a failure that leaves QEMU running.
         */
        COMPLETE_OPERATION("work"),
        /**
         * Server {@code a} appears unreachable to instance {@code b} of its entity, even if it is
         * up.
         */
        REPORT_UNREACHABLE("miss"),
        /** Server {@code a} responds to instance {@code b} of its entity. */
        REPORT_REACHABLE("hear"),
        /**
         * Fence agent call {@code a} returns. {@code b} is 0 for powered off, 1 for failure, or 2
         * for a false confirmation.
         */
        COMPLETE_FENCE_CALL("agent"),
        /** The process of node {@code a} crashes, starts, freezes or thaws. */
        CRASH("crash"),
        START("start"),
        FREEZE("freeze"),
        THAW("thaw"),
        /** Server {@code a} loses power, until {@link #POWER_ON}. */
        POWER_OFF("power-off"),
        POWER_ON("power-on"),
        /** All processes on server {@code a} pause, until {@link #RESUME}. */
        SUSPEND("suspend"),
        RESUME("resume"),
        /**
         * Node {@code a} is disconnected, until {@link #RECONNECT}. {@code b} is 1 for outbound, 2
         * for inbound, or 3 for both.
         */
        DISCONNECT("cut"),
        RECONNECT("mend"),
        /**
         * The verbs from here to {@link #POWER_OFF_GUEST} act on replica (VM process) {@code b} of
         * server {@code a}.
         */
        STOP_QEMU("stop-qemu"),
        CONTINUE_QEMU("continue-qemu"),
        KILL_QEMU("kill-qemu"),
        STOP_WATCHDOG("stop-leash"),
        CONTINUE_WATCHDOG("continue-leash"),
        KILL_WATCHDOG("kill-leash"),
        PANIC("panic"),
        FAIL_DISK("disk-fails"),
        POWER_OFF_GUEST("powers-off"),
        /** The clock of node {@code a} drifts by {@code b} ticks, which is 1 or -1. */
        DRIFT_CLOCK("slip"),
        /** An operator lifts the quarantine of server {@code a}. */
        END_QUARANTINE("release"),
        /** An operator confirms that server {@code a} is off. */
        CONFIRM_OFF("confirm-off"),
        /**
         * Server {@code a} enters maintenance. If {@code b} is 1, the evacuation may restart VMs.
         */
        ENTER_MAINTENANCE("maintain"),
        /** Server {@code a} leaves maintenance. */
        EXIT_MAINTENANCE("activate"),
        /**
         * Server {@code a} reports the health of its memory. {@code b} is the ordinal of the {@link
         * Health} value.
         */
        REPORT_MEMORY_HEALTH("memory-is"),
        /**
         * An operator sets the lease duration of server {@code a}, effective when its node process
         * restarts. {@code b} is 0 for the default lease, or 1 for a longer lease.
         */
        SET_LEASE_DURATION("lease-is"),
        /** An operator disables automatic failover, until {@link #ARM}. */
        DISARM("disarm"),
        ARM("arm"),
        /** An operator sends request {@code b} for VM {@code a}; see {@link VmRequestKind}. */
        REQUEST("request"),
        /**
         * Server {@code a} checks for a heartbeat from the other replica (peer) of VM {@code b}.
         * {@code c} is 1 if the heartbeat is lost, or 2 if the peer's confirmation of lockstep is
         * delayed.
         */
        CHECK_HEARTBEAT("listen"),
        /**
         * Server {@code a} checks the replication of replica {@code b}. If {@code c} is 1, its
         * connections fail spuriously.
         */
        CHECK_REPLICATION("notice"),
        /**
         * The guest of replica {@code b} on server {@code a} writes. If {@code c} is 1, it also
         * acknowledges the write.
         */
        WRITE("write"),
        /** The link between servers {@code a} and {@code b} fails, until {@link #RESTORE_LINK}. */
        CUT_LINK("cut-wire"),
        RESTORE_LINK("mend-wire"),
        /**
         * Node {@code a} moves to an isolated network partition, until {@link #RECONNECT}. If
         * {@code b} is 1, the node also stays in the main partition.
         */
        PARTITION("island"),
        /**
         * From now on, at most {@code a} messages are in flight, and further messages are dropped.
         */
        LIMIT_MESSAGES("limit"),
        /**
         * The verbs from here on act on the copy that server {@code a} has of VM {@code b}. The
         * server judges it and repeats its last report. If {@code c} is 1, the stamp advances. If
         * it is 2, the local counter lags behind.
         */
        CHECK_COPY("check-copy"),
        TRUNCATE_COPY("truncate"),
        DELETE_COPY("delete-copy"),
        /** Another program changes the closed copy. If {@code c} is 1, no write is undone. */
        EDIT_COPY("edit"),
        BACK_UP_COPY("back-up"),
        /** The backup is put back. {@code c} is the ordinal of a {@link CopyFaults.Restore}. */
        ROLL_BACK_COPY("roll-back"),
        /** The backup is put back together with the local counter, while the server is off. */
        ROLL_BACK_SERVER("roll-back-server"),
        /** An operator starts the VM from the copy as it is. */
        CHOOSE_COPY("copy-on");

        private final String label;

        Verb(String label) {
            this.label = label;
        }

        static Verb parse(String text) {
            return Arrays.stream(values())
                    .filter(verb -> verb.label.equalsIgnoreCase(text.replace('_', '-')))
                    .findFirst()
                    .orElseThrow(() -> new IllegalArgumentException("Unknown verb '" + text + "'"));
        }

        @Override
        public String toString() {
            return label;
        }
    }

    static Step of(Verb verb, int... args) {
        return new Step(
                verb,
                args.length > 0 ? args[0] : 0,
                args.length > 1 ? args[1] : 0,
                args.length > 2 ? args[2] : 0);
    }

    static Step parse(String text) {
        var tokens = text.strip().split("\\s+");
        var args = new int[tokens.length - 1];
        for (int i = 1; i < tokens.length; i++) {
            args[i - 1] = Integer.parseInt(tokens[i]);
        }
        return of(Verb.parse(tokens[0]), args);
    }

    @Override
    public String toString() {
        var text = verb.toString();
        if (c != 0) {
            return text + " " + a + " " + b + " " + c;
        }
        return b != 0 ? text + " " + a + " " + b : text + (verb == Verb.TICK ? "" : " " + a);
    }
}
