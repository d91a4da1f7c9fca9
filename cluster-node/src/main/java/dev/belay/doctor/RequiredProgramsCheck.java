package dev.belay.doctor;

import dev.belay.qemu.QemuInstallation;
import dev.belay.qemu.QemuInstallation.MissingPrerequisite;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * Checks that all programs required on a server are installed.
 *
 * @param isQemuPathSet whether QEMU's path is configured. The launcher script normally sets it.
 * @param runningQemuVersion supplies the local node's QEMU version, or empty if the node is not
 *     running
 */
record RequiredProgramsCheck(
        QemuInstallation qemuInstallation,
        boolean isQemuPathSet,
        Supplier<Optional<String>> runningQemuVersion)
        implements Check {
    private static final String SUBJECT = "programs";

    /**
     * The launcher script downloads or builds these components before it starts a node. "leash" is
     * the name of Belay's watchdog program.
     */
    private static final Set<String> FETCHED_BY_LAUNCHER = Set.of("QEMU", "leash");

    /**
     * Only root can check these components. "folder" stands for write access to the node's
     * directories.
     */
    private static final Set<String> ROOT_ONLY_COMPONENTS = Set.of("nft", "folder");

    @Override
    public String subject() {
        return SUBJECT;
    }

    @Override
    public List<Finding> run() {
        boolean isRoot = ProcessPrivileges.current().isRoot();
        return evaluate(
                qemuInstallation.missingPrerequisites().stream()
                        .filter(prerequisite ->
                                isRoot || !ROOT_ONLY_COMPONENTS.contains(prerequisite.component()))
                        .toList(),
                isQemuPathSet,
                isQemuPathSet ? Optional.empty() : runningQemuVersion.get());
    }

    /** Reports the first missing prerequisite of each component. */
    static List<Finding> evaluate(
            List<MissingPrerequisite> missing,
            boolean isQemuPathSet,
            Optional<String> runningQemuVersion) {
        var findings = new ArrayList<Finding>();
        for (var prerequisite : missing) {
            boolean isFetchedByLauncher =
                    !isQemuPathSet && FETCHED_BY_LAUNCHER.contains(prerequisite.component());
            if ((isFetchedByLauncher && runningQemuVersion.isPresent())
                    || findings.stream()
                            .anyMatch(finding ->
                                    finding.subject().equals(prerequisite.component()))) {
                continue;
            }
            findings.add(
                    Finding.bad(
                            prerequisite.component(),
                            prerequisite.problem(),
                            isFetchedByLauncher
                                    ? "To have Belay fetch it, run: belay node --help. If that fails: "
                                            + prerequisite.remedy()
                                    : prerequisite.remedy()));
        }
        return findings.isEmpty()
                ? List.of(
                        Finding.good(
                                SUBJECT,
                                runningQemuVersion
                                        .map(
                                                "All required programs are installed. The local node uses QEMU %s."
                                                        ::formatted)
                                        .orElse(
                                                "All required programs are installed, and the QEMU version is supported.")))
                : findings;
    }
}
