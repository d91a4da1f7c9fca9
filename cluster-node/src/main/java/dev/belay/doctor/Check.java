package dev.belay.doctor;

import java.util.List;

/** Something to look at. */
interface Check {
    /** What is looked at, in a word or two. */
    String subject();

    /** Looks, and tells what was found. It may block, and is interrupted when it takes too long. */
    List<Finding> run();

    /** What is told when the look did take too long. */
    default Finding timeoutFinding() {
        return Finding.unknown(
                subject(),
                "The check timed out.",
                "Try again. If the problem persists, check the kernel log: journalctl -k");
    }

    /** Whether the check ends by itself within its own limit, which may exceed the usual one. */
    default boolean hasOwnTimeout() {
        return false;
    }
}
