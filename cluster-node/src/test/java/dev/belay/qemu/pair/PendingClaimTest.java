package dev.belay.qemu.pair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.qemu.host.PairSettings;
import dev.belay.replica.ReplicaEvent;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Only a replica's last report is repeated. A lockstep instance that has lost its peer must
 * therefore not report its disk's fault as a hang, or it would no longer claim to continue alone
 * once the disk works again (safety rule 47).
 */
class PendingClaimTest {

    private final List<ReplicaEvent> reports = new ArrayList<>();
    private boolean isStorageFailing;

    @Test
    void diskStallIsReportedWhileThePeerResponds(@TempDir Path dir) throws IOException {
        var primary = lockstepPrimary(dir);

        primary.setDiskStalled(true);

        assertThat(reports).singleElement().isInstanceOf(ReplicaEvent.Hung.class);
        assertThat(primary.isClaimingOnFaultyDisk()).isFalse();
    }

    @Test
    void diskStallLeavesAClaimInPlace(@TempDir Path dir) throws IOException {
        var primary = lockstepPrimary(dir);
        primary.peerLossHandler().onPeerUnresponsive();

        primary.setDiskStalled(true);

        assertThat(reports).isEmpty();
        assertThat(primary.isClaimingOnFaultyDisk()).isTrue();
    }

    @Test
    void hungQemuLeavesAClaimInPlaceOnlyWhileItsDiskIsFaulty(@TempDir Path dir) throws IOException {
        var primary = lockstepPrimary(dir);
        var monitor = new PairMonitor(primary, PairSettings.DEFAULT, reports::add);
        primary.peerLossHandler().onPeerUnresponsive();

        isStorageFailing = true;
        monitor.reportHung();
        assertThat(reports).isEmpty();

        isStorageFailing = false;
        monitor.reportHung();
        assertThat(reports).singleElement().isInstanceOf(ReplicaEvent.Hung.class);
    }

    private PairMember lockstepPrimary(Path dir) throws IOException {
        return LockstepPrimary.create(dir, () -> isStorageFailing, reports::add);
    }
}
