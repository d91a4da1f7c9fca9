package dev.belay.qemu.libvirt;

import dev.belay.model.spec.AdoptedDomain;
import dev.belay.os.Tool;
import dev.belay.qemu.host.QemuSettings;
import dev.belay.qemu.host.XenHost;
import dev.belay.replica.HypervisorException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Runs {@code virsh} commands against this server's libvirt, using either the QEMU or the Xen
 * driver. Every command blocks and has a timeout.
 */
public record Virsh(AdoptedDomain.Driver driver) {
    private static final int MIN_LIBVIRT_VERSION = 9;

    /**
     * Belay keeps the TPM state on a small disk that QEMU exports. Older QEMU versions cannot
     * migrate while that export exists.
     */
    private static final int MIN_QEMU_VERSION_FOR_TPM = 10;

    private static final Duration QUERY_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration CHANGE_TIMEOUT = Duration.ofMinutes(3);
    private static final Pattern DAEMON_VERSION = Pattern.compile("daemon: (\\d{1,4})\\.\\S+");
    private static final Pattern HYPERVISOR_VERSION =
            Pattern.compile("hypervisor: \\w+ (\\d{1,4})\\.\\S+");

    public static Virsh local() {
        return new Virsh(XenHost.isDom0() ? AdoptedDomain.Driver.XEN : AdoptedDomain.Driver.QEMU);
    }

    public static boolean isInstalled() {
        return Files.isExecutable(QemuSettings.findProgram("", "virsh"));
    }

    String driverDirectoryName() {
        return driver == AdoptedDomain.Driver.XEN ? "libxl" : "qemu";
    }

    /** Returns libvirt's version, or throws if libvirt or its QEMU is too old. */
    public String requireSupportedVersion(boolean needsTpm) {
        return requireSupportedVersion(query("version", "--daemon"), needsTpm);
    }

    static String requireSupportedVersion(String versionOutput, boolean needsTpm) {
        var daemonVersion = DAEMON_VERSION.matcher(versionOutput);
        if (!daemonVersion.find()
                || Integer.parseInt(daemonVersion.group(1)) < MIN_LIBVIRT_VERSION) {
            throw new HypervisorException(
                    "libvirt is too old. Upgrade it to %d.0 or later, or use belay vm import."
                            .formatted(MIN_LIBVIRT_VERSION),
                    true);
        }
        var qemuVersion = HYPERVISOR_VERSION.matcher(versionOutput);
        if (needsTpm
                && (!qemuVersion.find()
                        || Integer.parseInt(qemuVersion.group(1)) < MIN_QEMU_VERSION_FOR_TPM)) {
            throw new HypervisorException(
                    "Replicating a TPM requires QEMU %d.0 or later in libvirt. Upgrade QEMU, or suspend TPM-based disk encryption such as BitLocker and remove the TPM."
                            .formatted(MIN_QEMU_VERSION_FOR_TPM),
                    true);
        }
        return daemonVersion.group().substring("daemon: ".length());
    }

    public DomainDefinition definition(String domain) {
        return new DomainDefinition(
                query("dumpxml", "--inactive", "--security-info", "--domain=" + domain));
    }

    public String networkXml(String name) {
        try {
            return query("net-dumpxml", "--network=" + name);
        } catch (HypervisorException e) {
            throw new HypervisorException(
                    e.getMessage() + " Attach the NIC to a bridge that all servers have.", true);
        }
    }

    /** Returns the names of the domains that match a filter such as {@code --with-snapshot}. */
    public List<String> domainNames(String... filter) {
        return query(
                        Stream.concat(Stream.of("list", "--all", "--name"), Stream.of(filter))
                                .toArray(String[]::new))
                .lines()
                .toList();
    }

    void define(String xml) {
        try {
            run(CHANGE_TIMEOUT, xml, "define", "/dev/stdin");
        } catch (HypervisorException e) {
            throw String.valueOf(e.getMessage()).contains("is already defined with uuid")
                    ? new HypervisorException(
                            "The VM was renamed in libvirt. Restore its name with virsh domrename.",
                            true)
                    : e;
        }
    }

    /**
     * Starts the domain with its CPUs paused. The command times out only if the domain's memory
     * allocation makes no progress.
     */
    void createPaused(String domain, String xml, StartDirectory directory) throws IOException {
        if (driver == AdoptedDomain.Driver.QEMU) {
            directory.changeOwner(qemuUid());
        }
        var pidFile = Path.of("/run/libvirt", driverDirectoryName(), domain + ".pid");
        run(
                command ->
                        LibvirtStartWaiter.await(
                                () -> Tool.run(Duration.ofMillis(Long.MAX_VALUE), xml, command),
                                () -> LibvirtStartWaiter.allocatedKiB(pidFile),
                                CHANGE_TIMEOUT),
                "create",
                "--paused",
                "/dev/stdin");
    }

    private int qemuUid() {
        return XmlElement.parse(query("capabilities")).findAll("host/secmodel").stream()
                .filter(model -> model.text("model").equals("dac"))
                .mapToInt(model -> Integer.parseInt(model.text("baselabel").split(":", -1)[0]))
                .findFirst()
                .orElse(0);
    }

    public void destroyIfStartedByBelay(String domain, String uuid) {
        try {
            if (isStartedByBelay(domain)) {
                execute("destroy", uuid);
            }
        } catch (HypervisorException e) {
            // Ignore the failure if the domain has exited in the meantime.
            if (isStartedByBelay(domain)) {
                throw e;
            }
        }
    }

    boolean isStartedByBelay(String domain) {
        return statusXml(domain).contains("<belay:start ");
    }

    /**
     * Reads libvirt's status file, which works even while libvirt hangs. Returns an empty string if
     * the domain is shut off.
     */
    public String statusXml(String domain) {
        return readOrEmpty(Path.of("/run/libvirt", driverDirectoryName(), domain + ".xml"));
    }

    /**
     * Reads the domain's definition file. Unlike the output of {@code dumpxml}, this file does not
     * change when libvirt is upgraded.
     */
    String storedXml(String domain) {
        return readOrEmpty(Path.of("/etc/libvirt", driverDirectoryName(), domain + ".xml"));
    }

    static String readOrEmpty(Path file) {
        try {
            return Files.readString(file);
        } catch (NoSuchFileException _) {
            return "";
        } catch (IOException e) {
            throw new HypervisorException("Cannot read " + file + ": " + e, true);
        }
    }

    public String query(String... args) {
        return run(QUERY_TIMEOUT, "", args);
    }

    public void execute(String... args) {
        run(CHANGE_TIMEOUT, "", args);
    }

    private String run(Duration timeout, String input, String... args) {
        return run(command -> Tool.run(timeout, input, command), args);
    }

    private String run(Function<List<String>, Tool.Result> runner, String... args) {
        if (!isInstalled()) {
            throw new HypervisorException(
                    "libvirt is not installed on this server. Install libvirt-daemon-system and libvirt-clients.",
                    true);
        }
        var command =
                new ArrayList<>(
                        List.of(
                                "env",
                                "-u",
                                "LANGUAGE",
                                "LC_ALL=C.UTF-8",
                                "virsh",
                                "-q",
                                "-c",
                                driver == AdoptedDomain.Driver.XEN
                                        ? "xen:///system"
                                        : "qemu:///system"));
        command.addAll(List.of(args));
        var result = runner.apply(command);
        if (result.status() < 0
                || (!result.isSuccess()
                        && result.output().contains("failed to connect to the hypervisor"))) {
            throw new HypervisorException(
                    "libvirt is not responding. Restart it: systemctl restart libvirtd (or virtqemud).",
                    true);
        }
        if (!result.isSuccess()) {
            throw new HypervisorException(
                    "virsh %s failed: %s."
                            .formatted(
                                    args[0],
                                    result.errorMessage()
                                            .replace("error: ", "")
                                            .replaceFirst(
                                                    "Failed to \\w+ domain from /dev/stdin; ", "")),
                    true);
        }
        return result.output().strip();
    }
}
