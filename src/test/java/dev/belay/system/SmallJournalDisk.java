package dev.belay.system;

import dev.belay.lab.Lab;
import java.io.IOException;

/**
 * Puts a node's journal (its Raft log) on a small tmpfs that a test can fill up. The tmpfs exists
 * only in the node's mount namespace. The kernel removes that namespace when the node's processes
 * exit, so even a failed test leaves no mount behind.
 */
final class SmallJournalDisk implements AutoCloseable {
    private static final int SIZE_MIB = 48;

    /** Runs scripts in which {@code $0} is the journal directory. */
    private final LabNodeDirectory journalDirectory;

    private SmallJournalDisk(LabNodeDirectory journalDirectory) {
        this.journalDirectory = journalDirectory;
    }

    /** Moves the journal to a new tmpfs, and restarts the node process. */
    static SmallJournalDisk mount(Lab lab, String node) throws IOException, InterruptedException {
        var journalDirectory =
                new LabNodeDirectory(lab, node, lab.dataDirectory(node).resolve("journal"));
        journalDirectory.runWithNodeStopped(
                """
                mv $0 $0.moved && mkdir $0
                mount -t tmpfs -o size=%dm belay-test $0
                cp -a $0.moved/. $0 && rm -r $0.moved
                """
                        .formatted(SIZE_MIB));
        return new SmallJournalDisk(journalDirectory);
    }

    void fill() throws IOException, InterruptedException {
        journalDirectory.run("dd if=/dev/zero of=$0/ballast bs=4k 2>/dev/null || stat $0/ballast");
    }

    void freeUpSpace() throws IOException, InterruptedException {
        journalDirectory.run("rm -f $0/ballast");
    }

    /** Moves the journal back to the node's regular disk. */
    @Override
    public void close() throws IOException, InterruptedException {
        // Unmount lazily, because the killed process may still have files open. This is safe,
        // because the process no longer writes.
        journalDirectory.runWithNodeStopped(
                """
                rm -f $0/ballast
                cp -a $0 $0.moved && umount --lazy $0
                rmdir $0 && mv $0.moved $0
                """);
    }
}
