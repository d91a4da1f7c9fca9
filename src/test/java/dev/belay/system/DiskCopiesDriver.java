package dev.belay.system;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.lab.DiskCopy;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import tools.jackson.databind.JsonNode;

/** Inspects the two copies of the disk of a VM that has a shell, and finds places to damage. */
record DiskCopiesDriver(ClusterDriver cluster, String name, GuestClient guest) {
    static final int BLOCK_BYTES = 4096;

    /** A file of one block in the guest, and its place on the disk. */
    record Block(String file, String checksum, long offset, String text) {
        byte[] bytes() {
            return text.getBytes(StandardCharsets.ISO_8859_1);
        }
    }

    static DiskCopiesDriver create(ClusterDriver cluster, String name, String level)
            throws IOException {
        return createWith(cluster, name, "{'level': '%s'}".formatted(level));
    }

    static DiskCopiesDriver createWith(ClusterDriver cluster, String name, String fieldsJson)
            throws IOException {
        var guest = cluster.createVmWithShell(name, fieldsJson);
        var driver = new DiskCopiesDriver(cluster, name, guest);
        driver.awaitProtected();
        return driver;
    }

    String primary() {
        return cluster.serverOf(name);
    }

    String peer() {
        return cluster.otherServer(primary());
    }

    DiskCopy on(String server) {
        return cluster.lab().diskCopy(server, name);
    }

    JsonNode status() {
        return cluster.vm(name).path("diskCopies");
    }

    /** Waits until the VM runs with two sound copies that are in sync. */
    void awaitProtected() {
        await().atMost(ClusterDriver.TIMEOUT)
                .ignoreExceptions()
                .untilAsserted(() -> {
                    var vm = cluster.vm(name);
                    assertThat(vm.path("state").asString())
                            .as("%s", vm)
                            .isIn("Running", "Lockstep");
                    assertThat(vm.path("protection").asString())
                            .as("%s", vm)
                            .isEqualTo("PROTECTED");
                    assertThat(vm.at("/diskCopies/copies").findValuesAsString("verdict"))
                            .as("%s", vm)
                            .containsExactly("SOUND", "SOUND");
                });
        cluster.awaitReachable(guest);
    }

    /**
     * Waits for a matching incident about this server's copy that is not older than the given time.
     */
    void awaitIncident(Instant since, String server, String pattern) {
        await().atMost(ClusterDriver.TIMEOUT)
                .untilAsserted(() ->
                        assertThat(
                                        status().path("incidents")
                                                .valueStream()
                                                .filter(incident ->
                                                        incident.path("server")
                                                                .asString()
                                                                .equals(server))
                                                .filter(incident ->
                                                        !Instant.parse(
                                                                        incident.path("at")
                                                                                .asString())
                                                                .isBefore(since))
                                                .map(incident ->
                                                        incident.path("description").asString()))
                                .as("%s", cluster.vm(name))
                                .anySatisfy(description ->
                                        assertThat(description).containsPattern(pattern)));
    }

    void stop() throws IOException {
        cluster.belay("vm stop " + name + " --wait");
        await().atMost(ClusterDriver.TIMEOUT)
                .until(() -> cluster.lab().qemuProcesses(name).isEmpty());
    }

    void start() throws IOException {
        cluster.belay("vm start " + name);
    }

    /** Has the guest write a new block, and waits until both servers store it. */
    Block writeBlock() throws IOException {
        var text = UUID.randomUUID().toString();
        var file = "/data/" + text;
        var checksum =
                guest.runShell(
                        "yes %s | head -c %d >%s; sync; md5sum <%3$s"
                                .formatted(text, BLOCK_BYTES, file));
        var start = (text + "\n").repeat(BLOCK_BYTES).substring(0, BLOCK_BYTES);
        long offset =
                await().atMost(ClusterDriver.TIMEOUT)
                        .until(() -> contentsOn(peer()).indexOf(start), index -> index >= 0);
        assertThat(contentsOn(primary()).indexOf(start)).isEqualTo(offset);
        return new Block(file, checksum, offset, start);
    }

    private String contentsOn(String server) throws IOException {
        return Files.readString(on(server).file(), StandardCharsets.ISO_8859_1);
    }

    /** Returns whether the guest reads the block unchanged from its disk. */
    boolean guestReads(Block block) throws IOException {
        return guest.runShell("echo 3 >/proc/sys/vm/drop_caches; md5sum <" + block.file())
                .equals(block.checksum());
    }

    byte[] read(String server, Block block) {
        return on(server).read(block.offset(), BLOCK_BYTES);
    }

    void assertIntactEverywhere(Block block) throws IOException {
        for (var server : cluster.lab().servers()) {
            assertThat(read(server, block)).as(server).isEqualTo(block.bytes());
        }
        assertThat(guestReads(block)).isTrue();
    }

    /**
     * Returns the directories that Belay has kept on this server.
     *
     * @param kind "bad" or "overwritten"
     */
    List<Path> kept(String server, String kind) {
        try (var directories = Files.list(cluster.lab().disksDirectory(server).resolve("legs"))) {
            return directories
                    .filter(path ->
                            path.getFileName()
                                    .toString()
                                    .matches(name + "\\.before-e\\d+-" + kind + "-\\d+"))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns what a kept directory holds at the block's place. */
    static byte[] readKept(Path directory, Block block) throws IOException {
        try (var in = Files.newInputStream(directory.resolve("data.raw"))) {
            in.skipNBytes(block.offset());
            return in.readNBytes(BLOCK_BYTES);
        }
    }

    /** Runs a command that must exit with code 1, and returns its output. */
    String failing(String arguments) throws IOException {
        var result = cluster.tryBelay(arguments);
        assertThat(result.exitCode()).as(result.output()).isEqualTo(1);
        return result.output();
    }
}
