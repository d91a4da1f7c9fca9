package dev.belay.model;

import java.util.List;
import java.util.Optional;

/**
 * Where the second server of a VM waits for the first: as a secondary, with a mirror, or to go on
 * instead of it.
 *
 * @param purpose what the second server gets the VM for
 * @param host an address of the secondary's server that the primary's reaches
 * @param migrationPort TCP port for memory; 0: it takes disks alone
 * @param nbdPort TCP port of its NBD server
 * @param nics for each network card, in the spec's order
 * @param baseEpoch the epoch after which nothing has changed its disks: its secondary or mirror of that
 *     epoch left them whole, with all that was acknowledged. Empty: they are worth nothing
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

    /** An address for lockstep. */
    public PairAddress(String host, int migrationPort, int nbdPort, List<NicPorts> nics) {
        this(PairPurpose.LOCKSTEP, host, migrationPort, nbdPort, nics, Optional.empty());
    }

    public static PairAddress forMirror(String host, int nbdPort) {
        return new PairAddress(PairPurpose.MIRROR, host, 0, nbdPort, List.of(), Optional.empty());
    }

    /**
     * @param nbdPort 0: the VM has none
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
     * @param mirror TCP port that takes copies of what comes in at the primary
     * @param compare TCP port that gives what the secondary would send
     */
    public record NicPorts(int mirror, int compare) {}
}
