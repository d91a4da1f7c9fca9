package dev.belay;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Enforces the dependency rules of this module. */
class ArchitectureTest {
    private static final JavaClasses CLASSES =
            new ClassFileImporter()
                    .withImportOption(new ImportOption.DoNotIncludeTests())
                    .importPackages("dev.belay");

    @Test
    void modelDependsOnlyOnJdk() {
        classes()
                .that()
                .resideInAPackage("dev.belay.model..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.model..",
                        "java.lang..",
                        "java.util..",
                        "java.time..",
                        "org.jspecify..")
                .check(CLASSES);
    }

    @Test
    void decisionLogicDependsOnlyOnModelAndJdk() {
        classes()
                .that()
                .resideInAPackage("dev.belay.decision..")
                .should()
                .onlyDependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.decision..",
                        "dev.belay.model..",
                        "java.lang..",
                        "java.util..",
                        "java.time..",
                        "org.jspecify..")
                .check(CLASSES);
    }

    @Test
    void decisionLogicDoesNotReadClock() {
        noClasses()
                .that()
                .resideInAnyPackage("dev.belay.decision..", "dev.belay.model..")
                .should()
                .callMethodWhere(
                        new DescribedPredicate<JavaMethodCall>("a clock is read") {
                            @Override
                            public boolean test(JavaMethodCall call) {
                                var owner = call.getTargetOwner().getFullName();
                                return (owner.startsWith("java.time.")
                                                && call.getName().equals("now"))
                                        || (owner.equals("java.lang.System")
                                                && Set.of("currentTimeMillis", "nanoTime")
                                                        .contains(call.getName()));
                            }
                        })
                .check(CLASSES);
    }

    @Test
    void decisionLogicUsesNoRandomnessOrConcurrency() {
        noClasses()
                .that()
                .resideInAnyPackage("dev.belay.decision..", "dev.belay.model..")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage("java.util.random..", "java.util.concurrent..")
                .orShould()
                .dependOnClassesThat()
                .haveNameMatching(
                        "java\\.util\\.(UUID|Random|SplittableRandom|Timer)|java\\.time\\.Clock|java\\.lang\\.(Thread|Process.*|Runtime)")
                .orShould()
                .callMethod(Math.class, "random")
                .check(CLASSES);
    }

    @Test
    void moduleDoesNotDependOnStorageHttpOrHypervisor() {
        noClasses()
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "org.apache.ratis..",
                        "com.esotericsoftware..",
                        "com.fasterxml..",
                        "org.apache.pekko.http..",
                        "com.sun.net..",
                        "java.net.http..",
                        "picocli..",
                        "dev.belay.persistence..",
                        "dev.belay.node..",
                        "dev.belay.qemu..",
                        "dev.belay.http..",
                        "dev.belay.feature..",
                        "dev.belay.cli..")
                .check(CLASSES);
    }

    @Test
    void clusterAndReplicaPackagesDoNotDependOnEntities() {
        noClasses()
                .that()
                .resideInAnyPackage("dev.belay.cluster..", "dev.belay.replica")
                .should()
                .dependOnClassesThat()
                .resideInAnyPackage(
                        "dev.belay.vm", "dev.belay.server", "dev.belay.entity", "dev.belay.admin")
                .check(CLASSES);
    }

    @Test
    void noPackageDependsOnAdmin() {
        noClasses()
                .that()
                .resideOutsideOfPackage("dev.belay.admin")
                .should()
                .dependOnClassesThat()
                .resideInAPackage("dev.belay.admin")
                .check(CLASSES);
    }

    @Test
    void packagesHaveNoCycles() {
        slices().matching("dev.belay.(*)..").should().beFreeOfCycles().check(CLASSES);
    }
}
