package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.PartFault;
import dev.belay.programs.LibvirtServer;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;

/** A VM from {@code virt-install} on alpha, and what its administrator does with it. */
record AdoptedVm(Cluster cluster, String name, Guest guest) {
    static AdoptedVm install(Cluster cluster, String name, Object directory, String options) {
        return new AdoptedVm(
                cluster,
                name,
                new Guest(
                        new LibvirtServer(cluster.lab(), "alpha")
                                .install(name, directory + "/" + name + ".qcow2", options)));
    }

    LibvirtServer on(String server) {
        return new LibvirtServer(cluster.lab(), server);
    }

    String virsh(String server, String command) {
        return on(server).run("virsh -q " + command + " " + name);
    }

    String belay(String server, String command) {
        return on(server).run(on(server).belay("vm " + command + " " + name));
    }

    String refusal(String server, String command) {
        var result = on(server).attempt(on(server).belay("vm " + command + " " + name));
        assertThat(result.ok()).as(result.output()).isFalse();
        return result.output();
    }

    CopiedVm client() {
        return new CopiedVm(cluster, name, guest);
    }

    void bootInLibvirt(String server) {
        virsh(server, "start");
        cluster.awaitAnswer(guest);
    }

    void shutDownInLibvirt(String server) {
        virsh(server, "shutdown");
        await().atMost(Cluster.PATIENCE).until(() -> virsh(server, "domstate").equals("shut off"));
    }

    void start() {
        belay("alpha", "start --wait");
        awaitProtected();
    }

    void awaitProtected() {
        awaitShown("\"protection\":\"PROTECTED\"");
        cluster.awaitAnswer(guest);
    }

    void awaitShown(String text) {
        await().atMost(Cluster.PATIENCE)
                .untilAsserted(() -> assertThat(cluster.vm(name).toString()).contains(text));
    }

    /** Does in libvirt what its administrator and old backup jobs may do to a running VM. */
    void interfere() {
        var server = on(cluster.server(name));
        assertThat(server.attempt("virsh backup-begin " + name).output())
                .contains("error:", "block node");
        client().goesOn(() ->
                server.run(
                        "kill -KILL $(cat /run/libvirtd.pid); until libvirtd --daemon; do sleep 0.1; done; virsh domstate "
                                + name));
        virsh(server.name(), "suspend");
        awaitShown("virsh resume " + name);
        virsh(server.name(), "resume");
        awaitProtected();
    }

    /** Migrates the VM while its administrator keeps resuming it on the source. */
    void migrate() {
        var from = cluster.server(name);
        var to = cluster.other(from);
        var answers = new StringBuilder();
        client().goesOn(() -> {
            var isDone = new AtomicBoolean();
            var resumes =
                    CompletableFuture.runAsync(() -> {
                        while (!isDone.get()) {
                            answers.append(
                                    on(from).attempt(
                                                    "yes resume %s | head -n 2000 | virsh 2>&1 | grep -oE 'already running|resumed|not finalized|still in use' | uniq"
                                                            .formatted(name))
                                            .output());
                        }
                    });
            try {
                client().call("/move?to=" + to);
                awaitShown("\"primary\":\"" + to);
            } finally {
                isDone.set(true);
                resumes.join();
            }
        });
        awaitProtected();
        // Dropping the mirror may pause the guest earlier, when resuming it is harmless.
        assertThat(answers)
                .contains("already running")
                .doesNotContainPattern("(?s)(not finalized|still in use).*resumed");
        assertThat(virsh(to, "domstate")).isEqualTo("running");
    }

    void cutPower() {
        var server = cluster.server(name);
        long epoch = cluster.epoch(name);
        client().keepsLines(() -> {
            cluster.lab().kill(server);
            cluster.awaitNewer(name, epoch, guest);
        });
        cluster.lab().start(server);
        awaitProtected();
    }

    void failDisk() {
        var server = cluster.server(name);
        client().goesOn(() -> {
            cluster.lab().fail(server, PartFault.DISK_ERROR);
            awaitShown("\"primary\":\"" + cluster.other(server));
        });
        cluster.repair(server);
        awaitProtected();
    }

    /** Deletes it, and defines it on alpha from the file that Belay saves. */
    void deleteAndDefine() {
        var files = "/var/lib/libvirt/belay/" + virsh("alpha", "domuuid");
        belay("alpha", "stop --wait");
        cluster.delete(name);
        await().atMost(Cluster.PATIENCE)
                .until(() -> on("alpha").attempt("test ! -e " + files + ".claim").ok());
        on("alpha").run("virsh define " + files + ".removed.xml");
    }

    /** Releases it on the server that never had its original files, and boots it there. */
    void releaseAndBoot() {
        var content = guest.ask(8, "?");
        belay("alpha", "stop --wait");
        belay("bravo", "release");
        bootInLibvirt("bravo");
        assertThat(guest.ask(8, "?")).isPresent().isEqualTo(content);
        await().atMost(Cluster.PATIENCE)
                .until(() -> !on("alpha").attempt("virsh domstate " + name).ok());
    }
}
