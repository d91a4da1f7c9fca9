package dev.belay.doctor;

import dev.belay.qemu.Installation;
import dev.belay.qemu.Installation.Lack;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The programs that a server's node runs.
 *
 * @param isNamed whether somebody, mostly the launcher, has said where QEMU is
 * @param running the QEMU version of the node that runs here
 */
record Programs(Installation installation, boolean isNamed, Supplier<Optional<String>> running)
        implements Check {
    private static final String ABOUT = "programs";

    /** The parts that the launcher fetches or builds before it starts a node. */
    private static final Set<String> FETCHED = Set.of("QEMU", "leash");

    /** The parts that cannot be tried out without root's rights. */
    private static final Set<String> ROOTS = Set.of("nft", "folder");

    @Override
    public String about() {
        return ABOUT;
    }

    @Override
    public List<Finding> look() {
        boolean isRoot = Rights.own().isRoot();
        return judge(
                installation.lacks().stream()
                        .filter(lack -> isRoot || !ROOTS.contains(lack.part()))
                        .toList(),
                isNamed,
                isNamed ? Optional.empty() : running.get());
    }

    /** If a part lacks several things, only the first is told. */
    static List<Finding> judge(List<Lack> lacks, boolean isNamed, Optional<String> running) {
        var findings = new ArrayList<Finding>();
        for (var lack : lacks) {
            boolean isFetched = !isNamed && FETCHED.contains(lack.part());
            if ((isFetched && running.isPresent())
                    || findings.stream().anyMatch(told -> told.about().equals(lack.part()))) {
                continue;
            }
            findings.add(
                    Finding.bad(
                            lack.part(),
                            lack.fact(),
                            isFetched
                                    ? "To have Belay fetch it, run: belay node --help. If that fails: "
                                            + lack.remedy()
                                    : lack.remedy()));
        }
        return findings.isEmpty()
                ? List.of(
                        Finding.good(
                                ABOUT,
                                running.map(
                                                "All required programs are installed. The local node uses QEMU %s."
                                                        ::formatted)
                                        .orElse(
                                                "All required programs are installed, and the QEMU version is supported.")))
                : findings;
    }
}
