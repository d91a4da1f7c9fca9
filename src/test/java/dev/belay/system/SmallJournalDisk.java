package dev.belay.system;

import dev.belay.lab.Lab;
import java.io.IOException;

/**
 * A small disk of its own for a node's journal. It is in memory, and in the node's processes' view
 * of the files only: with them it goes, whatever becomes of the test.
 */
final class SmallJournalDisk implements AutoCloseable {
    private static final int SIZE_MIB = 48;

    private final LabNodeDirectory journal;

    private SmallJournalDisk(LabNodeDirectory journal) {
        this.journal = journal;
    }

    /** The journal moves there, and the node's process starts again. */
    static SmallJournalDisk mount(Lab lab, String node) throws IOException, InterruptedException {
        var journal = new LabNodeDirectory(lab, node, lab.dataDirectory(node).resolve("journal"));
        journal.runWithNodeStopped(
                """
                mv $0 $0.moved && mkdir $0
                mount -t tmpfs -o size=%dm belay-test $0
                cp -a $0.moved/. $0 && rm -r $0.moved
                """
                        .formatted(SIZE_MIB));
        return new SmallJournalDisk(journal);
    }

    /** To the last block. */
    void fill() throws IOException, InterruptedException {
        journal.run("dd if=/dev/zero of=$0/ballast bs=4k 2>/dev/null || stat $0/ballast");
    }

    void freeUpSpace() throws IOException, InterruptedException {
        journal.run("rm -f $0/ballast");
    }

    /** The journal moves back to where the node's other data are. */
    @Override
    public void close() throws IOException, InterruptedException {
        // Lazily: what is left of the killed process may have files open, and writes no more.
        journal.runWithNodeStopped(
                """
                rm -f $0/ballast
                cp -a $0 $0.moved && umount --lazy $0
                rmdir $0 && mv $0.moved $0
                """);
    }
}
