package dev.belay.qemu.disk;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Random;
import org.junit.jupiter.api.Test;

/** Tests adding Microsoft's 2023 Secure Boot certificates to a VM's UEFI variable store. */
class UefiVariablesTest {
    private static final String GLOBAL_VENDOR_GUID = "8be4df61-93ca-11d2-aa0d-00e098032b8c";

    private static byte[] createStore(int sizeBytes) {
        var store =
                ByteBuffer.allocate(sizeBytes)
                        .order(ByteOrder.LITTLE_ENDIAN)
                        .putShort(48, (short) 72);
        store.position(72)
                .put(UefiVariables.guid("aaf32c78-947b-439a-a180-2e144ec37792"))
                .putInt(sizeBytes - 72)
                .position(100);
        addVariable(store, 0x3F, "db", "d719b2cb-3d3a-4596-a3bc-dad00e67656f", "custom key");
        addVariable(store, 0x3C, "Boot0001", GLOBAL_VENDOR_GUID, "deleted entry");
        addVariable(store, 0x3F, "KEK", GLOBAL_VENDOR_GUID, "old kek");
        addVariable(store, 0x3F, "Boot0001", GLOBAL_VENDOR_GUID, "boot entry");
        return store.array();
    }

    /** Appends a variable. Its state is 0x3F if it is valid, or 0x3C if it is deleted. */
    private static void addVariable(
            ByteBuffer store, int state, String name, String vendorGuid, String data) {
        store.putShort((short) 0x55AA)
                .put((byte) state)
                .put(new byte[33])
                .putInt(2 * name.length() + 2)
                .putInt(data.length())
                .put(UefiVariables.guid(vendorGuid));
        store.put((name + "\0").getBytes(StandardCharsets.UTF_16LE))
                .put(data.getBytes(StandardCharsets.US_ASCII));
        store.position(4 * Math.ceilDiv(store.position(), 4));
    }

    @Test
    void addsCertificatesOnceAndKeepsOtherVariables() throws IOException {
        var updatedStore = UefiVariables.addCertificates(createStore(8192));
        assertThat(new String(updatedStore, StandardCharsets.ISO_8859_1))
                .hasSize(8192)
                .containsSubsequence(
                        "custom key",
                        "Windows UEFI CA 2023",
                        "Microsoft UEFI CA 2023",
                        "old kek",
                        "KEK 2K CA 2023",
                        "boot entry")
                .doesNotContain("deleted entry");
        assertThat(UefiVariables.addCertificates(updatedStore)).isEqualTo(updatedStore);
        assertThatThrownBy(() -> UefiVariables.addCertificates(createStore(2048)))
                .hasMessageContaining("full");
    }

    @Test
    void damagedStoreIsRejectedOrKeepsItsSize() throws IOException {
        var random = new Random(44);
        for (int round = 0; round < 500; round++) {
            var store = createStore(8192);
            store[random.nextInt(420)] = (byte) random.nextInt();
            try {
                assertThat(UefiVariables.addCertificates(store)).hasSameSizeAs(store);
            } catch (IllegalArgumentException e) {
                assertThat(e).hasMessageFindingMatch("store|size|damaged|full");
            }
        }
    }
}
