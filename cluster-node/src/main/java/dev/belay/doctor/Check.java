package dev.belay.doctor;

import java.util.List;

/** A diagnostic check that {@code belay doctor} runs on the local machine. */
interface Check {
    /** Returns a short label for the subject of the check, such as "clock". */
    String subject();

    /** Runs the check. This method may block, and is interrupted on timeout. */
    List<Finding> run();

    default Finding timeoutFinding() {
        return Finding.unknown(
                subject(),
                "The check timed out.",
                "Try again. If the problem persists, check the kernel log: journalctl -k");
    }

    /** Returns whether the check enforces its own timeout, which may exceed the default. */
    default boolean hasOwnTimeout() {
        return false;
    }
}
