package dev.belay.importer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.os.Tool;
import java.io.IOException;
import java.io.OutputStream;
import java.io.RandomAccessFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import net.jpountz.xxhash.XXHashFactory;
import org.apache.commons.codec.digest.DigestUtils;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.compressors.zstandard.ZstdCompressorOutputStream;

/**
 * Packages a raw disk as a VM export of another hypervisor, for the import tests.
 *
 * @param directory the output directory
 * @param sourceDisk the raw disk; its size must be a multiple of 1 MiB
 */
public record ExportWriter(Path directory, Path sourceDisk, String name, String mac, boolean uefi) {
    private static final int MIB = 1 << 20;

    public enum Format {
        OVA,
        OVF,
        VMX,
        HYPER_V,
        HYPER_V_XML,
        XVA,
        PROXMOX,
        LIBVIRT
    }

    /**
     * Writes an export for tests in other modules, and prints the export's path. The arguments are
     * FORMAT DIRECTORY DISK NAME MAC.
     */
    public static void main(String[] args) throws IOException {
        System.out.println(
                new ExportWriter(Path.of(args[1]), Path.of(args[2]), args[3], args[4], true)
                        .write(Format.valueOf(args[0])));
    }

    public Path write(Format format) throws IOException {
        Files.createDirectories(directory);
        return switch (format) {
            case OVA -> writeOva();
            case OVF -> writeOvf();
            case VMX -> {
                convert(sourceDisk, "base.vmdk", "vmdk", "-o", "subformat=monolithicFlat");
                runQemuImg(
                        "create",
                        "-f",
                        "vmdk",
                        "-F",
                        "vmdk",
                        "-b",
                        "base.vmdk",
                        outputPath("base-000001.vmdk"));
                yield Files.write(
                        directory.resolve("vm.vmx"), descriptions("base-000001.vmdk").vmx());
            }
            case HYPER_V -> writeHyperV();
            case HYPER_V_XML -> {
                convert(sourceDisk, "Virtual Hard Disks/c.vhd", "vpc", "-o", "force_size=on");
                Files.write(
                        hyperVMachinesDirectory().resolve("vm.xml"),
                        descriptions("D:\\VMs\\c.vhd").hyperVXml());
                yield directory;
            }
            case XVA -> writeXva(ZstdCompressorOutputStream::new, ".xxhash");
            case PROXMOX -> {
                convert(sourceDisk, "vm-100-disk-0.raw", "raw");
                yield Files.write(
                        directory.resolve("100.conf"), descriptions("vm-100-disk-0.raw").proxmox());
            }
            case LIBVIRT -> {
                convert(sourceDisk, "base.qcow2", "qcow2");
                runQemuImg(
                        "create",
                        "-u",
                        "-f",
                        "qcow2",
                        "-F",
                        "qcow2",
                        "-b",
                        "/old/host/base.qcow2",
                        outputPath("top.qcow2"),
                        "" + Files.size(sourceDisk));
                yield Files.write(
                        directory.resolve("vm.xml"), descriptions("/old/host/top.qcow2").libvirt());
            }
        };
    }

    /** Returns a generator of the VM's configuration file in each hypervisor's format. */
    public TestVmDescriptions descriptions(String diskFile) throws IOException {
        return new TestVmDescriptions(
                name, 384, mac, "LAN", diskFile, Files.size(sourceDisk), uefi);
    }

    private Path writeOva() throws IOException {
        var vmdk = convert(sourceDisk, "disk.vmdk", "vmdk", "-o", "subformat=streamOptimized");
        var members = new LinkedHashMap<String, byte[]>();
        members.put("vm.ovf", descriptions("disk.vmdk").ovf());
        members.put("disk.vmdk", Files.readAllBytes(vmdk));
        var manifest = new StringBuilder();
        members.forEach((file, bytes) ->
                manifest.append("SHA256(%s)= %s\n".formatted(file, DigestUtils.sha256Hex(bytes))));
        members.put("vm.mf", manifest.toString().getBytes(StandardCharsets.UTF_8));
        Files.delete(vmdk);
        var ova = directory.resolve("vm.ova");
        try (var tar = new TarArchiveOutputStream(Files.newOutputStream(ova))) {
            for (var member : members.entrySet()) {
                addEntry(tar, member.getKey(), member.getValue());
            }
        }
        return ova;
    }

    private Path writeOvf() throws IOException {
        var vmdk = convert(sourceDisk, "disk.vmdk", "vmdk");
        assertThat(
                        Tool.run(Duration.ofMinutes(5), List.of("gzip", "-1", vmdk.toString()))
                                .isSuccess())
                .isTrue();
        return Files.write(directory.resolve("vm.ovf"), descriptions("disk.vmdk.gz").ovf());
    }

    /**
     * Writes a base disk and a Hyper-V checkpoint (a delta disk). The base disk is partly
     * overwritten with noise, so an import is correct only if it applies the checkpoint.
     */
    private Path writeHyperV() throws IOException {
        var outdatedDisk = convert(sourceDisk, "older.raw", "raw");
        try (var file = new RandomAccessFile(outdatedDisk.toFile(), "rw")) {
            var noise = new byte[2 * MIB + 1536];
            new Random(1).nextBytes(noise);
            file.write(noise);
            file.seek(file.length() - 3 * MIB);
            file.write(noise);
        }
        var base = convert(outdatedDisk, "Virtual Hard Disks/c.vhdx", "vhdx");
        VhdxWriter.writeCheckpoint(
                base.resolveSibling("c_1.avhdx"), base, outdatedDisk, sourceDisk);
        Files.delete(outdatedDisk);
        Files.write(
                hyperVMachinesDirectory().resolve("vm.vmcx"),
                descriptions("D:\\VMs\\c_1.avhdx").vmcx());
        return directory;
    }

    private Path hyperVMachinesDirectory() throws IOException {
        return Files.createDirectories(directory.resolve("Virtual Machines"));
    }

    public interface Compression {
        OutputStream wrap(OutputStream out) throws IOException;
    }

    /**
     * Writes an XVA that omits all-zero chunks and has an empty keepalive chunk after the first
     * chunk.
     */
    public Path writeXva(Compression compression, String checksumSuffix) throws IOException {
        var xva = Files.createDirectories(directory).resolve("vm.xva");
        try (var tar = new TarArchiveOutputStream(compression.wrap(Files.newOutputStream(xva)));
                var in = Files.newInputStream(sourceDisk)) {
            addEntry(tar, "ova.xml", descriptions("").xva());
            long chunkCount = Files.size(sourceDisk) / MIB;
            for (int i = 0; i < chunkCount; i++) {
                var chunk = in.readNBytes(MIB);
                if (i == 0) {
                    addChunk(tar, 0, chunk, checksumSuffix);
                    addChunk(tar, 1, new byte[0], checksumSuffix);
                } else if (i == chunkCount - 1 || !Arrays.equals(chunk, new byte[MIB])) {
                    addChunk(tar, i + 1, chunk, checksumSuffix);
                }
            }
        }
        return xva;
    }

    private static void addChunk(
            TarArchiveOutputStream tar, int number, byte[] chunk, String checksumSuffix)
            throws IOException {
        var name = "%s/%08d".formatted(TestVmDescriptions.XVA_DISK_REF, number);
        var digest =
                checksumSuffix.equals(".xxhash")
                        ? "%016X"
                                .formatted(
                                        XXHashFactory.fastestInstance()
                                                .hash64()
                                                .hash(chunk, 0, chunk.length, 0))
                        : DigestUtils.sha1Hex(chunk);
        addEntry(tar, name, chunk);
        addEntry(tar, name + checksumSuffix, digest.getBytes(StandardCharsets.US_ASCII));
    }

    private static void addEntry(TarArchiveOutputStream tar, String name, byte[] content)
            throws IOException {
        var entry = new TarArchiveEntry(name);
        entry.setSize(content.length);
        entry.setModTime(0);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }

    private String outputPath(String file) {
        return directory.resolve(file).toString();
    }

    private Path convert(Path raw, String file, String format, String... options)
            throws IOException {
        var target = directory.resolve(file);
        Files.createDirectories(target.getParent());
        var args = new ArrayList<>(List.of("convert", "-f", "raw", "-O", format));
        args.addAll(List.of(options));
        args.addAll(List.of(raw.toString(), target.toString()));
        runQemuImg(args.toArray(String[]::new));
        return target;
    }

    public static void runQemuImg(String... args) {
        var result =
                Tool.run(
                        Duration.ofMinutes(5),
                        Stream.concat(Stream.of(System.getenv("BELAY_QEMU_IMG")), Stream.of(args))
                                .toList());
        assertThat(result.isSuccess()).as(result.output()).isTrue();
    }
}
