package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.PartFault;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A VM at level COMPONENT, whose clients do not notice that a part of a server has failed. */
@Tag("disks")
class ComponentTest {
    private static final String VM = "parts";

    @RegisterExtension static final LabExtension LAB = LabExtension.shared();

    private static Cluster cluster;
    private static CopiedVm vm;

    @BeforeAll
    static void createAVm() {
        cluster = new Cluster(LAB.lab());
        vm = CopiedVm.create(cluster, VM);
        vm.protect("component");
        vm.awaitMirrored();
    }

    @AfterEach
    void allIsProtectedAgain() {
        for (var server : cluster.lab().servers()) {
            cluster.lab().start(server);
            cluster.repair(server);
        }
        cluster.lab().awaitReady(Cluster.PATIENCE);
        vm.awaitMirrored();
    }

    private static void awaitMoved(String from) {
        await("it follows its disk")
                .atMost(Cluster.PATIENCE)
                .ignoreExceptions()
                .until(() -> cluster.server(VM).equals(cluster.other(from)));
    }

    @Test
    @Tag("smoke")
    void itsDiskReportsErrors() {
        itsDiskFails(PartFault.DISK_ERROR);
    }

    /** It runs on over the copy, and then where that is. */
    @ParameterizedTest
    @EnumSource(names = "DISK_(?!ERROR).*", mode = EnumSource.Mode.MATCH_ANY)
    void itsDiskFails(PartFault fault) {
        var server = cluster.server(VM);
        vm.goesOn(() -> {
            cluster.lab().fail(server, fault);
            awaitMoved(server);
        });
        cluster.awaitRunning(VM);
        assertThat(cluster.vm(VM).path("protection").asText()).isNotEqualTo("PROTECTED");
    }

    @ParameterizedTest
    @EnumSource(names = {"DISK_ERROR", "DISK_HANG", "DISK_READ_ONLY"})
    void theDiskWithItsCopyFails(PartFault fault) {
        var server = cluster.server(VM);
        vm.goesOn(() -> {
            cluster.lab().fail(cluster.other(server), fault);
            await("the copy is given up")
                    .atMost(Cluster.PATIENCE)
                    .ignoreExceptions()
                    .until(() -> cluster.vm(VM).path("secondary").isNull());
        });
        assertThat(cluster.server(VM)).isEqualTo(server);
    }

    /** Only what needs new room there costs it its copy. */
    @Test
    void theDiskWithItsCopyIsFull() {
        var server = cluster.server(VM);
        vm.goesOn(() -> cluster.lab().fail(cluster.other(server), PartFault.DISK_FULL));
        assertThat(cluster.server(VM)).isEqualTo(server);
    }

    @Test
    void itsDiskFailsAndThenItsServer() {
        var server = cluster.server(VM);
        vm.startsElsewhere(() -> {
            cluster.lab().fail(server, PartFault.DISK_ERROR);
            cluster.lab().kill(server);
        });
    }

    /** Then nobody has its disk, and it starts from the newest as soon as that is back. */
    @Test
    void bothDisksFailInEitherOrder() {
        for (boolean ownFirst : new boolean[] {true, false}) {
            var server = cluster.server(VM);
            var first = ownFirst ? server : cluster.other(server);
            vm.keepsLines(() -> {
                cluster.lab().fail(first, PartFault.DISK_ERROR);
                await("it does without that disk")
                        .atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.server(VM).equals(cluster.other(first))
                                        && cluster.vm(VM).path("secondary").isNull());
                cluster.lab().fail(cluster.other(first), PartFault.DISK_ERROR);
                await("it has ended")
                        .atMost(Cluster.PATIENCE)
                        .until(() -> cluster.lab().qemus(VM).isEmpty());

                allIsProtectedAgain();
            });
        }
    }

    @Test
    void theLevelChangesInEveryDirectionUnderAConnection() {
        vm.goesOn(() -> {
            for (var level : new String[] {"system", "component", "restart", "system", "restart"}) {
                vm.protect(level);
                await(level)
                        .atMost(Cluster.PATIENCE)
                        .ignoreExceptions()
                        .until(() ->
                                cluster.vm(VM).path("protection").asText().equals("PROTECTED"));
            }
            vm.protect("component");
        });
    }
}
