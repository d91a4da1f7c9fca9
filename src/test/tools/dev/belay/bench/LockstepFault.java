package dev.belay.bench;

import dev.belay.lab.Lab;
import java.time.Instant;
import java.util.OptionalDouble;

/** How the server is lost that a VM in lockstep runs on, or only its QEMU. */
enum LockstepFault {
    QEMU_KILLED("primary's QEMU killed", Targets.DETECTED_IMMEDIATELY) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            var pid = testbed.qemuPid(primary);
            var faultTime = Instant.now();
            ProcessHandle.of(pid).ifPresent(ProcessHandle::destroyForcibly);
            return faultTime;
        }
    },
    /** The server's kernel lives, and refuses connections. */
    ALL_PROCESSES_KILLED("all processes of the primary's server killed", Targets.DETECTED_IMMEDIATELY) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            return testbed.lab().killProcesses(primary);
        }
    },
    POWER_CUT("power of the primary's server cut", Targets.DETECTED_BY_TIMEOUT) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            return testbed.lab().kill(primary);
        }
    },
    /** The server lives, and so does its half of the VM, but nobody hears it. */
    NETWORK_PARTITION("cluster network of the primary's server cut", Targets.DETECTED_BY_TIMEOUT) {
        @Override
        Instant inject(LockstepTestbed testbed, String primary) {
            var faultTime = Instant.now();
            testbed.lab().cut(primary, Lab.Direction.BOTH);
            return faultTime;
        }

        @Override
        void recover(Lab lab, String server) {
            lab.heal(server);
            super.recover(lab, server);
        }
    },
    /** All that runs on the server stops, and goes on later. */
    SERVER_PAUSED("the primary's server paused", Targets.DETECTED_BY_TIMEOUT) {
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
     * The longest times that are wanted, in ms, for the medians and for the 99th percentile of
     * Belay's own share.
     *
     * @param takeover the time until the other one's output is open
     * @param newConnection the time until a fresh connection is answered
     * @param openConnection the longest wait on a connection held open
     */
    record Targets(double takeover, double newConnection, double openConnection, OptionalDouble takeoverP99) {
        /** These hold when the loss tells of itself, by what the kernel closes and refuses. */
        private static final Targets DETECTED_IMMEDIATELY = new Targets(60, 100, 260, OptionalDouble.of(200));

        /** These hold when nothing tells of the loss but that nothing comes any more. */
        private static final Targets DETECTED_BY_TIMEOUT = new Targets(1000, 1000, 1000, OptionalDouble.empty());

        Targets plus(double extraMillis) {
            return new Targets(takeover + extraMillis, newConnection + extraMillis, openConnection + extraMillis, OptionalDouble.empty());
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

    /** Returns a time not after the fault. */
    abstract Instant inject(LockstepTestbed testbed, String primary);

    /** Gives the server back; does not wait till it is ready. */
    void recover(Lab lab, String server) {
        lab.start(server);
    }
}
