package dev.belay.feature.encryption;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.decision.encryption.Encryption;
import java.util.List;
import org.junit.jupiter.api.Test;

class EncryptionNoticeTest {
    @Test
    void anUnencryptedClusterIsToldWhatItExposesWithoutAnAlert() {
        var notice = EncryptionNotice.of(Encryption.NEW).getFirst();

        assertThat(notice.why()).contains("VM disks", "control the cluster");
        assertThat(notice.todo()).contains("belay cluster encrypt");
        assertThat(notice.needsSomebody()).isFalse();
    }

    @Test
    void theNoticeStaysUntilThePortsAreClosed() {
        var begun = new Encryption(1, true, false, List.of(), List.of());
        var complete = new Encryption(2, true, true, List.of(), List.of());

        assertThat(EncryptionNotice.of(begun).getFirst().title()).contains("incomplete");
        assertThat(EncryptionNotice.of(complete)).isEmpty();
    }
}
