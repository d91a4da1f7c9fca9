package dev.belay.programs;

import dev.belay.lab.Lab;
import dev.belay.lab.LabException;
import dev.belay.lab.LabOptions;
import dev.belay.lab.TestVm;
import dev.belay.os.Tool;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs an administrator's shell commands on a server of a test cluster. The server has its own
 * Debian root file system, in which libvirt is installed.
 */
public record LibvirtServer(Lab lab, String name) {
    private static final Duration TIMEOUT = Duration.ofMinutes(4);
    private static final String HOST_SETUP_SCRIPT =
            Path.of(System.getProperty("belay.root", "../.."), "src/test/resources/libvirt-host.sh")
                    .toAbsolutePath()
                    .normalize()
                    .toString();

    /** Wraps each server's node command in the libvirt setup script. */
    public static LabOptions withLibvirt(LabOptions options) {
        return options.withNodeCommand(
                Stream.concat(
                                Stream.of(
                                        "bash",
                                        "-c",
                                        "config=${*: -1}; [[ $config == */witness/* ]] || set -- \"$0\" \"${config%/*}\" \"$@\"; exec \"$@\"",
                                        HOST_SETUP_SCRIPT),
                                LabOptions.defaultNodeCommand().stream())
                        .toList());
    }

    public Tool.Result tryRun(String script) {
        var directory = lab.directory().resolve(name).toString();
        return Tool.run(
                TIMEOUT,
                List.of(
                        "sh",
                        "-c",
                        "exec nsenter -m -n -t \"$(cat \"$0/supervisor.pid\")\" chroot \"$0/root\" bash -ec \"$1\"",
                        directory,
                        script));
    }

    public String run(String script) {
        var result = tryRun(script);
        if (!result.isSuccess()) {
            throw new LabException(script + " failed on " + name + ": " + result.output());
        }
        return result.output().strip();
    }

    /** Returns a shell command that runs the Belay CLI on this server. */
    public String belayCommand(String args) {
        var nodeCommand = lab.nodeCommand();
        return nodeCommand
                .subList(nodeCommand.indexOf(HOST_SETUP_SCRIPT) + 1, nodeCommand.indexOf("node"))
                .stream()
                .map(Tool::shellQuote)
                .collect(
                        Collectors.joining(" ", "BELAY_API=" + lab.apiUri(name) + " ", " " + args));
    }

    /** Defines a test VM and creates its qcow2 disk. Returns the VM's IP address. */
    public String defineVm(String vm, String diskPath, String virtInstallOptions) {
        var address = lab.reserveAddress(vm);
        run(
                """
                mkdir -p %1$s
                for file in "$BELAY_GUEST_KERNEL" "$BELAY_GUEST_INITRD"; do [ -e %1$s/${file##*/} ] || cp "$file" %1$s; done
                qemu-img create -q -f qcow2 %3$s 64M
                virt-install --name %2$s --memory 256 --virt-type qemu --machine q35 --osinfo detect=off,require=off \\
                  --import --noautoconsole --noreboot --graphics vnc --video vga --network bridge=br0,model=virtio \\
                  --disk source.file=%3$s,bus=virtio,format=qcow2 %4$s \\
                  --boot 'kernel=%1$s/vmlinuz,initrd=%1$s/initrd,kernel_args="%5$s belay.shell=10 belay.name=%2$s belay.ip=%6$s/24"'
                """
                        .formatted(
                                lab.sharedDirectory(),
                                vm,
                                diskPath,
                                virtInstallOptions,
                                TestVm.KERNEL_OPTIONS,
                                address));
        return address;
    }
}
