package dev.belay.lab;

/** A way in which one of a node's cluster links fails. */
public enum LinkFault {
    /** All packets are dropped, but the carrier stays. */
    SILENT(""),
    LOSSY("numgen random mod 100 < 20"),
    /** Only large packets are dropped, as by a switch with the wrong MTU. */
    LARGE("meta length > 1000"),
    /** The cable is pulled. */
    CARRIER("");

    private final String nftMatch;

    LinkFault(String nftMatch) {
        this.nftMatch = nftMatch;
    }

    String nftMatch() {
        return nftMatch;
    }
}
