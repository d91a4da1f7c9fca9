package dev.belay.system;

import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Inside of a module, too, arrows point one way: docs/developer/architecture.md has the picture.
 */
class RoomsTest {
    private static JavaClasses classes(String room) {
        return ProductClasses.ALL.that(JavaClass.Predicates.resideInAPackage(room + ".."));
    }

    /** overview → vm → cluster → server → the words that all share ← replica. */
    @Test
    void decisionsKnowOnlyWhatIsBelowThem() {
        layeredArchitecture()
                .consideringOnlyDependenciesInLayers()
                .layer("overview")
                .definedBy("dev.belay.decision.status")
                .layer("vm")
                .definedBy("dev.belay.decision.vm..")
                .layer("cluster")
                .definedBy("dev.belay.decision.cluster")
                .layer("server")
                .definedBy("dev.belay.decision.server")
                .layer("replica")
                .definedBy("dev.belay.decision.replica")
                .layer("words")
                .definedBy("dev.belay.decision")
                .whereLayer("overview")
                .mayNotBeAccessedByAnyLayer()
                .whereLayer("vm")
                .mayOnlyBeAccessedByLayers("overview")
                .whereLayer("replica")
                .mayNotBeAccessedByAnyLayer()
                .whereLayer("cluster")
                .mayOnlyBeAccessedByLayers("overview", "vm")
                .whereLayer("server")
                .mayOnlyBeAccessedByLayers("overview", "vm", "cluster")
                .whereLayer("words")
                .mayNotAccessAnyLayer()
                .check(classes("dev.belay.decision"));
    }

    /** words → life → fit → state */
    @Test
    void whatIsDecidedAboutAVmCanBeReadFromBottomToTop() {
        layeredArchitecture()
                .consideringOnlyDependenciesInLayers()
                .layer("words")
                .definedBy("dev.belay.decision.vm.words")
                .layer("life")
                .definedBy("dev.belay.decision.vm.life")
                .layer("fit")
                .definedBy("dev.belay.decision.vm.fit")
                .layer("state")
                .definedBy("dev.belay.decision.vm.state")
                .whereLayer("words")
                .mayNotBeAccessedByAnyLayer()
                .whereLayer("life")
                .mayOnlyBeAccessedByLayers("words")
                .whereLayer("fit")
                .mayOnlyAccessLayers("state")
                .whereLayer("state")
                .mayNotAccessAnyLayer()
                .check(classes("dev.belay.decision.vm"));
    }

    /**
     * Files that know each other, be it over others, can only be understood together. These five
     * tell how a VM that runs comes to a second server and back; nothing may join them.
     */
    @Test
    void onlyFiveFilesAboutAVmKnowEachOther() {
        var known = new HashMap<String, Set<String>>();
        for (var type : classes("dev.belay.decision.vm")) {
            var others = known.computeIfAbsent(file(type), _ -> new HashSet<>());
            type.getDirectDependenciesFromSelf().stream()
                    .map(dependency -> file(dependency.getTargetClass()))
                    .filter(other -> !other.equals(file(type)))
                    // Those are made of a record while it is compiled.
                    .filter(other -> !other.endsWith("Builder"))
                    .forEach(others::add);
        }
        assertThat(known.keySet().stream().filter(file -> isReached(file, file, known)))
                .isSubsetOf(
                        "dev.belay.decision.vm.life.BorrowedDisks",
                        "dev.belay.decision.vm.life.VmMirror",
                        "dev.belay.decision.vm.life.VmPair",
                        "dev.belay.decision.vm.life.VmRunning",
                        "dev.belay.decision.vm.life.VmSolo");
    }

    private static String file(JavaClass type) {
        return type.getBaseComponentType().getName().replaceFirst("\\$.*", "");
    }

    private static boolean isReached(String to, String from, Map<String, Set<String>> known) {
        var seen = new HashSet<String>();
        var next = new ArrayDeque<>(known.getOrDefault(from, Set.of()));
        while (!next.isEmpty()) {
            var file = next.remove();
            if (seen.add(file)) {
                next.addAll(known.getOrDefault(file, Set.of()));
            }
        }
        return seen.contains(to);
    }

    /** top → pair → replica → disk, network, qmp → host; uplink → network. */
    @Test
    void whatRunsQemuKnowsOnlyWhatIsBelowIt() {
        layeredArchitecture()
                .consideringOnlyDependenciesInLayers()
                .layer("top")
                .definedBy("dev.belay.qemu")
                .layer("pair")
                .definedBy("dev.belay.qemu.pair")
                .layer("uplink")
                .definedBy("dev.belay.qemu.uplink")
                .layer("replica")
                .definedBy("dev.belay.qemu.replica")
                .layer("disk")
                .definedBy("dev.belay.qemu.disk")
                .layer("network")
                .definedBy("dev.belay.qemu.network")
                .layer("qmp")
                .definedBy("dev.belay.qemu.qmp")
                .layer("host")
                .definedBy("dev.belay.qemu.host")
                .whereLayer("top")
                .mayNotBeAccessedByAnyLayer()
                .whereLayer("pair")
                .mayOnlyBeAccessedByLayers("top")
                .whereLayer("uplink")
                .mayNotBeAccessedByAnyLayer()
                .whereLayer("uplink")
                .mayOnlyAccessLayers("network", "host")
                .whereLayer("replica")
                .mayOnlyBeAccessedByLayers("top", "pair")
                .whereLayer("disk")
                .mayOnlyAccessLayers("host")
                .whereLayer("network")
                .mayOnlyAccessLayers("host")
                .whereLayer("qmp")
                .mayOnlyAccessLayers("host")
                .whereLayer("host")
                .mayNotAccessAnyLayer()
                .check(classes("dev.belay.qemu"));
    }
}
