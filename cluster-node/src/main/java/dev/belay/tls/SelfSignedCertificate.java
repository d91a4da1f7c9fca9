package dev.belay.tls;

import dev.belay.decision.status.Expiry;
import dev.belay.input.Addresses;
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
 * The certificate that a node makes for itself where nobody has given it one. No CA vouches for it,
 * so people compare its fingerprint once.
 */
public final class SelfSignedCertificate {
    private static final String FILE = "endpoint.p12";

    /** The certificate without its key, for programs on other machines. */
    private static final String FOR_OTHERS = "endpoint.pem";

    private static final String ENTRY = "endpoint";
    private static final Duration LASTS = Duration.ofDays(3650);

    /** The clock of a new server may be behind, and those of its people, too. */
    private static final Duration BEFORE = Duration.ofDays(30);

    /** Long before it ends there is a new one, as a node may run for a year. */
    private static final Duration RENEWED = Duration.ofDays(400);

    private static final int SERIAL_BITS = 120;

    private final KeyStore store;
    private final Fingerprint fingerprint;
    private final Expiry validity;

    private SelfSignedCertificate(KeyStore store) throws GeneralSecurityException {
        this.store = store;
        this.validity = ServerCertificate.validity(store.getCertificate(ENTRY));
        this.fingerprint = Fingerprint.of(store.getCertificate(ENTRY));
    }

    /**
     * Reads the certificate in {@code folder}, and makes one if there is none.
     *
     * @param name the node's
     * @param address the one by which others reach it
     */
    public static SelfSignedCertificate in(Path folder, String name, String address, Instant now)
            throws IOException {
        var file = folder.resolve(FILE);
        try {
            var kept = read(file);
            if (kept.isPresent() && isGood(kept.get(), now)) {
                return new SelfSignedCertificate(kept.get());
            }
            var made = make(name, address, now);
            var bytes = new ByteArrayOutputStream();
            made.store(bytes, new char[0]);
            DurableFile.writeSecret(file, bytes.toByteArray());
            Files.writeString(folder.resolve(FOR_OTHERS), pem(made));
            return new SelfSignedCertificate(made);
        } catch (GeneralSecurityException e) {
            throw new IOException("Cannot create a certificate in " + file, e);
        }
    }

    private static boolean isGood(KeyStore store, Instant now) throws GeneralSecurityException {
        return store.getCertificate(ENTRY) instanceof X509Certificate certificate
                && certificate.getNotAfter().toInstant().isAfter(now.plus(RENEWED));
    }

    /** Empty: there is none, or a damaged one. */
    private static Optional<KeyStore> read(Path file) throws GeneralSecurityException {
        var store = KeyStore.getInstance("PKCS12");
        try (var in = Files.newInputStream(file)) {
            store.load(in, new char[0]);
            return Optional.of(store);
        } catch (IOException _) {
            return Optional.empty();
        }
    }

    private static String pem(KeyStore store) throws GeneralSecurityException {
        return "-----BEGIN CERTIFICATE-----\n%s\n-----END CERTIFICATE-----\n"
                .formatted(
                        Base64.getMimeEncoder(64, new byte[] {'\n'})
                                .encodeToString(store.getCertificate(ENTRY).getEncoded()));
    }

    private static KeyStore make(String name, String address, Instant now)
            throws GeneralSecurityException, IOException {
        var generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp256r1"));
        var keys = generator.generateKeyPair();
        var store = KeyStore.getInstance("PKCS12");
        store.load(null, null);
        store.setKeyEntry(
                ENTRY,
                keys.getPrivate(),
                new char[0],
                new X509Certificate[] {certificate(keys, name, address, now)});
        return store;
    }

    private static X509Certificate certificate(
            KeyPair keys, String name, String address, Instant now)
            throws GeneralSecurityException, IOException {
        var algorithm = new AlgorithmIdentifier(X9ObjectIdentifiers.ecdsa_with_SHA256);
        var subject = named("Belay on " + name);
        var content = new V3TBSCertificateGenerator();
        content.setSerialNumber(new ASN1Integer(new BigInteger(SERIAL_BITS, new SecureRandom())));
        content.setIssuer(subject);
        content.setSubject(subject);
        content.setStartDate(new Time(Date.from(now.minus(BEFORE))));
        content.setEndDate(new Time(Date.from(now.plus(LASTS))));
        content.setSignature(algorithm);
        content.setSubjectPublicKeyInfo(
                SubjectPublicKeyInfo.getInstance(keys.getPublic().getEncoded()));
        var extensions = new ExtensionsGenerator();
        extensions.addExtension(
                Extension.subjectAlternativeName,
                false,
                new GeneralNames(
                        new GeneralName[] {
                            new GeneralName(GeneralName.dNSName, name),
                            new GeneralName(
                                    Addresses.isIp(address)
                                            ? GeneralName.iPAddress
                                            : GeneralName.dNSName,
                                    address)
                        }));
        extensions.addExtension(
                Extension.extendedKeyUsage,
                false,
                new ExtendedKeyUsage(KeyPurposeId.id_kp_serverAuth));
        content.setExtensions(extensions.generate());
        var signed = content.generateTBSCertificate();

        var signature = Signature.getInstance("SHA256withECDSA");
        signature.initSign(keys.getPrivate());
        signature.update(signed.getEncoded("DER"));
        var parts = new ASN1EncodableVector();
        parts.add(signed);
        parts.add(algorithm);
        parts.add(new DERBitString(signature.sign()));
        return (X509Certificate)
                CertificateFactory.getInstance("X.509")
                        .generateCertificate(
                                new ByteArrayInputStream(new DERSequence(parts).getEncoded("DER")));
    }

    private static X500Name named(String text) {
        return new X500NameBuilder().addRDN(BCStyle.CN, text).build();
    }

    public Fingerprint fingerprint() {
        return fingerprint;
    }

    public SSLContext tls() {
        try {
            return ServerCertificate.context(store);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(
                    "Cannot set up TLS with the self-signed certificate", e);
        }
    }

    public Expiry validity() {
        return validity;
    }
}
