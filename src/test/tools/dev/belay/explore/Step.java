package dev.belay.explore;

import dev.belay.decision.Component.Health;

/**
 * One step of a simulation. Its text form is {@code verb a b c}, with trailing zeros omitted. Each
 * {@link Verb} defines the meaning of the three arguments.
 *
 * <p>Node 0 is the witness, which only votes, and node i + 1 is server i. An entity is the
 * event-sourced actor of a VM or a server. After a fault, several instances of one entity may run
 * at once.
 */
record Step(Verb verb, int a, int b, int c) {
    enum Verb {
        /** One tick passes, and expired watchdogs fire. */
        TICK,
        /**
         * Message {@code a} is delivered to entity instance {@code c}. {@code b} selects the
         * outcome of the resulting journal append.
         */
        DELIVER,
        /** Message {@code a} is delivered, and a duplicate stays in flight. */
        DOUBLE,
        /** Message {@code a} is lost. */
        LOSE,
        /** Timer {@code c} fires in instance {@code b} of entity {@code a}. */
        TIMER,
        /**
         * Instance {@code b} of entity {@code a} resends pending actions and reevaluates its state.
         */
        RETRY,
        /** Entity {@code a} recovers from the journal on node {@code b}. */
        RECOVER,
        /** Instance {@code b} of entity {@code a} stops. */
        STOP,
        /** The cluster view that entities use is refreshed from the journal. */
        LOOK,
        /** Server {@code a} asks to join the cluster. */
        ASK,
        /** Server {@code a} begins a graceful shutdown. */
        LEAVE,
        /** Server {@code a} requests a lease renewal. */
        RENEW,
        /**
         * The cached state for lease grants is refreshed. Applies only without {@link
         * Rule#FRESH_GRANTS}.
         */
        CATCH_UP,
        /**
         * Hypervisor operation {@code b} on server {@code a} completes. {@code c} is 0 for success,
         * 1 for failure, or 2 for a failure that leaves QEMU running.
         */
        WORK,
        /**
         * Server {@code a} appears unreachable to instance {@code b} of its entity, even if it is
         * up.
         */
        MISS,
        /** Server {@code a} responds to instance {@code b} of its entity. */
        HEAR,
        /**
         * Fence agent call {@code a} returns. {@code b} is 0 for powered off, 1 for failure, or 2
         * for a false confirmation.
         */
        AGENT,
        /** This verb and the next three act on the process of node {@code a}. */
        CRASH,
        START,
        FREEZE,
        THAW,
        /** Server {@code a} loses power, until {@link #POWER_ON}. */
        POWER_OFF,
        POWER_ON,
        /** All processes on server {@code a} pause, until {@link #RESUME}. */
        SUSPEND,
        RESUME,
        /**
         * Node {@code a} is disconnected, until {@link #MEND}. {@code b} is 1 for outbound, 2 for
         * inbound, or 3 for both.
         */
        CUT,
        MEND,
        /**
         * The verbs from here to {@link #POWERS_OFF} act on replica (VM process) {@code b} of
         * server {@code a}. LEASH is the replica's watchdog, and POWERS_OFF means that its guest
         * powers off.
         */
        STOP_QEMU,
        CONTINUE_QEMU,
        KILL_QEMU,
        STOP_LEASH,
        CONTINUE_LEASH,
        KILL_LEASH,
        PANIC,
        DISK_FAILS,
        POWERS_OFF,
        /** The clock of node {@code a} drifts by {@code b} ticks, which is 1 or -1. */
        SLIP,
        /** An operator lifts the quarantine of server {@code a}. */
        RELEASE,
        /** An operator confirms that server {@code a} is off. */
        CONFIRM_OFF,
        /**
         * Server {@code a} enters maintenance. If {@code b} is 1, the evacuation may restart VMs.
         */
        MAINTAIN,
        /** Server {@code a} leaves maintenance. */
        ACTIVATE,
        /** Server {@code a} reports the {@link Health} of its memory, with ordinal {@code b}. */
        MEMORY_IS,
        /**
         * An operator sets the lease duration of server {@code a}, effective when its node process
         * restarts. {@code b} is 1 for the longer lease, or 0 for the default.
         */
        LEASE_IS,
        /** An operator disables automatic failover, until {@link #ARM}. */
        DISARM,
        ARM,
        /** An operator sends request {@code b} for VM {@code a}; see {@link VmRequestKind}. */
        REQUEST,
        /**
         * Server {@code a} checks the peer heartbeat of VM {@code b}. {@code c} is 1 if the
         * heartbeat is lost, or 2 if the peer's confirmation of lockstep is delayed.
         */
        LISTEN,
        /**
         * Server {@code a} checks the replication of replica {@code b}. If {@code c} is 1, its
         * connections fail spuriously.
         */
        NOTICE,
        /**
         * The guest of replica {@code b} on server {@code a} writes. If {@code c} is 1, it also
         * acknowledges the write.
         */
        WRITE,
        /** The link between servers {@code a} and {@code b} fails, until {@link #MEND_WIRE}. */
        CUT_WIRE,
        MEND_WIRE,
        /**
         * Node {@code a} moves to an isolated network partition, until {@link #MEND}. If {@code b}
         * is 1, the node belongs to both partitions.
         */
        ISLAND,
        /**
         * From now on, at most {@code a} messages are in flight, and further messages are dropped.
         */
        LIMIT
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
        return of(
                Verb.valueOf(tokens[0].toUpperCase(java.util.Locale.ROOT).replace('-', '_')), args);
    }

    @Override
    public String toString() {
        var text = verb.name().toLowerCase(java.util.Locale.ROOT).replace('_', '-');
        if (c != 0) {
            return text + " " + a + " " + b + " " + c;
        }
        return b != 0 ? text + " " + a + " " + b : text + (verb == Verb.TICK ? "" : " " + a);
    }
}
