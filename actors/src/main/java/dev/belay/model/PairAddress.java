package dev.belay.model;

import java.util.List;
import java.util.Optional;

/**
 * The endpoints at which a VM's second server accepts connections from the server that runs the VM.
 * The second server hosts a lockstep secondary, a mirror or a migration target.
 *
 * @param host the second server's address, which must be reachable from the VM's server
 * @param migrationPort the TCP port that receives the guest's memory, or 0 if only disks are
 *     transferred
 * @param nbdPort the TCP port of the NBD server that receives the disks
 * @param nics the ports for each NIC, in the order of the VM spec. A second entry for each NIC
 *     follows, for the relay's markers, and a last one for the handshake. Belay 0.3.0 ignores those
 *     entries and does not send them.
 * @param baseEpoch present if a former secondary or mirror left complete disk copies on the second
 *     server. The value is that replica's epoch. The copies contain every write that the replica
 *     acknowledged, and have not been modified since.
 */
public record PairAddress(
        PairPurpose purpose,
        String host,
        @WireName("migration") int migrationPort,
        @WireName("disks") int nbdPort,
        List<NicPorts> nics,
        @WireName("base") Optional<Epoch> baseEpoch) {
    public PairAddress {
        nics = List.copyOf(nics);
    }

    /** Creates the address of a lockstep secondary. */
    public PairAddress(String host, int migrationPort, int nbdPort, List<NicPorts> nics) {
        this(PairPurpose.LOCKSTEP, host, migrationPort, nbdPort, nics, Optional.empty());
    }

    public static PairAddress forMirror(String host, int nbdPort) {
        return new PairAddress(PairPurpose.MIRROR, host, 0, nbdPort, List.of(), Optional.empty());
    }

    /**
     * Creates the address of a migration target.
     *
     * @param nbdPort 0 if the VM has no disks to transfer
     */
    public static PairAddress forMigration(String host, int migrationPort, int nbdPort) {
        return new PairAddress(
                PairPurpose.MIGRATION, host, migrationPort, nbdPort, List.of(), Optional.empty());
    }

    public PairAddress withBaseEpoch(Optional<Epoch> epoch) {
        return new PairAddress(purpose, host, migrationPort, nbdPort, nics, epoch);
    }

    public boolean isMirror() {
        return purpose == PairPurpose.MIRROR;
    }

    /**
     * The secondary's TCP ports for one NIC.
     *
     * @param mirror receives copies of the primary's incoming packets; unrelated to disk mirrors
     * @param compare provides the secondary's outgoing packets, which the primary compares with its
     *     own
     */
    public record NicPorts(int mirror, int compare) {}
}
