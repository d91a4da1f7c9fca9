package dev.belay.lab;

import dev.belay.node.LocalKvm;
import java.util.Optional;
import picocli.CommandLine.Option;

/** The {@code --accel} option, which selects QEMU's accelerator when a {@link Lab} starts. */
final class AccelOption {
    @Option(
            names = "--accel",
            paramLabel = "kvm|tcg",
            description =
                    "Run the guests with hardware virtualization (kvm) or emulated (tcg, the default).")
    private Optional<String> accel = Optional.empty();

    /** Returns the line for the nodes' configuration. Fails if KVM was chosen and does not work. */
    String configLine(LabOptions.ProgressListener progress) {
        switch (accel.orElse("tcg")) {
            case "tcg" -> {}
            case "kvm" -> requireKvm(progress);
            default ->
                    throw new LabUsageException(
                            "--accel must be kvm or tcg, not '%s'".formatted(accel.orElseThrow()));
        }
        return accel.map("belay.qemu.accel = %s\n"::formatted).orElse("");
    }

    private static void requireKvm(LabOptions.ProgressListener progress) {
        progress.report("Booting the test guest to check KVM.");
        var failure = LocalKvm.findFailure();
        if (failure.isPresent()) {
            throw new LabException(
                    failure.get()
                            + "; run `belay doctor` as root for advice, or omit --accel to emulate the guests");
        }
        progress.report("KVM works, and all guests will use it.");
    }
}
