package dev.belay.bench;

import dev.belay.lab.Lab;
import java.time.Instant;
import java.util.OptionalDouble;

/**
 * The faults that benchmarks inject into a lockstep VM's primary server, to make the secondary take
 * over.
 */
enum LockstepFault {
    QEMU_KILLED("primary's QEMU killed", Targets.IF_DETECTED_IMMEDIATELY) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            var pid = testbed.qemuPid(primary);
            var faultTime = Instant.now();
            ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
            return faultTime;
        }
    },
    /** The server's kernel keeps running and refuses connections. */
    ALL_PROCESSES_KILLED(
            "all processes of the primary's server killed", Targets.IF_DETECTED_IMMEDIATELY) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            return testbed.lab().killProcesses(primary);
        }
    },
    POWER_CUT("power of the primary's server cut", Targets.IF_DETECTED_BY_TIMEOUT) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            return testbed.lab().cutPower(primary);
        }
    },
    /** The server is cut off from the cluster network, but keeps running the VM. */
    NETWORK_PARTITION(
            "cluster network of the primary's server cut", Targets.IF_DETECTED_BY_TIMEOUT) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            var faultTime = Instant.now();
            testbed.lab().cutNetwork(primary, Lab.Direction.BOTH);
            return faultTime;
        }

        @Override
        void recover(Lab lab, String server) {
            lab.healNetwork(server);
            super.recover(lab, server);
        }
    },
    /** All processes on the server are suspended, and resume later. */
    SERVER_PAUSED("the primary's server paused", Targets.IF_DETECTED_BY_TIMEOUT) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            var faultTime = Instant.now();
            testbed.lab().pause(primary);
            return faultTime;
        }

        @Override
        void recover(Lab lab, String server) {
            lab.resume(server);
            super.recover(lab, server);
        }
    };

    /**
     * Performance targets, as upper limits in milliseconds.
     *
     * @param takeover the median time until the secondary serves clients
     * @param newConnection the median time until a new connection gets a reply
     * @param existingConnection the median of each run's longest wait on an existing connection
     * @param takeoverP99 the 99th percentile of the takeover time
     */
    record Targets(
            double takeover,
            double newConnection,
            double existingConnection,
            OptionalDouble takeoverP99) {
        /**
         * The targets for faults that close connections and are therefore detected without a
         * timeout.
         */
        private static final Targets IF_DETECTED_IMMEDIATELY =
                new Targets(60, 100, 260, OptionalDouble.of(200));

        private static final Targets IF_DETECTED_BY_TIMEOUT =
                new Targets(1000, 1000, 1000, OptionalDouble.empty());

        Targets plus(double extraMillis) {
            return new Targets(
                    takeover + extraMillis,
                    newConnection + extraMillis,
                    existingConnection + extraMillis,
                    OptionalDouble.empty());
        }
    }

    private final String description;
    private final Targets targets;

    LockstepFault(String description, Targets targets) {
        this.description = description;
        this.targets = targets;
    }

    String description() {
        return description;
    }

    Targets targets() {
        return targets;
    }

    boolean affectsWholeServer() {
        return this != QEMU_KILLED;
    }

    /** Injects the fault, and returns the time just before it took effect. */
    abstract Instant inject(LockstepTestbed testbed, String primary);

    /** Undoes the fault without waiting for the server to become ready. */
    void recover(Lab lab, String server) {
        lab.start(server);
    }
}
