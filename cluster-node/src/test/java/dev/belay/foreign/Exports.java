package dev.belay.foreign;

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
 * Packs a raw disk of whole MiB as each hypervisor would export its VM.
 *
 * @param directory receives the files
 */
public record Exports(Path directory, Path disk, String name, String mac, boolean uefi) {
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

    /** For tests in other modules: FORMAT DIRECTORY DISK NAME MAC. Prints the path to import. */
    public static void main(String[] words) throws IOException {
        System.out.println(
                new Exports(Path.of(words[1]), Path.of(words[2]), words[3], words[4], true)
                        .write(Format.valueOf(words[0])));
    }

    /** Returns the path to import. */
    public Path write(Format format) throws IOException {
        Files.createDirectories(directory);
        return switch (format) {
            case OVA -> ova();
            case OVF -> ovf();
            case VMX -> {
                convert(disk, "base.vmdk", "vmdk", "-o", "subformat=monolithicFlat");
                img(
                        "create",
                        "-f",
                        "vmdk",
                        "-F",
                        "vmdk",
                        "-b",
                        "base.vmdk",
                        path("base-000001.vmdk"));
                yield Files.write(directory.resolve("vm.vmx"), files("base-000001.vmdk").vmx());
            }
            case HYPER_V -> hyperV();
            case HYPER_V_XML -> {
                convert(disk, "Virtual Hard Disks/c.vhd", "vpc", "-o", "force_size=on");
                Files.write(machines().resolve("vm.xml"), files("D:\\VMs\\c.vhd").hyperVXml());
                yield directory;
            }
            case XVA -> xva(ZstdCompressorOutputStream::new, ".xxhash");
            case PROXMOX -> {
                convert(disk, "vm-100-disk-0.raw", "raw");
                yield Files.write(
                        directory.resolve("100.conf"), files("vm-100-disk-0.raw").proxmox());
            }
            case LIBVIRT -> {
                convert(disk, "base.qcow2", "qcow2");
                img(
                        "create",
                        "-u",
                        "-f",
                        "qcow2",
                        "-F",
                        "qcow2",
                        "-b",
                        "/old/host/base.qcow2",
                        path("top.qcow2"),
                        "" + Files.size(disk));
                yield Files.write(
                        directory.resolve("vm.xml"), files("/old/host/top.qcow2").libvirt());
            }
        };
    }

    public ForeignFiles files(String diskFile) throws IOException {
        return new ForeignFiles(name, 384, mac, "LAN", diskFile, Files.size(disk), uefi);
    }

    private Path ova() throws IOException {
        var vmdk = convert(disk, "disk.vmdk", "vmdk", "-o", "subformat=streamOptimized");
        var members = new LinkedHashMap<String, byte[]>();
        members.put("vm.ovf", files("disk.vmdk").ovf());
        members.put("disk.vmdk", Files.readAllBytes(vmdk));
        var manifest = new StringBuilder();
        members.forEach((file, bytes) ->
                manifest.append("SHA256(%s)= %s\n".formatted(file, DigestUtils.sha256Hex(bytes))));
        members.put("vm.mf", manifest.toString().getBytes(StandardCharsets.UTF_8));
        Files.delete(vmdk);
        var ova = directory.resolve("vm.ova");
        try (var tar = new TarArchiveOutputStream(Files.newOutputStream(ova))) {
            for (var member : members.entrySet()) {
                add(tar, member.getKey(), member.getValue());
            }
        }
        return ova;
    }

    private Path ovf() throws IOException {
        var vmdk = convert(disk, "disk.vmdk", "vmdk");
        assertThat(Tool.run(Duration.ofMinutes(5), List.of("gzip", "-1", vmdk.toString())).ok())
                .isTrue();
        return Files.write(directory.resolve("vm.ovf"), files("disk.vmdk.gz").ovf());
    }

    /** The base disk alone is unusable, so the checkpoint has to be applied. */
    private Path hyperV() throws IOException {
        var older = convert(disk, "older.raw", "raw");
        try (var file = new RandomAccessFile(older.toFile(), "rw")) {
            var noise = new byte[2 * MIB + 1536];
            new Random(1).nextBytes(noise);
            file.write(noise);
            file.seek(file.length() - 3 * MIB);
            file.write(noise);
        }
        var base = convert(older, "Virtual Hard Disks/c.vhdx", "vhdx");
        VhdxWriter.checkpoint(base.resolveSibling("c_1.avhdx"), base, older, disk);
        Files.delete(older);
        Files.write(machines().resolve("vm.vmcx"), files("D:\\VMs\\c_1.avhdx").vmcx());
        return directory;
    }

    private Path machines() throws IOException {
        return Files.createDirectories(directory.resolve("Virtual Machines"));
    }

    public interface Compression {
        OutputStream around(OutputStream out) throws IOException;
    }

    /** Omits chunks of zeros, and has an empty keep-alive chunk after the first. */
    public Path xva(Compression compression, String checksum) throws IOException {
        var xva = Files.createDirectories(directory).resolve("vm.xva");
        try (var tar = new TarArchiveOutputStream(compression.around(Files.newOutputStream(xva)));
                var in = Files.newInputStream(disk)) {
            add(tar, "ova.xml", files("").xva());
            long chunks = Files.size(disk) / MIB;
            for (int k = 0; k < chunks; k++) {
                var chunk = in.readNBytes(MIB);
                if (k == 0) {
                    addChunk(tar, 0, chunk, checksum);
                    addChunk(tar, 1, new byte[0], checksum);
                } else if (k == chunks - 1 || !Arrays.equals(chunk, new byte[MIB])) {
                    addChunk(tar, k + 1, chunk, checksum);
                }
            }
        }
        return xva;
    }

    private static void addChunk(
            TarArchiveOutputStream tar, int number, byte[] chunk, String checksum)
            throws IOException {
        var name = "%s/%08d".formatted(ForeignFiles.XVA_DISK, number);
        var sum =
                checksum.equals(".xxhash")
                        ? "%016X"
                                .formatted(
                                        XXHashFactory.fastestInstance()
                                                .hash64()
                                                .hash(chunk, 0, chunk.length, 0))
                        : DigestUtils.sha1Hex(chunk);
        add(tar, name, chunk);
        add(tar, name + checksum, sum.getBytes(StandardCharsets.US_ASCII));
    }

    private static void add(TarArchiveOutputStream tar, String name, byte[] content)
            throws IOException {
        var entry = new TarArchiveEntry(name);
        entry.setSize(content.length);
        entry.setModTime(0);
        tar.putArchiveEntry(entry);
        tar.write(content);
        tar.closeArchiveEntry();
    }

    private String path(String file) {
        return directory.resolve(file).toString();
    }

    private Path convert(Path raw, String file, String format, String... options)
            throws IOException {
        var target = directory.resolve(file);
        Files.createDirectories(target.getParent());
        var words = new ArrayList<>(List.of("convert", "-f", "raw", "-O", format));
        words.addAll(List.of(options));
        words.addAll(List.of(raw.toString(), target.toString()));
        img(words.toArray(String[]::new));
        return target;
    }

    public static void img(String... words) {
        var result =
                Tool.run(
                        Duration.ofMinutes(5),
                        Stream.concat(Stream.of(System.getenv("BELAY_QEMU_IMG")), Stream.of(words))
                                .toList());
        assertThat(result.ok()).as(result.output()).isTrue();
    }
}
