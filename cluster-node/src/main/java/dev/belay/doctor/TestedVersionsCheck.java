package dev.belay.doctor;

import dev.belay.decision.QemuVersions;
import dev.belay.qemu.QemuInstallation;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;

/**
 * Warns if Belay has not been tested with the installed QEMU or Java version.
 *
 * @param installation the local QEMU, or empty on a witness
 */
record TestedVersionsCheck(Optional<QemuInstallation> installation) implements Check {
    @Override
    public String subject() {
        return "versions";
    }

    @Override
    public List<Finding> run() {
        return evaluate(qemuVersion(), Runtime.version());
    }

    private Optional<String> qemuVersion() {
        try {
            return installation.map(QemuInstallation::version);
        } catch (HypervisorException _) {
            // RequiredProgramsCheck reports a missing or broken QEMU.
            return Optional.empty();
        }
    }

    static List<Finding> evaluate(Optional<String> qemuVersion, Runtime.Version javaVersion) {
        var findings = new ArrayList<Finding>();
        qemuVersion
                .filter(version -> !QemuVersions.isSameMinorVersion(version, testedVersion("qemu")))
                .ifPresent(version ->
                        findings.add(untestedFinding("QEMU", version, testedVersion("qemu"))));
        if (javaVersion.feature() != Runtime.Version.parse(testedVersion("jdk")).feature()) {
            findings.add(untestedFinding("Java", javaVersion.toString(), testedVersion("jdk")));
        }
        return findings;
    }

    private static Finding untestedFinding(String program, String version, String testedVersion) {
        return Finding.degraded(
                "versions",
                "%s %s is untested. Belay is tested with %s."
                        .formatted(program, version, testedVersion),
                "Use the tested version, update Belay, or test failover with belay drill.");
    }

    static String testedVersion(String key) {
        try (var in =
                TestedVersionsCheck.class.getResourceAsStream(
                        "/dev/belay/tested-versions.properties")) {
            var versions = new Properties();
            versions.load(Objects.requireNonNull(in));
            return Objects.requireNonNull(versions.getProperty(key));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
