package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.cli.TestCli;
import dev.belay.decision.VmInput;
import dev.belay.http.FakeCluster;
import dev.belay.http.TestNode;
import dev.belay.model.VmName;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class VmRenamerTest {
    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    @Test
    void leaderFinishesRenameThatFailedNodeBegan() {
        var cli = new TestCli(node);
        cli.output("vm create web --memory 64M");
        cli.output("vm stop web");
        var old = node.cluster.vms().getFirst();
        node.cluster.deliver(
                old.name(), new VmInput.Rename(new VmName("shop"), old.spec(), old.vm().epoch()));

        VmRenamer.finishOverdue(node.cluster, node.cluster, FakeCluster.START_TIME.plusSeconds(20));
        assertThat(node.cluster.vms()).isEmpty();
        VmRenamer.finishOverdue(node.cluster, node.cluster, FakeCluster.START_TIME.plusSeconds(60));

        assertThat(
                        node.cluster
                                .vms()
                                .getFirst()
                                .vm()
                                .diskHistory()
                                .inheritance()
                                .orElseThrow()
                                .vm())
                .isEqualTo(old.name());
        assertThat(node.cluster.unfinishedRenames()).isEmpty();
    }

    @Test
    void vmReturnsWithItsDisksIfNewNameWasTakenMeanwhile() {
        var cli = new TestCli(node);
        cli.output("vm create web --memory 64M --disk 1G");
        cli.output("vm stop web");
        var old = node.cluster.vms().getFirst();
        node.cluster.deliver(
                old.name(), new VmInput.Rename(new VmName("shop"), old.spec(), old.vm().epoch()));
        cli.output("vm create shop --memory 128M");

        VmRenamer.finishOverdue(node.cluster, node.cluster, FakeCluster.START_TIME.plusSeconds(60));

        assertThat(node.cluster.vms())
                .filteredOn(vm -> vm.name().equals(old.name()))
                .singleElement()
                .satisfies(restored -> {
                    assertThat(restored.spec()).isEqualTo(old.spec());
                    assertThat(restored.vm().upToDateServers())
                            .isNotEmpty()
                            .isEqualTo(old.vm().upToDateServers());
                });
        assertThat(node.cluster.unfinishedRenames()).isEmpty();
    }

    @Test
    void renamedVmKeepsCloudInitInstanceAndLeavesOldNameUsable() {
        var cli = new TestCli(node);
        var spec =
                "{name: %s, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 8}], nics: [{bridge: br0}], cloudInit: {hostname: www}}";
        node.send("POST", "/api/v1/vms?start=false", "application/yaml", spec.formatted("web"));
        cli.output("vm rename web shop");

        var changed =
                node.send("PUT", "/api/v1/vms/shop", "application/yaml", spec.formatted("shop"))
                        .body();
        var successor = node.send("POST", "/api/v1/vms", "application/yaml", spec.formatted("web"));

        assertThat(changed.at("/cloudInit/instance").asString()).isEqualTo("web");
        assertThat(successor.status()).isEqualTo(201);
        assertThat(successor.body().at("/nics/0/mac")).isNotEqualTo(changed.at("/nics/0/mac"));
    }
}
