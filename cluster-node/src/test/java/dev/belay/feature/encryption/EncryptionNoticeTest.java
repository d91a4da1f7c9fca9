package dev.belay.feature.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.encryption.EncryptionState;
import java.util.List;
import org.junit.jupiter.api.Test;

class EncryptionNoticeTest {
    @Test
    void unencryptedClusterGetsInformationalNotice() {
        var notice = EncryptionNotice.of(EncryptionState.INITIAL).getFirst();

        assertThat(notice.explanation()).contains("VM disks", "control the cluster");
        assertThat(notice.remedy()).contains("belay cluster encrypt");
        assertThat(notice.needsAttention()).isFalse();
    }

    @Test
    void noticeRemainsUntilPlaintextPortsAreClosed() {
        var portsOpenState = new EncryptionState(1, true, false, List.of(), List.of());
        var portsClosedState = new EncryptionState(2, true, true, List.of(), List.of());

        assertThat(EncryptionNotice.of(portsOpenState).getFirst().title()).contains("incomplete");
        assertThat(EncryptionNotice.of(portsClosedState)).isEmpty();
    }
}
