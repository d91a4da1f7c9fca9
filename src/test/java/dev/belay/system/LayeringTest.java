package dev.belay.system;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/** Enforces the package layering described in docs/developer/architecture.md. */
class LayeringTest {
    private static JavaClasses classesUnder(String root) {
        return ProductClasses.ALL.that(JavaClass.Predicates.resideInAPackage(root + ".."));
    }

    /**
     * Checks that each package depends only on packages in lower layers.
     *
     * @param layers the layers from top to bottom. Each layer is a space-separated list of
     *     subpackages of {@code root}; "." stands for the root itself.
     */
    private static void assertLayers(String root, String... layers) {
        var depthByPackage = new HashMap<String, Integer>();
        for (int depth = 0; depth < layers.length; depth++) {
            for (var name : layers[depth].split(" ", -1)) {
                depthByPackage.put(name, depth);
            }
        }
        var violations = new TreeSet<String>();
        for (var type : classesUnder(root)) {
            var from = listedPackageOf(root, type, depthByPackage.keySet());
            assertThat(depthByPackage).as("the layer of %s", type.getName()).containsKey(from);
            for (var dependency : type.getDirectDependenciesFromSelf()) {
                var target = dependency.getTargetClass().getBaseComponentType();
                var to = listedPackageOf(root, target, depthByPackage.keySet());
                if (!to.equals(from)
                        && depthByPackage.getOrDefault(to, layers.length)
                                <= depthByPackage.getOrDefault(from, 0)) {
                    violations.add(topLevelName(type) + " -> " + topLevelName(target));
                }
            }
        }
        assertThat(violations).isEmpty();
    }

    /** Returns the innermost listed package that contains the type. */
    private static String listedPackageOf(String root, JavaClass type, Set<String> listedPackages) {
        var name = type.getPackageName() + ".";
        return name.equals(root + ".")
                ? "."
                : listedPackages.stream()
                        .filter(candidate -> name.startsWith(root + "." + candidate + "."))
                        .max(Comparator.comparingInt(String::length))
                        .orElse(name);
    }

    @Test
    void decisionPackagesDependOnlyOnLowerLayers() {
        assertLayers(
                "dev.belay.decision",
                "alert capacity drill link shutdown site task",
                "status",
                "backup image membership upgrade",
                "vm",
                "cluster",
                "server",
                "replica access encryption drill.plan",
                ".");
    }

    @Test
    void topLevelPackagesDependOnlyOnLowerLayers() {
        assertLayers(
                "dev.belay",
                ".",
                "bench",
                "chaos",
                "explore judge programs",
                "lab doctor setup",
                "node",
                "feature",
                "cli fencing link",
                "adoption",
                "importer",
                "config spec",
                "http qemu tunnel health installed",
                "tls backup format",
                "job",
                "input persistence",
                "admin",
                "vm server",
                "replica",
                "entity cluster",
                "os decision",
                "model");
    }

    @Test
    void featuresDependOnlyOnLowerLayers() {
        assertLayers(
                "dev.belay.feature",
                "activity adoption alert backup drill encryption history image importing link membership shutdown site upgrade",
                "access status",
                "server vm",
                ".");
    }

    @Test
    void cliSubpackagesHaveNoCycles() {
        slices().matching("dev.belay.cli.(*)")
                .should()
                .beFreeOfCycles()
                .check(classesUnder("dev.belay.cli"));
    }

    @Test
    void vmDecisionPackagesDependOnlyOnLowerLayers() {
        assertLayers("dev.belay.decision.vm", "explanation", "lifecycle", "placement", "state");
    }

    /**
     * Forbids cycles, because classes in a cycle cannot be understood separately. The one exception
     * is the existing cycle of the classes that add, convert and remove a running VM's secondary.
     */
    @Test
    void vmDecisionsHaveNoNewDependencyCycles() {
        var dependencies = new HashMap<String, Set<String>>();
        for (var type : classesUnder("dev.belay.decision.vm")) {
            var targets = dependencies.computeIfAbsent(topLevelName(type), _ -> new HashSet<>());
            type.getDirectDependenciesFromSelf().stream()
                    .map(dependency -> topLevelName(dependency.getTargetClass()))
                    .filter(target -> !target.equals(topLevelName(type)))
                    // Ignore builders, which are generated from records at compile time.
                    .filter(target -> !target.endsWith("Builder"))
                    .forEach(targets::add);
        }
        assertThat(
                        dependencies.keySet().stream()
                                .filter(typeName -> isReachable(typeName, typeName, dependencies)))
                .isSubsetOf(
                        "dev.belay.decision.vm.lifecycle.BorrowedDisks",
                        "dev.belay.decision.vm.lifecycle.ConversionPlanner",
                        "dev.belay.decision.vm.lifecycle.MirrorConversion",
                        "dev.belay.decision.vm.lifecycle.VmMirror",
                        "dev.belay.decision.vm.lifecycle.VmPairing",
                        "dev.belay.decision.vm.lifecycle.VmRunning",
                        "dev.belay.decision.vm.lifecycle.VmSolo");
    }

    private static String topLevelName(JavaClass type) {
        return type.getBaseComponentType().getName().replaceFirst("\\$.*", "");
    }

    private static boolean isReachable(
            String to, String from, Map<String, Set<String>> dependencies) {
        var visited = new HashSet<String>();
        var queue = new ArrayDeque<>(dependencies.getOrDefault(from, Set.of()));
        while (!queue.isEmpty()) {
            var typeName = queue.remove();
            if (visited.add(typeName)) {
                queue.addAll(dependencies.getOrDefault(typeName, Set.of()));
            }
        }
        return visited.contains(to);
    }

    @Test
    void qemuPackagesDependOnlyOnLowerLayers() {
        assertLayers(
                "dev.belay.qemu",
                ". uplink",
                "site",
                "pair backup isolated hotplug",
                "lockstep migration",
                "mirror",
                "replication",
                "replica",
                "guest watchdog storage",
                "runtime",
                "libvirt",
                "disk",
                "image network qmp",
                "host relay");
        noClasses()
                .that()
                .resideInAPackage("dev.belay.qemu.disk")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("..qemu.network", "..qemu.qmp")
                .check(classesUnder("dev.belay.qemu"));
        noClasses()
                .that()
                .resideInAPackage("dev.belay.qemu.uplink")
                .should()
                .dependOnClassesThat()
                .haveNameMatching("dev.belay.qemu.(?!uplink|network|host).*")
                .check(classesUnder("dev.belay.qemu"));
    }

    @Test
    void clusterModelAndRaftPackagesDependOnlyOnLowerLayers() {
        assertLayers("dev.belay.cluster", "liveness", "beacon lease version", ".");
        assertLayers("dev.belay.model", "spec", ".");
        assertLayers("dev.belay.persistence.raft", ".", "history", "voter", "store", "codec");
    }
}
