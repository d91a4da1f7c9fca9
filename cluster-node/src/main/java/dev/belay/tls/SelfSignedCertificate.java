package dev.belay.tls;

import dev.belay.decision.status.ValidityPeriod;
import dev.belay.input.NicAddresses;
import dev.belay.os.DurableFile;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.KeyStore;
import java.security.SecureRandom;
import java.security.Signature;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.security.spec.ECGenParameterSpec;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.Date;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import org.bouncycastle.asn1.ASN1EncodableVector;
import org.bouncycastle.asn1.ASN1Integer;
import org.bouncycastle.asn1.DERBitString;
import org.bouncycastle.asn1.DERSequence;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x500.X500NameBuilder;
import org.bouncycastle.asn1.x500.style.BCStyle;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.asn1.x509.ExtendedKeyUsage;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.ExtensionsGenerator;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.asn1.x509.KeyPurposeId;
import org.bouncycastle.asn1.x509.SubjectPublicKeyInfo;
import org.bouncycastle.asn1.x509.Time;
import org.bouncycastle.asn1.x509.V3TBSCertificateGenerator;
import org.bouncycastle.asn1.x9.X9ObjectIdentifiers;

/**
 * The TLS certificate that a node generates if none is configured. No CA signs it, so users verify
 * its fingerprint on first use.
 */
public final class SelfSignedCertificate {
    private static final String KEY_STORE_FILE = "endpoint.p12";

    /** Contains the certificate without its private key, so it can be copied to clients. */
    private static final String PEM_FILE = "endpoint.pem";

    private static final String ALIAS = "endpoint";
    private static final Duration LIFETIME = Duration.ofDays(3650);

    /** Allows for clock skew between a new server and its clients. */
    private static final Duration BACKDATING = Duration.ofDays(30);

    /**
     * The certificate is renewed if it expires within this time. Renewal happens only at startup,
     * so this margin lets a node run for a year without a restart.
     */
    private static final Duration RENEWAL_MARGIN = Duration.ofDays(400);

    private static final int SERIAL_BITS = 120;

    private final KeyStore store;
    private final Fingerprint fingerprint;
    private final ValidityPeriod validity;

    private SelfSignedCertificate(KeyStore store) throws GeneralSecurityException {
        this.store = store;
        this.validity = ServerCertificate.validity(store.getCertificate(ALIAS));
        this.fingerprint = Fingerprint.of(store.getCertificate(ALIAS));
    }

    /**
     * Loads the certificate, or creates a new one if it is missing, corrupt or due for renewal.
     *
     * @param address the address at which clients reach the node
     */
    public static SelfSignedCertificate loadOrCreate(
            Path directory, String nodeName, String address, Instant now) throws IOException {
        var file = directory.resolve(KEY_STORE_FILE);
        try {
            var existingStore = readKeyStore(file);
            if (existingStore.isPresent() && isValidBeyondRenewalMargin(existingStore.get(), now)) {
                return new SelfSignedCertificate(existingStore.get());
            }
            var newStore = createKeyStore(nodeName, address, now);
            var bytes = new ByteArrayOutputStream();
            newStore.store(bytes, new char[0]);
            DurableFile.writeSecret(file, bytes.toByteArray());
            Files.writeString(directory.resolve(PEM_FILE), toPem(newStore));
            return new SelfSignedCertificate(newStore);
        } catch (GeneralSecurityException e) {
            throw new IOException("Cannot create a certificate in " + file, e);
        }
    }

    /** Returns a new key and certificate as text, for a cluster whose peers pin it. */
    public static String createPinned(Instant now) {
        try {
            var bytes = new ByteArrayOutputStream();
            createKeyStore("site", "site", now).store(bytes, new char[0]);
            return Base64.getEncoder().encodeToString(bytes.toByteArray());
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("Cannot create a certificate", e);
        }
    }

    /** Reads what {@link #createPinned} has returned. A pinned certificate never expires. */
    public static SelfSignedCertificate ofPinned(String text) {
        try {
            var store = KeyStore.getInstance("PKCS12");
            store.load(new ByteArrayInputStream(Base64.getDecoder().decode(text)), new char[0]);
            return new SelfSignedCertificate(store);
        } catch (GeneralSecurityException | IOException e) {
            throw new IllegalStateException("Cannot read the site's certificate", e);
        }
    }

    private static boolean isValidBeyondRenewalMargin(KeyStore store, Instant now)
            throws GeneralSecurityException {
        return store.getCertificate(ALIAS) instanceof X509Certificate certificate
                && certificate.getNotAfter().toInstant().isAfter(now.plus(RENEWAL_MARGIN));
    }

    /** Returns the key store, or empty if it is missing or corrupt. */
    private static Optional<KeyStore> readKeyStore(Path file) throws GeneralSecurityException {
        var store = KeyStore.getInstance("PKCS12");
        try (var in = Files.newInputStream(file)) {
            store.load(in, new char[0]);
            return Optional.of(store);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static String toPem(KeyStore store) throws GeneralSecurityException {
        return "-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----\n"
                .formatted(
                        Base64.getMimeEncoder(64, new byte[] {'\n'})
                                .encodeToString(store.getCertificate(ALIAS).getEncoded()));
    }

    private static KeyStore createKeyStore(String nodeName, String address, Instant now)
            throws GeneralSecurityException, IOException {
        var generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        var keyPair = generator.generateKeyPair();
        var store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry(
                ALIAS,
                keyPair.getPrivate(),
                new char[0],
                new X509Certificate[] {createCertificate(keyPair, nodeName, address, now)});
        return store;
    }

    private static X509Certificate createCertificate(
            KeyPair keyPair, String nodeName, String address, Instant now)
            throws GeneralSecurityException, IOException {
        var algorithm = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);
        var subject = commonName("Belay on " + nodeName);
        var generator = new V3TBSCertificateGenerator();
        generator.setSerialNumber(new ASN1Integer(new BigInteger(SERIAL_BITS, new SecureRandom())));
        generator.setIssuer(subject);
        generator.setSubject(subject);
        generator.setStartDate(new Time(Date.from(now.minus(BACKDATING))));
        generator.setEndDate(new Time(Date.from(now.plus(LIFETIME))));
        generator.setSignature(algorithm);
        generator.setSubjectPublicKeyInfo(
                SubjectPublicKeyInfo.getInstance(keyPair.getPublic().getEncoded()));
        var extensions = new ExtensionsGenerator();
        extensions.addExtension(
                Extension.subjectAlternativeName,
                false,
                new GeneralNames(
                        new GeneralName[] {
                            new GeneralName(GeneralName.dNSName, nodeName),
                            new GeneralName(
                                    NicAddresses.isIpAddress(address)
                                            ? GeneralName.iPAddress
                                            : GeneralName.dNSName,
                                    address)
                        }));
        extensions.addExtension(
                Extension.extendedKeyUsage,
                false,
                new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth));
        generator.setExtensions(extensions.generate());
        var unsignedCertificate = generator.generateTBSCertificate();

        var signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(keyPair.getPrivate());
        signature.update(unsignedCertificate.getEncoded("DER"));
        var fields = new ASN1EncodableVector();
        fields.add(unsignedCertificate);
        fields.add(algorithm);
        fields.add(new DERBitString(signature.sign()));
        return (X509Certificate)
                CertificateFactory.getInstance("X.509")
                        .generateCertificate(
                                new ByteArrayInputStream(
                                        new DERSequence(fields).getEncoded("DER")));
    }

    private static X500Name commonName(String text) {
        return new X500NameBuilder().addRDN(BCStyle.CN, text).build();
    }

    public Fingerprint fingerprint() {
        return fingerprint;
    }

    public SSLContext sslContext() {
        try {
            return ServerCertificate.createContext(store);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(
                    "Cannot set up TLS with the self-signed certificate", e);
        }
    }

    public ValidityPeriod validity() {
        return validity;
    }
}
