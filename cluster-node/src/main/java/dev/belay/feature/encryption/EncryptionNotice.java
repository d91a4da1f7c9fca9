package dev.belay.feature.encryption;

import dev.belay.decision.encryption.EncryptionState;
import dev.belay.decision.status.Concern;
import java.util.List;
import java.util.Optional;

/**
 * Adds a notice about unencrypted cluster traffic to the cluster status. The notice raises no
 * alert, because plaintext on an isolated network is a valid setup.
 */
final class EncryptionNotice {
    private EncryptionNotice() {}

    /** Returns the notice, or an empty list if encryption is complete. */
    static List<Concern> of(EncryptionState state) {
        if (state.mayClosePlaintextPorts()) {
            return List.of();
        }
        return List.of(
                new Concern(
                        "access/encryption",
                        Concern.Kind.ACCESS,
                        Concern.Urgency.NONE,
                        Optional.empty(),
                        state.enabled()
                                ? "Encryption of cluster traffic is incomplete"
                                : "Cluster traffic is not encrypted",
                        "Anyone on the cluster network, and any user of a node, can read and change VM disks and control the cluster without logging in.",
                        state.enabled()
                                ? "Start all nodes, and run belay doctor on each."
                                : "Run belay cluster encrypt, or keep the cluster network and the nodes private.",
                        List.of(),
                        List.of()));
    }
}
