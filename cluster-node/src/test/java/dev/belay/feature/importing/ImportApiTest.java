package dev.belay.feature.importing;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.belay.http.TestNode;
import dev.belay.importer.ExportWriter;
import dev.belay.importer.disk.ImportStagingArea;
import dev.belay.os.Tool;
import dev.belay.qemu.QemuLab;
import dev.belay.qemu.disk.BulkQueue;
import dev.belay.qemu.disk.ImportedDisks;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.apache.commons.codec.digest.DigestUtils;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Imports VMs of other hypervisors through the API. The files and qemu-img are real, and the
 * cluster is fake.
 */
@Tag("guests")
class ImportApiTest {
    private static final int MIB = 1 << 20;

    @TempDir Path dir;
    private ToLongFunction<Path> freeSpace = _ -> Long.MAX_VALUE;
    private ImportStagingArea staging;
    private Path stagingDirectory;
    private TestNode node;
    private ExportWriter exportWriter;

    @BeforeEach
    void start() throws IOException {
        var settings = QemuLab.settings(dir, "alpha", "BELAY_QEMU");
        stagingDirectory = ImportedDisks.of(settings).root();
        staging =
                new ImportStagingArea(
                        settings, new BulkQueue(), path -> freeSpace.applyAsLong(path));
        node = new TestNode(cluster -> cluster.importStagingArea = Optional.of(staging));
        var bytes = new byte[12 * MIB];
        new Random(1).nextBytes(bytes);
        Arrays.fill(bytes, 6 * MIB, 11 * MIB, (byte) 0);
        exportWriter =
                new ExportWriter(
                        dir.resolve("source"),
                        Files.write(dir.resolve("disk"), bytes),
                        "Web Server",
                        "52:54:00:00:00:01",
                        false);
    }

    @AfterEach
    void stop() {
        node.close();
    }

    private TestNode.Response postImport(String query, Path path, String extraFields) {
        return node.send(
                "POST",
                "/api/v1/imports" + query,
                "application/json",
                "{\"path\": \"%s\", \"system\": \"linux\"%s}".formatted(path, extraFields));
    }

    private String runImport(Path path) {
        return postImport("", path, ", \"networks\": [\"LAN=br0:20\"]").raw().body();
    }

    private List<Path> listFiles(Path root) throws IOException {
        try (var paths = Files.exists(root) ? Files.walk(root) : Stream.<Path>empty()) {
            return paths.filter(Files::isRegularFile).sorted().toList();
        }
    }

    private List<Path> stagedFiles() throws IOException {
        return listFiles(stagingDirectory);
    }

    private List<String> exportChecksums() throws IOException {
        var checksums = new ArrayList<String>();
        for (var file : listFiles(exportWriter.directory())) {
            checksums.add(file + DigestUtils.sha256Hex(Files.readAllBytes(file)));
        }
        return checksums;
    }

    private void assertRefused(Path path, String... expectedTexts) throws IOException {
        assertThat(runImport(path)).contains(expectedTexts).contains("Nothing was changed");
        assertThat(node.cluster.vms()).isEmpty();
        assertThat(stagedFiles()).isEmpty();
    }

    private static void truncateToHalfSize(Path file) throws IOException {
        try (var handle = new RandomAccessFile(file.toFile(), "rw")) {
            handle.setLength(handle.length() / 2);
        }
    }

    @ParameterizedTest
    @EnumSource
    void importsSameDiskFromEveryFormatWithoutChangingExport(ExportWriter.Format format)
            throws IOException {
        var path = exportWriter.write(format);
        var originalChecksums = exportChecksums();

        assertThat(runImport(path)).contains("\"done\":true");

        var spec = node.cluster.vms().getFirst().vm().spec();
        assertThat(spec.name().value()).isEqualTo("web-server");
        assertThat(spec.nics().getFirst().vlan()).contains(20);
        assertThat(spec.disks().getFirst().sizeMiB()).isEqualTo(12);
        assertThat(stagedFiles())
                .containsExactly(Path.of(spec.disks().getFirst().path().orElseThrow()));
        assertThat(Files.mismatch(stagedFiles().getFirst(), exportWriter.sourceDisk()))
                .isEqualTo(-1);
        assertThat(exportChecksums()).isEqualTo(originalChecksums);
    }

    @ParameterizedTest
    @CsvSource({
        "OVA, vm.ova",
        "OVF, disk.vmdk.gz",
        "VMX, base-flat.vmdk",
        "HYPER_V, Virtual Hard Disks/c.vhdx",
        "HYPER_V, Virtual Hard Disks/c_1.avhdx",
        "HYPER_V_XML, Virtual Hard Disks/c.vhd",
        "XVA, vm.xva",
        "PROXMOX, vm-100-disk-0.raw",
        "LIBVIRT, base.qcow2"
    })
    void refusesTruncatedFile(ExportWriter.Format format, String file) throws IOException {
        var path = exportWriter.write(format);
        truncateToHalfSize(exportWriter.directory().resolve(file));

        assertRefused(path, Path.of(file).getFileName().toString(), " it again");
    }

    @Test
    void refusesTruncatedExtentOfSplitVmdk() throws IOException {
        Files.createDirectories(exportWriter.directory());
        var vmdk = exportWriter.directory().resolve("split.vmdk").toString();
        try (var rawDisk = new RandomAccessFile(exportWriter.sourceDisk().toFile(), "rw")) {
            rawDisk.seek(2L << 30);
            rawDisk.write("x".repeat(2 * MIB).getBytes(StandardCharsets.US_ASCII));
        }
        ExportWriter.runQemuImg(
                "convert",
                "-f",
                "raw",
                "-O",
                "vmdk",
                "-o",
                "subformat=twoGbMaxExtentSparse",
                exportWriter.sourceDisk().toString(),
                vmdk);
        truncateToHalfSize(exportWriter.directory().resolve("split-s002.vmdk"));

        assertRefused(
                Files.write(
                        exportWriter.directory().resolve("vm.vmx"),
                        exportWriter.descriptions(vmdk).vmx()),
                "split-s002.vmdk is truncated");
    }

    @Test
    void refusesTwoDisksThatResolveToSameFile() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);
        Files.writeString(configFile, "virtio1: other:vm-100-disk-0\n", StandardOpenOption.APPEND);

        assertRefused(configFile, "both resolve to", "--disk");
    }

    private String runImportWithDiskOverride(Path path, String disk, String file) {
        var extraFields =
                ", \"networks\": [\"br0\"], \"disks\": [\"%s=%s\"]"
                        .formatted(disk, exportWriter.directory().resolve(file));
        return postImport("", path, extraFields).raw().body();
    }

    private void runShellInExportDirectory(String script) {
        var command = "cd " + exportWriter.directory() + "; img=$BELAY_QEMU_IMG; " + script;
        var result = Tool.run(Duration.ofMinutes(1), List.of("sh", "-ec", command));
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }

    private void assertImported(String response) throws IOException {
        assertThat(response).contains("\"done\":true", "\"totalBytes\"");
        assertThat(Files.mismatch(stagedFiles().getFirst(), exportWriter.sourceDisk()))
                .isEqualTo(-1);
    }

    @Test
    void refusesVmdkDescriptorThatSharesDataFileWithAnotherDisk() throws IOException {
        var vmx = exportWriter.write(ExportWriter.Format.VMX);
        runShellInExportDirectory(
                "cp base.vmdk b.vmdk; printf 'sata0:0.present=true\\nsata0:0.fileName=b.vmdk' >>vm.vmx");

        assertRefused(vmx, "both resolve to", "base-flat.vmdk");
    }

    @ParameterizedTest
    @CsvSource({
        "VMX, scsi0:0, base-flat.vmdk, base-000001.vmdk",
        "HYPER_V, ide0:0, Virtual Hard Disks/c.vhdx, c_1.avhdx",
        "LIBVIRT, vda, base.qcow2, top.qcow2"
    })
    void refusesDiskOverrideThatWouldSkipSnapshot(
            ExportWriter.Format format, String disk, String base, String top) throws IOException {
        assertThat(runImportWithDiskOverride(exportWriter.write(format), disk, base))
                .contains(top + " would be left out");
        assertThat(stagedFiles()).isEmpty();
    }

    @Test
    void warnsWhenBaseDiskReplacesMissingSnapshot() throws IOException {
        var vmx = exportWriter.write(ExportWriter.Format.VMX);
        runShellInExportDirectory("rm base-000001.vmdk");

        assertThat(runImportWithDiskOverride(vmx, "scsi0:0", "base.vmdk"))
                .contains("\"done\":true", "snapshot 'base-000001.vmdk'");
    }

    @Test
    void doesNotTreatQcow2OrGzipFileAsRawDisk() throws IOException {
        var xml =
                Files.write(
                        exportWriter.write(ExportWriter.Format.LIBVIRT),
                        exportWriter.descriptions("/dev/vg/a").libvirt());
        runShellInExportDirectory("cp base.qcow2 a; echo data | gzip >a.gz");

        assertRefused(xml, "a qcow2 image");
        assertThat(runImportWithDiskOverride(xml, "vda", "a.gz")).contains("compressed", "gunzip");
        assertImported(runImportWithDiskOverride(xml, "vda", "base.qcow2"));
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            quoteCharacter = '`',
            textBlock =
                    """
                    sed -i '/^RW/a ddb.logicalSectorSize = "4096"' base.vmdk | sectors of 4096 bytes
                    sed -i 's/^RW/\\nRW/' base.vmdk | but QEMU reads 25165824
                    sed -i '/^RW/a RW 2048 ZERO' base.vmdk | type RW ZERO
                    sed -i 's/^CID=.*/CID=1/' base.vmdk | is not the parent
                    sed -i 's/^parentCID=.*/parentCID=12/' base.vmdk | does not name its parent
                    $img convert -O vmdk ../disk base-000001.vmdk; truncate -s -512 base-000001.vmdk | is truncated
                    printf 'VMA\\0' >vm.vmx | Restore it in Proxmox
                    """)
    void refusesSourceThatWouldBeMisread(String damageScript, String expectedError)
            throws IOException {
        var vmx = exportWriter.write(ExportWriter.Format.VMX);
        runShellInExportDirectory(damageScript);

        assertRefused(vmx, expectedError);
    }

    private Path repackOva(String script) throws IOException {
        var ova = exportWriter.write(ExportWriter.Format.OVA);
        runShellInExportDirectory(
                "mkdir x; cd x; tar xf ../vm.ova; pack='tar -cf ../vm.ova'; " + script);
        return ova;
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "$pack -C .. ./x",
                "echo x >._vm.ovf; echo x >._vm.mf; $pack ._* *",
                "rm vm.mf; mv disk.vmdk 'a+ b.vmdk'; sed -i s/disk.vmdk/a+%20b.vmdk/ vm.ovf; $pack *",
                "mv disk.vmdk disk.vmdk.000000000; $pack *",
                "split -b 3M -d -a 9 disk.vmdk disk.vmdk.; rm disk.vmdk; $pack *",
                "$img convert -O vmdk -S 0 ../../disk disk.vmdk; fallocate -d disk.vmdk; sha1sum --tag disk.vmdk >vm.mf; $pack --sparse *"
            })
    void repackedOvaYieldsSameDisk(String script) throws IOException {
        assertImported(runImport(repackOva(script)));
    }

    @Test
    void repackedXvaYieldsSameDisk() throws IOException {
        var xva = exportWriter.writeXva(out -> out, ".xxhash");
        runShellInExportDirectory("tar xf vm.xva; tar --sort=name -cf vm.xva ./ova.xml ./Ref*");

        assertImported(runImport(xva));
    }

    @Test
    void verifiesManifestRegardlessOfFileName() throws IOException {
        var ova = repackOva("mv vm.mf disk1.mf; truncate -s +512 disk.vmdk; $pack -C .. x");

        assertRefused(ova, "disk.vmdk does not match");
        assertRefused(ova.resolveSibling("x"), "disk.vmdk does not match");
    }

    @Test
    void warnsWhenDiskSizeDiffersFromOvfDescriptor() throws IOException {
        var ova =
                repackOva(
                        "rm vm.mf; $img create -f vmdk disk.vmdk 2M; sed -i 's/<File /&size=\"77\" /' vm.ovf; $pack *");

        assertThat(runImport(ova))
                .contains("\"done\":true", "2 MiB, but the description says 12 MiB", "says 77");
    }

    @Test
    void warnsWhenDiskIsPartitionedFor4kSectors() throws IOException {
        try (var rawDisk = new RandomAccessFile(exportWriter.sourceDisk().toFile(), "rw")) {
            rawDisk.seek(4096);
            rawDisk.writeBytes("EFI PART");
        }

        assertThat(runImport(exportWriter.write(ExportWriter.Format.XVA)))
                .contains("partitioned for 4 KiB");
    }

    @Test
    void shortRunsOfZerosDoNotBecomeHoles() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);
        Files.writeString(
                configFile.resolveSibling("vm-100-disk-0.raw"),
                ("x" + "\0".repeat(8191)).repeat(1536));
        runImport(configFile);

        runShellInExportDirectory(
                "test $($img map -f raw %s | wc -l) -lt 20".formatted(stagedFiles().getFirst()));
    }

    @Test
    void importWaitsWhileOtherDiskJobsFillQueue() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);
        CompletableFuture<String> response;
        try (var _ = staging.bulkQueue().acquire(BulkQueue.Urgency.RESYNC, 0, "resync a", _ -> {});
                var _ =
                        staging.bulkQueue()
                                .acquire(BulkQueue.Urgency.RESYNC, 0, "resync b", _ -> {})) {
            response = CompletableFuture.supplyAsync(() -> runImport(configFile));
            await().until(() ->
                    node.get("/api/v1/tasks").raw().body().contains("resync a and resync b"));
            assertThat(stagedFiles()).isEmpty();
        }

        assertImported(response.join());
    }

    @Test
    void retriesVmCreationWhenServersTimeOut() throws IOException {
        // The servers must not time out until the initial checks have passed. The first free-space
        // query comes after those checks, during the disk copy.
        freeSpace =
                _ -> {
                    node.cluster.eligibilityTimeouts.set(12);
                    return Long.MAX_VALUE;
                };

        assertImported(runImport(exportWriter.write(ExportWriter.Format.PROXMOX)));
    }

    @Test
    void refusesWrongChecksum() throws IOException {
        var ovf = exportWriter.write(ExportWriter.Format.OVF);
        Files.writeString(ovf.resolveSibling("vm.mf"), "SHA1(disk.vmdk.gz)= " + "0".repeat(40));

        assertRefused(ovf, "disk.vmdk.gz does not match its SHA-1 checksum");
    }

    @ParameterizedTest
    @CsvSource({"VMX, base.vmdk", "HYPER_V, Virtual Hard Disks/c.vhdx", "LIBVIRT, base.qcow2"})
    void refusesMissingParentDisk(ExportWriter.Format format, String parent) throws IOException {
        var path = exportWriter.write(format);
        Files.delete(exportWriter.directory().resolve(parent));

        assertRefused(path, "The parent disk", Path.of(parent).getFileName().toString());
    }

    @Test
    void refusesHyperVCheckpointWithMismatchedParent() throws IOException {
        var path = exportWriter.write(ExportWriter.Format.HYPER_V);
        ExportWriter.runQemuImg(
                "create",
                "-f",
                "vhdx",
                path.resolve("Virtual Hard Disks/c.vhdx").toString(),
                "12M");

        assertRefused(path, "is not the parent");
    }

    @Test
    void refusesExtentOrParentOutsideDirectory() throws IOException {
        var vmx = exportWriter.write(ExportWriter.Format.VMX);
        var base = vmx.resolveSibling("base.vmdk");
        Files.writeString(
                base,
                Files.readString(base)
                        .replace("base-flat.vmdk", exportWriter.sourceDisk().toString()));
        assertRefused(vmx, exportWriter.sourceDisk().toString(), "not a regular file inside");

        var xml = exportWriter.write(ExportWriter.Format.LIBVIRT);
        ExportWriter.runQemuImg(
                "rebase",
                "-u",
                "-F",
                "raw",
                "-b",
                "../disk",
                xml.resolveSibling("top.qcow2").toString());
        assertRefused(xml, "../disk", "not a regular file inside");
    }

    @Test
    void treatsImageHeaderInRawDiskAsData() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);
        var rawDisk = configFile.resolveSibling("vm-100-disk-0.raw");
        ExportWriter.runQemuImg(
                "create", "-f", "qcow2", "-F", "raw", "-b", "100.conf", rawDisk.toString(), "12M");
        try (var handle = new RandomAccessFile(rawDisk.toFile(), "rw")) {
            handle.setLength(12 * MIB);
        }

        runImport(configFile);

        assertThat(Files.mismatch(stagedFiles().getFirst(), rawDisk)).isEqualTo(-1);
    }

    @Test
    void refusesDiskWhoseUnpackedSizeExceedsFreeSpace() throws IOException {
        Files.write(
                exportWriter.sourceDisk(),
                "x".repeat(64 * MIB).getBytes(StandardCharsets.US_ASCII));
        freeSpace = _ -> (1L << 30) + 32 * MIB;
        assertRefused(exportWriter.write(ExportWriter.Format.OVA), "need 64 MiB", "Free up space");

        // An XVA's size is unknown until it is unpacked.
        freeSpace = path -> path.toFile().list().length == 0 ? 2L << 30 : 0;
        assertRefused(exportWriter.write(ExportWriter.Format.XVA), "not completely unpacked");
    }

    @Test
    void refusesUnknownNetworkOrDuplicateNameBeforeCopying() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);

        var response = postImport("", configFile, "");
        assertThat(response.status()).isEqualTo(422);
        assertThat(response.raw().body()).contains("LAN", "--network");

        node.createVm("web-server");
        assertThat(postImport("", configFile, ", \"networks\": [\"br0\"]").status()).isEqualTo(409);
        assertThat(stagedFiles()).isEmpty();
    }

    @Test
    void dryRunCopiesNothingAndOnlyWarnsAboutMissingDisk() throws IOException {
        var configFile = exportWriter.write(ExportWriter.Format.PROXMOX);
        Files.delete(configFile.resolveSibling("vm-100-disk-0.raw"));

        var vm =
                postImport("?dryRun=true", configFile, ", \"networks\": [\"br0\"]")
                        .body()
                        .at("/vms/0");

        assertThat(vm.at("/file/nics/0/mac").asString()).isEqualTo(exportWriter.mac());
        assertThat(vm.path("warnings").toString()).contains("--disk virtio0=PATH");
        assertRefused(configFile, "--disk virtio0=PATH");
        assertThat(
                        postImport(
                                        "",
                                        configFile,
                                        ", \"networks\": [\"br0\"], \"disks\": [\"virtio0=%s\"]"
                                                .formatted(exportWriter.sourceDisk()))
                                .raw()
                                .body())
                .contains("\"done\":true");
    }

    @Test
    void removesUnreferencedFilesAfterGracePeriod() throws IOException {
        runImport(exportWriter.write(ExportWriter.Format.PROXMOX));
        var referencedFiles = List.of(stagedFiles().getFirst().toString());
        long laterNanos = 2 * ImportStagingArea.CLEANUP_GRACE_PERIOD.toNanos();

        staging.deleteUnneededDirectories(() -> referencedFiles, 0);
        staging.deleteUnneededDirectories(() -> referencedFiles, laterNanos);
        staging.deleteUnneededDirectories(List::of, laterNanos);
        assertThat(stagedFiles()).hasSize(1);

        staging.deleteUnneededDirectories(List::of, 2 * laterNanos);
        assertThat(stagedFiles()).isEmpty();
    }
}
