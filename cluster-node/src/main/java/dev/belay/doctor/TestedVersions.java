package dev.belay.doctor;

import dev.belay.decision.QemuVersions;
import dev.belay.qemu.Installation;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Properties;

/**
 * Warns about a QEMU or Java version that Belay is not tested with.
 *
 * @param installation empty on a witness
 */
record TestedVersions(Optional<Installation> installation) implements Check {
    @Override
    public String about() {
        return "versions";
    }

    @Override
    public List<Finding> look() {
        return judge(qemuVersion(), Runtime.version());
    }

    private Optional<String> qemuVersion() {
        try {
            return installation.map(Installation::version);
        } catch (HypervisorException _) {
            // Programs reports a missing or broken QEMU.
            return Optional.empty();
        }
    }

    static List<Finding> judge(Optional<String> qemu, Runtime.Version java) {
        var findings = new ArrayList<Finding>();
        qemu.filter(version -> !QemuVersions.isSameSeries(version, tested("qemu")))
                .ifPresent(version -> findings.add(untested("QEMU", version, tested("qemu"))));
        if (java.feature() != Runtime.Version.parse(tested("jdk")).feature()) {
            findings.add(untested("Java", java.toString(), tested("jdk")));
        }
        return findings;
    }

    private static Finding untested(String program, String version, String tested) {
        return Finding.poor(
                "versions",
                "%s %s is untested. Belay is tested with %s.".formatted(program, version, tested),
                "Use the tested version, update Belay, or test failover with belay drill.");
    }

    static String tested(String key) {
        try (var in =
                TestedVersions.class.getResourceAsStream("/dev/belay/tested-versions.properties")) {
            var versions = new Properties();
            versions.load(Objects.requireNonNull(in));
            return Objects.requireNonNull(versions.getProperty(key));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
