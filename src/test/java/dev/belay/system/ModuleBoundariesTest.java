package dev.belay.system;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import dev.belay.http.Resource;
import org.junit.jupiter.api.Test;

/** Checks the direction of dependencies between modules, and restricts which packages use QEMU. */
class ModuleBoundariesTest {
    private static final JavaClasses CLASSES = ProductClasses.ALL;

    @Test
    void decisionLogicDoesNotDependOnInfrastructure() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.belay.model..",
                        "dev.belay.decision..",
                        "dev.belay.vm..",
                        "dev.belay.server..",
                        "dev.belay.replica..",
                        "dev.belay.cluster..",
                        "dev.belay.admin..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.persistence..",
                        "dev.belay.node..",
                        "dev.belay.feature..",
                        "dev.belay.qemu..",
                        "dev.belay.http..",
                        "dev.belay.cli..",
                        "dev.belay.lab..",
                        "org.apache.ratis..",
                        "com.esotericsoftware..",
                        "com.fasterxml..")
                .check(CLASSES);
    }

    @Test
    void persistenceDoesNotDependOnHigherLayers() {
        noClasses()
                .that()
                .resideInAPackage("dev.belay.persistence..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.node..",
                        "dev.belay.feature..",
                        "dev.belay.qemu..",
                        "dev.belay.http..",
                        "dev.belay.cli..",
                        "dev.belay.lab..")
                .check(CLASSES);
    }

    @Test
    void adapterPackagesDoNotDependOnPersistenceOrNode() {
        noClasses()
                .that()
                .resideInAnyPackage(
                        "dev.belay.qemu..",
                        "dev.belay.health..",
                        "dev.belay.http..",
                        "dev.belay.cli..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.persistence..", "dev.belay.node..", "dev.belay.lab..")
                .check(CLASSES);
    }

    @Test
    void onlyToolClassAndListedPackagesStartProcesses() {
        noClasses()
                .that()
                .haveNameNotMatching("dev.belay.(os.Tool|(fencing|bench|chaos|programs)[.].*)")
                .should()
                .callMethod(ProcessBuilder.class, "start")
                .check(CLASSES);
    }

    @Test
    void onlyRootPackageDependsOnDoctor() {
        noClasses()
                .that()
                .resideOutsideOfPackages("dev.belay", "dev.belay.doctor..")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("dev.belay.doctor..")
                .check(CLASSES);
    }

    @Test
    void onlyListedPackagesDependOnQemu() {
        noClasses()
                .that()
                .resideOutsideOfPackages(
                        "dev.belay.qemu..",
                        "dev.belay.node..",
                        "dev.belay.config",
                        // The importer converts disks with qemu-img, and the adoption package takes
                        // over VMs from libvirt.
                        "dev.belay.importer.disk",
                        "dev.belay.adoption",
                        "dev.belay.feature.site",
                        "dev.belay.doctor..")
                // These benchmarks run QEMU without Belay, as a baseline.
                .and()
                .haveNameNotMatching("dev.belay.bench.(BareColo|DiskGraphs)")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("dev.belay.qemu..")
                .check(CLASSES);
    }

    /** A standby has no QEMU process, but its files are in the hypervisor's disk directory. */
    @Test
    void sitesUseOnlyStandbysOfQemuPackage() {
        noClasses()
                .that()
                .resideInAPackage("dev.belay.feature.site")
                .should()
                .dependOnClassesThat(
                        JavaClass.Predicates.resideInAPackage("dev.belay.qemu..")
                                .and(
                                        JavaClass.Predicates.resideOutsideOfPackage(
                                                "dev.belay.qemu.site")))
                .check(CLASSES);
    }

    @Test
    void httpResourcesAccessClusterOnlyThroughAdminInterfaces() {
        noClasses()
                .that()
                .implement(Resource.class)
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.persistence..",
                        "org.apache.pekko.cluster..",
                        "dev.belay.feature")
                .check(CLASSES);
    }
}
