package dev.belay.model;

import java.util.ArrayList;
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
 * @param nics only the released form of {@code relay}
 * @param baseEpoch present if a former secondary or mirror left complete disk copies on the second
 *     server. The value is that replica's epoch. The copies contain every write that the replica
 *     acknowledged, and have not been modified since.
 * @param relay present for a lockstep secondary, unless Belay 0.3.0 or older started it
 */
public record PairAddress(
        PairPurpose purpose,
        String host,
        @WireName("migration") int migrationPort,
        @WireName("disks") int nbdPort,
        List<NicPorts> nics,
        @WireName("base") Optional<Epoch> baseEpoch,
        @Since(5) Optional<RelayPorts> relay) {
    public PairAddress {
        nics = List.copyOf(nics);
    }

    /** Creates the address of a lockstep secondary. */
    public PairAddress(String host, int migrationPort, int nbdPort, RelayPorts relay) {
        this(
                PairPurpose.LOCKSTEP,
                host,
                migrationPort,
                nbdPort,
                relay.asReleased(),
                Optional.empty(),
                Optional.of(relay));
    }

    public static PairAddress forMirror(String host, int nbdPort) {
        return new PairAddress(
                PairPurpose.MIRROR,
                host,
                0,
                nbdPort,
                List.of(),
                Optional.empty(),
                Optional.empty());
    }

    /**
     * Creates the address of a migration target.
     *
     * @param nbdPort 0 if the VM has no disks to transfer
     */
    public static PairAddress forMigration(String host, int migrationPort, int nbdPort) {
        return new PairAddress(
                PairPurpose.MIGRATION,
                host,
                migrationPort,
                nbdPort,
                List.of(),
                Optional.empty(),
                Optional.empty());
    }

    public PairAddress withBaseEpoch(Optional<Epoch> epoch) {
        return new PairAddress(purpose, host, migrationPort, nbdPort, nics, epoch, relay);
    }

    public boolean isMirror() {
        return purpose == PairPurpose.MIRROR;
    }

    /**
     * The ports to which the primary's relay connects.
     *
     * @param nics in the order of the VM spec
     * @param handshake receives the handshake that precedes the memory copy
     */
    public record RelayPorts(List<SecondaryNic> nics, int handshake) {
        public RelayPorts {
            nics = List.copyOf(nics);
        }

        private List<NicPorts> asReleased() {
            var entries = new ArrayList<NicPorts>();
            nics.forEach(nic -> entries.add(new NicPorts(nic.input(), nic.output())));
            nics.forEach(nic -> entries.add(new NicPorts(nic.marker(), nic.output())));
            entries.add(new NicPorts(handshake, handshake));
            return entries;
        }
    }

    /**
     * The secondary's TCP ports for one NIC.
     *
     * @param input receives copies of the primary's incoming packets
     * @param output provides the secondary's outgoing packets, which the relay compares with the
     *     primary's
     * @param marker receives the relay's markers
     */
    public record SecondaryNic(int input, int output, int marker) {}

    /** An entry in the released form of {@link RelayPorts}. */
    public record NicPorts(int mirror, int compare) {}
}
