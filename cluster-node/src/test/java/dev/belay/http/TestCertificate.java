package dev.belay.http;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.Base64;

/** A self-signed certificate for 127.0.0.1. The certificate and its private key are PEM files. */
public record TestCertificate(Path certificate, Path key) {
    private static final String STORE_PASSWORD = "not-secret";

    public static TestCertificate generate(Path directory) {
        try {
            var keyStoreFile = directory.resolve("keys.p12");
            var keytool =
                    new ProcessBuilder(
                                    Path.of(System.getProperty("java.home"), "bin", "keytool")
                                            .toString(),
                                    "-genkeypair",
                                    "-alias",
                                    "node",
                                    "-keyalg",
                                    "EC",
                                    "-dname",
                                    "CN=node",
                                    "-ext",
                                    "san=ip:127.0.0.1",
                                    "-storetype",
                                    "PKCS12",
                                    "-storepass",
                                    STORE_PASSWORD,
                                    "-keystore",
                                    keyStoreFile.toString())
                            .inheritIO()
                            .start();
            if (keytool.waitFor() != 0) {
                throw new IllegalStateException("keytool failed");
            }
            var store = KeyStore.getInstance(keyStoreFile.toFile(), STORE_PASSWORD.toCharArray());
            return new TestCertificate(
                    writePem(
                            directory.resolve("node.pem"),
                            "CERTIFICATE",
                            store.getCertificate("node").getEncoded()),
                    writePem(
                            directory.resolve("node.key"),
                            "PRIVATE KEY",
                            store.getKey("node", STORE_PASSWORD.toCharArray()).getEncoded()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } catch (GeneralSecurityException | InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    private static Path writePem(Path file, String label, byte[] content) throws IOException {
        var encoder = Base64.getMimeEncoder(64, "\n".getBytes(StandardCharsets.US_ASCII));
        return Files.writeString(
                file,
                "-----BEGIN %s-----%n%s%n-----END %1$s-----%n"
                        .formatted(label, encoder.encodeToString(content)));
    }
}
