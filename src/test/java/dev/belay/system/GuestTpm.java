package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;

/**
 * Seals secrets in the test guest's TPM, and checks that they can still be read. Commands are hex
 * strings in the TPM 2.0 wire format.
 */
record GuestTpm(GuestClient guest, List<String> secrets) {
    private static final HexFormat HEX = HexFormat.of();
    private static final String OWNER_HANDLE = "40000001";
    private static final String EMPTY_PASSWORD_AUTH =
            "00000009" + "40000009" + "0000" + "00" + "0000";

    /**
     * Seals a new secret with TPM2_CreatePrimary (0x131), makes it persistent with
     * TPM2_EvictControl (0x120), and frees the transient object with TPM2_FlushContext (0x165).
     */
    void sealNewSecret() throws IOException {
        var secret = UUID.randomUUID().toString();
        var sensitiveData =
                withLengthPrefix(
                        "0000"
                                + withLengthPrefix(
                                        HEX.formatHex(secret.getBytes(StandardCharsets.US_ASCII))));
        // The object is a SHA-256 keyed hash with the attributes fixedTPM, fixedParent,
        // userWithAuth and noDA.
        var template = withLengthPrefix("0008" + "000b" + "00000452" + "0000" + "0010" + "0000");
        var objectHandle =
                sendWithSession(
                                "00000131"
                                        + OWNER_HANDLE
                                        + EMPTY_PASSWORD_AUTH
                                        + sensitiveData
                                        + template
                                        + "0000"
                                        + "00000000")
                        .substring(0, 8);
        sendWithSession(
                "00000120"
                        + OWNER_HANDLE
                        + objectHandle
                        + EMPTY_PASSWORD_AUTH
                        + persistentHandle(secrets.size()));
        secrets.add(secret);
        send("8001", "00000165" + objectHandle);
    }

    /** Reads each secret back with TPM2_Unseal (0x15e). */
    void assertSecretsReadable() throws IOException {
        for (int i = 0; i < secrets.size(); i++) {
            assertThat(
                            new String(
                                    HEX.parseHex(
                                            sendWithSession(
                                                    "0000015e"
                                                            + persistentHandle(i)
                                                            + EMPTY_PASSWORD_AUTH)),
                                    StandardCharsets.ISO_8859_1))
                    .contains(secrets.get(i));
        }
    }

    private static String persistentHandle(int secretIndex) {
        return "810000%02x".formatted(secretIndex);
    }

    private static String withLengthPrefix(String hex) {
        return "%04x%s".formatted(hex.length() / 2, hex);
    }

    private String sendWithSession(String commandHex) throws IOException {
        return send("8002", commandHex);
    }

    /**
     * Sends a command, asserts that it succeeds, and returns the response without its header.
     *
     * @param tag 8002 if the command has an authorization session, otherwise 8001
     */
    private String send(String tag, String commandHex) throws IOException {
        var response =
                guest.runShell(
                                "echo %s%08x%s | xxd -r -p >/tmp/command; exec 3<>/dev/tpm0; dd if=/tmp/command bs=4k >&3; dd bs=4k count=1 <&3 | xxd -p"
                                        .formatted(tag, 6 + commandHex.length() / 2, commandHex))
                        .replace(" ", "");
        assertThat(response).as("the TPM's response").matches("800[12].{8}0{8}.*");
        return response.substring(20);
    }
}
