package dev.belay.qemu.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class CephImageStatusTest {
    private static final Writer WEB_5 = new Writer("web", 5);

    private static CephImageStatus status(String... lines) {
        return CephImageStatus.parse("size 512\n" + String.join("\n", lines)).orElseThrow();
    }

    @Test
    void evictsEarlierInstanceEvenIfItHasNotWritten() {
        assertThat(status("watcher old", "writer web 4 old").clientsToEvict(WEB_5))
                .containsExactly("old");
        assertThat(status("owner old", "writer web 4 old").clientsToEvict(WEB_5))
                .containsExactly("old");
        assertThat(status("writer web 4 old").clientsToEvict(WEB_5)).isEmpty();
    }

    @Test
    void delayedStartNeitherEvictsNorReplacesLaterInstance() {
        var status = status("watcher new", "watcher delayed", "owner new", "writer web 6 new");

        assertThat(status.findOtherClient(WEB_5)).isPresent();
        assertThat(status.clientsToEvict(WEB_5)).isEmpty();
        assertThat(status.recordFor(WEB_5, List.of())).isEmpty();
    }

    @Test
    void recordOfEarlierClusterDoesNotBlock() {
        var status = status("watcher mine", "writer web 99 gone");

        assertThat(status.recordFor(WEB_5, List.of()).orElseThrow()).hasToString("web 5 mine");
    }

    @Test
    void unknownClientBlocksFirstStartButOnlyItsLockBlocksLaterOnes() {
        assertThat(status("watcher other").findOtherClient(WEB_5)).contains("other");
        assertThat(status("watcher other", "writer web 4 old").findOtherClient(WEB_5)).isEmpty();
        assertThat(status("watcher other", "writer db 1 other").findOtherClient(WEB_5))
                .contains("other");
        assertThat(status("watcher other", "owner old", "writer web 4 old").findOtherClient(WEB_5))
                .isEmpty();
        assertThat(
                        status("watcher other", "watcher old", "owner other", "writer web 4 old")
                                .findOtherClient(WEB_5))
                .contains("other");
    }

    @Test
    void clientThatWasThereBeforeIsNotRecorded() {
        var bystanders =
                status("watcher other", "watcher old", "writer web 4 old").otherWatchers(WEB_5);

        assertThat(
                        status("watcher other", "watcher mine", "writer web 4 old")
                                .recordFor(WEB_5, bystanders)
                                .orElseThrow())
                .hasToString("web 5 mine");
    }

    @Test
    void evictsOnlyLockHolderOfSeveralRecordedClients() {
        var status =
                status("watcher reader", "watcher old", "owner old", "writer web 4 reader old");

        assertThat(status.clientsToEvict(WEB_5)).containsExactly("old");
    }

    @Test
    void confinedClientNeedsMonitorAddresses() {
        assertThat(
                        CephStorage.listsMonitorAddresses(
                                "[global]\n\tmon_host = [v2:10.0.0.1:3300/0,v1:10.0.0.1:6789/0] [fd00::a] # three"))
                .isTrue();
        assertThat(CephStorage.listsMonitorAddresses("mon host = ceph1.example.org")).isFalse();
        assertThat(CephStorage.listsMonitorAddresses("[global]\nfsid = 1")).isFalse();
    }

    @Test
    void vmOfSameNameInOtherClusterIsNotEvicted() {
        var status =
                CephImageStatus.parse(
                                "size 1\nfeature exclusive-lock\nwatcher a\nowner a\nwriter two/web 3 a\n")
                        .orElseThrow();

        assertThat(status.findOtherClient(new Writer("web", 5, "one"))).contains("a");
        assertThat(status.clientsToEvict(new Writer("web", 5, "one"))).isEmpty();
        assertThat(status.clientsToEvict(new Writer("web", 5, "two"))).containsExactly("a");
        assertThat(status.recorded().orElseThrow()).hasToString("two/web 3 a");
    }

    @Test
    void recognizesKeyThatBundledLibraryCannotRead() {
        assertThat(CephClient.hasNewerKeyType("[client.belay]\n\tkey = AgAAAAAAAAAAACAA\n"))
                .isTrue();
        assertThat(CephClient.hasNewerKeyType("[client.belay]\n\tkey = AQAAAAAAAAAAABAA\n"))
                .isFalse();
    }
}
